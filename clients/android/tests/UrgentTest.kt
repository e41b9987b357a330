package engage.android

import android.view.inputmethod.InputMethodManager
import android.widget.EditText
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertTrue
import org.junit.Test
import org.robolectric.Shadows.shadowOf
import org.robolectric.annotation.Config

/** S4: an urgent message is not kept waiting. */
class UrgentTest : Phone() {
    private fun publishUrgent(kind: String) =
        publish("Pay", "kind: $kind, buttons: [{text: Yes}]", "priority: 100, window: '5m', settle_on: completed")

    private fun isEnabled(name: String) = Harness.call("isEnabled", page.id, "role=button[name=\"$name\"]") == true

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
