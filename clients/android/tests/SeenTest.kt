package engage.android

import android.os.Looper
import org.junit.Assert.assertEquals
import org.junit.Test
import org.robolectric.Shadows.shadowOf
import java.util.concurrent.CountDownLatch
import java.util.concurrent.TimeUnit

/** S2: shown means seen. */
class SeenTest : Phone() {
    /** Blocks the library's thread, so that it gets the result of `action` directly after the renderer's `shown`. */
    private fun justAfterShown(action: () -> Unit) {
        until("the view is drawn") { ChromiumWebView.heldShown.isNotEmpty() }
        val blocker = CountDownLatch(1)
        libraryThread.execute(blocker::await)
        try {
            ChromiumWebView.releaseShown()
            shadowOf(Looper.getMainLooper()).idle()
            action()
            shadowOf(Looper.getMainLooper()).idle()
        } finally {
            blocker.countDown()
        }
        settle()
    }

    /** Waits for a second of the library's own time, and for the acks that it has sent. */
    private fun passSecond() {
        val passed = libraryThread.schedule({}, 1100, TimeUnit.MILLISECONDS)
        until("a second has passed", passed::isDone)
        until("all acks are confirmed") { !isStored("\"ack\"") }
    }

    @Test
    fun `a toast is not used up by a paused Activity, or by the screen that is leaving`() {
        ChromiumWebView.holdsShown = true
        publish("Export", "kind: toast, where: '/Reports'")
        start { setScreen("Reports") }
        justAfterShown { screen.pause() }
        passSecond()
        waitForText("Export")
        engage.setScreen("Home")
        screen.resume()
        waitForDeferral("Export")
        assertEquals("offered", delivery("Export")["state"])
        engage.setScreen("Reports")
        waitForText("Export")
        waitForState("completed", "Export")
    }

    @Test
    fun `a toast that the keyboard hides is not acked`() {
        ChromiumWebView.holdsShown = true
        publish("Export", "kind: toast")
        start()
        justAfterShown { screen.pause() }
        setKeyboard(activity.field)
        screen.resume()
        passSecond()
        assertEquals("offered", delivery("Export")["state"])
        setKeyboard(null)
        waitForState("completed", "Export")
    }

    @Test
    fun `the user's action settles a view that has not had its second`() {
        ChromiumWebView.holdsShown = true
        publish("Export", "kind: toast")
        start()
        justAfterShown { screen.pause() }
        tap("Close")
        waitForState("completed", "Export")
    }
}
