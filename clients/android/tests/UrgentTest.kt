package engage.android

import android.view.KeyEvent
import android.view.ViewGroup
import android.view.inputmethod.InputMethodManager
import android.widget.EditText
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertNull
import org.junit.Assert.assertTrue
import org.junit.Test
import org.robolectric.Shadows.shadowOf
import org.robolectric.annotation.Config
import org.robolectric.shadows.ShadowLooper
import java.util.concurrent.TimeUnit

/** S4: an urgent message is not kept waiting. */
class UrgentTest : Phone() {
    private fun publishUrgent(kind: String) =
        publish("Pay", "kind: $kind, buttons: [{text: Yes}]", "priority: 100, window: '5m', settle_on: completed")

    private fun isEnabled(name: String) = Harness.call("isEnabled", page.id, "role=button[name=\"$name\"]") == true

    private fun press(key: Int) {
        for (action in listOf(KeyEvent.ACTION_DOWN, KeyEvent.ACTION_UP)) decor.dispatchKeyEvent(KeyEvent(action, key))
    }

    /** Moves the focus from the app's field to a survey, and types there. Returns the keys that reach that field. */
    private fun typeInSurvey(): List<Int> {
        val keys = mutableListOf<Int>()
        startWithDraft()
        activity.field.setOnKeyListener { _, key, _ -> keys.add(key) }
        activity.field.requestFocus()
        page.view.requestFocus()
        return keys
    }

    @Test
    @Config(sdk = [26, 35])
    fun `an urgent toast takes the focus from the survey in which the user types`() {
        val appKeys = typeInSurvey()
        publishUrgent("toast")
        waitForText("Pay")
        assertTrue(page.view.hasFocus())
        press(KeyEvent.KEYCODE_SPACE)
        assertEquals(emptyList<Int>(), appKeys)
    }

    @Test
    @Config(sdk = [26, 35])
    fun `keys for a survey that has left do not reach the app`() {
        val appKeys = typeInSurvey()
        val childCount = (decor as ViewGroup).childCount
        engage.setActivityFilter { false }
        waitForNoView()
        repeat(3) {
            assertTrue(decor.findFocus() is KeySink)
            press(KeyEvent.KEYCODE_A)
            ShadowLooper.idleMainLooper(2, TimeUnit.SECONDS)
        }
        assertEquals(emptyList<Int>(), appKeys)
        ShadowLooper.idleMainLooper(1, TimeUnit.SECONDS)
        assertNull(decor.findFocus())
        assertEquals(childCount - 1, (decor as ViewGroup).childCount)
    }

    @Test
    fun `a survey that the user sends returns the focus to the app`() {
        typeInSurvey()
        sendDraft()
        engage.setActivityFilter { false }
        waitForNoView()
        assertTrue(activity.field.hasFocus())
    }

    @Test
    fun `text in the app locks an urgent toast again, but Tab and keys for its WebView do not`() {
        start()
        activity.field.requestFocus()
        publishUrgent("toast")
        waitForText("Pay")
        until("the view is unlocked") { isEnabled("Yes") }
        val view = (page.view.parent as Overlay).view
        press(KeyEvent.KEYCODE_TAB)
        page.view.requestFocus()
        press(KeyEvent.KEYCODE_A)
        assertFalse(onLibraryThread { view.isLocked })
        activity.field.requestFocus()
        until("the view is locked") {
            press(KeyEvent.KEYCODE_A)
            !isEnabled("Yes")
        }
        until("the view is unlocked again") { isEnabled("Yes") }
    }

    @Test
    fun `an urgent modal displaces a survey, starts locked, and the survey returns with its input`() {
        startWithDraft()
        ChromiumWebView.holdsShown = true
        publishUrgent("modal")
        waitForText("Pay")
        assertFalse(isEnabled("Yes"))
        ChromiumWebView.releaseShown()
        until("the view is unlocked") { isEnabled("Yes") }
        tap("Yes")
        waitForState("completed", "Pay")
        sendDraft()
    }

    @Test
    @Config(sdk = [26, 35])
    fun `an urgent toast opens above the app's keyboard, and leaves the focus there`() {
        start()
        setKeyboard(activity.field)
        publishUrgent("toast")
        waitForText("Pay")
        assertTrue(page.view.isShown)
        assertEquals(KEYBOARD, decor.height - page.view.bottom)
        assertTrue(activity.field.hasFocus())
        until("the view is unlocked") { isEnabled("Yes") }
        tap("Yes")
        waitForState("completed", "Pay")
    }

    @Test
    @Config(sdk = [26, 35])
    fun `an urgent modal closes the keyboard, takes the focus, and gives it back`() {
        start()
        val second = EditText(activity)
        activity.addContentView(second, activity.field.layoutParams)
        settle()
        val keyboard = application.getSystemService(InputMethodManager::class.java)!!
        keyboard.showSoftInput(second, 0)
        setKeyboard(second)
        publishUrgent("modal")
        waitForText("Pay")
        assertTrue(page.view.hasFocus())
        assertFalse(shadowOf(keyboard).isSoftInputVisible)
        setKeyboard(null)
        until("the view is unlocked") { isEnabled("Yes") }
        tap("Yes")
        waitForNoView()
        assertTrue(second.hasFocus())
    }

    @Test
    fun `an urgent view is locked again in the next Activity, and waits for the server after an app switch`() {
        publishUrgent("modal")
        start()
        waitForText("Pay")
        until("the view is unlocked") { isEnabled("Yes") }
        ChromiumWebView.holdsShown = true
        screen.recreate().windowFocusChanged(true)
        waitForText("Pay")
        assertFalse(isEnabled("Yes"))
        ChromiumWebView.releaseShown()
        until("the view is unlocked again") { isEnabled("Yes") }
        fault("kill")
        screen.pause().stop().restart().resume().windowFocusChanged(true)
        waitForNoView()
        fault("none")
        waitForText("Pay")
    }
}
