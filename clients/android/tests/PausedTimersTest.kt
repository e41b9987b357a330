package engage.android

import android.os.Looper
import android.view.KeyEvent
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertSame
import org.junit.Before
import org.junit.Test
import org.robolectric.Shadows.shadowOf
import java.time.Duration

/** Another library has called `WebView.pauseTimers()`. */
class PausedTimersTest : Phone() {
    @Before
    fun pauseTimers() {
        ChromiumWebView.hasPausedTimers = true
    }

    private fun pressBackAndWait() {
        for (action in listOf(KeyEvent.ACTION_DOWN, KeyEvent.ACTION_UP)) {
            activity.window.callback.dispatchKeyEvent(KeyEvent(action, KeyEvent.KEYCODE_BACK))
        }
        shadowOf(Looper.getMainLooper()).idleFor(Duration.ofSeconds(3))
        settle()
    }

    @Test
    fun `a survey is answered, thanks the user and closes`() {
        startWithDraft()
        sendDraft()
        waitForText("Thank you!")
        tap("Close")
        waitForNoView()
    }

    @Test
    fun `a toast settles once it is seen, and an urgent modal unlocks and opens its link`() {
        publish("News", "kind: toast")
        start()
        waitForState("completed", "News")
        publish("Pay", "kind: modal, buttons: [{text: Yes, href: 'acme://pay'}]", "priority: 100, window: '5m'")
        waitForText("Pay")
        until("the view is unlocked") { Harness.call("isEnabled", page.id, "role=button[name=\"Close\"]") == true }
        tap("Yes", "link")
        waitForText("News")
        assertEquals("acme://pay", shadowOf(application).nextStartedActivity.dataString)
    }

    @Test
    fun `the back key dismisses a view whose renderer does not respond`() {
        publish("News", "kind: modal", "settle_on: completed")
        start()
        waitForText("News")
        Harness.call("evaluate", page.id, "void (engageRenderer.receive = () => {})")
        pressBackAndWait()
        assertNoView()
        waitForState("dismissed", "News")
        assertFalse(activity.isFinishing)
    }

    @Test
    fun `the back key does not remove a locked view`() {
        ChromiumWebView.holdsShown = true
        publish("Pay", "kind: modal", "priority: 100, window: '5m', settle_on: completed")
        start()
        waitForText("Pay")
        val locked = page
        pressBackAndWait()
        assertSame(locked, page)
        assertFalse(activity.isFinishing)
    }
}
