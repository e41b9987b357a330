package engage.android

import android.graphics.Rect
import android.view.KeyEvent
import android.view.MotionEvent
import android.view.View
import android.view.ViewGroup
import android.view.inputmethod.InputMethodManager
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertSame
import org.junit.Assert.assertTrue
import org.junit.Test
import org.robolectric.RuntimeEnvironment
import org.robolectric.Shadows.shadowOf
import org.robolectric.annotation.Config

@Config(sdk = [26, 35])
class LayoutTest : Phone() {
    private val spaceBelow get() = decor.height - page.view.bottom

    private fun inset(side: String) = page.configuration.getJSONObject("insets").getInt(side) * DENSITY

    @Test
    fun `a survey stays above a tab bar and its own keyboard, and hides for the app's keyboard`() {
        putCampaign()
        start { setBottomOffsetDp(104) }
        waitForText("Would you recommend us?")
        assertEquals(listOf(104 * DENSITY, 0), listOf(spaceBelow, inset("bottom")))
        setKeyboard(activity.field)
        assertFalse(page.view.isShown)
        setKeyboard(null)
        setKeyboard(page.view)
        assertTrue(page.view.isShown)
        assertEquals(listOf(KEYBOARD, 0), listOf(spaceBelow, inset("bottom")))
        activity.field.requestFocus()
        settle()
        assertFalse(page.view.isShown)
        engage.setBottomOffsetDp(0)
        setKeyboard(null)
        assertEquals(listOf(0, NAVIGATION_BAR), listOf(spaceBelow, inset("bottom")))
    }

    @Test
    @Config(sdk = [26])
    fun `a keyboard is detected in a window that pans`() {
        start(null)
        val panned = object : View(activity) {
            override fun getWindowVisibleDisplayFrame(frame: Rect) = frame.set(0, 0, width, height - KEYBOARD)
        }
        (decor as ViewGroup).addView(panned)
        settle()
        assertEquals(listOf(true, KEYBOARD), edgesOf(panned).let { listOf(it.isKeyboardOpen, it.keyboardHeight) })
    }

    @Test
    fun `a loading view gives way to the app's keyboard, but a requested one closes it`() {
        ChromiumWebView.isHanging = true
        putCampaign(options = "on_request: once")
        start()
        until("a WebView loads") { ChromiumWebView.open.isNotEmpty() }
        val keyboard = application.getSystemService(InputMethodManager::class.java)!!
        keyboard.showSoftInput(activity.field, 0)
        setKeyboard(activity.field)
        assertNoView()
        ChromiumWebView.isHanging = false
        engage.request(user)
        until("the keyboard closes") { !shadowOf(keyboard).isSoftInputVisible }
        setKeyboard(null)
        waitForState("shown")
    }

    @Test
    @Config(sdk = [35])
    @Suppress("DEPRECATION")
    fun `a banner clears the status bar with and without edge-to-edge, and touches beside it reach the app`() {
        application.applicationInfo.targetSdkVersion = 34
        application.applicationInfo.theme = android.R.style.Theme_Material_NoActionBar
        publish("News")
        start()
        waitForText("News")
        for (isEdgeToEdge in listOf(false, true)) {
            activity.window.setDecorFitsSystemWindows(!isEdgeToEdge)
            decor.requestApplyInsets()
            settle()
            val tops = listOf(activity.field, page.view).map { IntArray(2).also(it::getLocationInWindow)[1] }
            assertEquals(listOf(if (isEdgeToEdge) 0 else STATUS_BAR, 0), tops)
            assertEquals(STATUS_BAR, inset("top"))
        }
        assertTrue(page.view.height in STATUS_BAR + 44 * DENSITY..decor.height / 4)
        val touches = mutableListOf<View>()
        for (view in listOf(page.view, activity.field)) {
            view.setOnTouchListener { _, event -> event.action == MotionEvent.ACTION_DOWN && touches.add(view) }
        }
        for (y in listOf(-1f, 1f)) {
            decor.dispatchTouchEvent(MotionEvent.obtain(0, 0, MotionEvent.ACTION_DOWN, 9f, page.view.bottom + y, 0))
        }
        assertEquals(listOf(page.view, activity.field), touches)
    }

    @Test
    fun `a modal follows the phone's settings, and hides the app from screen readers`() {
        RuntimeEnvironment.setQualifiers("+de-night")
        RuntimeEnvironment.setFontScale(1.5f)
        publish("News", "kind: modal")
        start { setCssProperties(mapOf("--engage-accent" to "#0a7")) }
        waitForText("News")
        assertEquals(listOf(decor.height, 150), listOf(page.view.height, page.view.settings.textZoom))
        assertEquals("dark", page.configuration["color_scheme"])
        assertEquals(
            "#0a7",
            Harness.call("evaluate", page.id, "document.body.style.getPropertyValue('--engage-accent')"),
        )
        val content = (decor as ViewGroup).getChildAt(0)
        assertEquals(View.IMPORTANT_FOR_ACCESSIBILITY_NO_HIDE_DESCENDANTS, content.importantForAccessibility)
        tap("Schließen")
        waitForNoView()
        assertEquals(View.IMPORTANT_FOR_ACCESSIBILITY_AUTO, content.importantForAccessibility)
    }

    @Test
    fun `the back key dismisses only a closable view`() = assertBack({ activity.window.callback }) {
        for (action in listOf(KeyEvent.ACTION_DOWN, KeyEvent.ACTION_UP)) {
            decor.dispatchKeyEvent(KeyEvent(action, KeyEvent.KEYCODE_BACK))
        }
    }

    @Test
    @Config(sdk = [35])
    fun `predictive back dismisses only a closable view`() {
        application.applicationInfo.setEnableOnBackInvokedCallback(true)
        assertBack({ decor.viewRootImpl.onBackInvokedDispatcher.topCallback }) {
            decor.viewRootImpl.onBackInvokedDispatcher.topCallback.onBackInvoked()
        }
    }

    private fun assertBack(receiver: () -> Any?, pressBack: () -> Unit) {
        start()
        val appReceiver = receiver()
        publish("Terms", "kind: modal, closable: false, buttons: [{text: OK}]", "settle_on: completed")
        waitForText("Terms")
        assertSame(appReceiver, receiver())
        publish("News", "kind: modal", "settle_on: completed")
        tap("OK")
        waitForText("News")
        setKeyboard(page.view)
        assertSame(appReceiver, receiver())
        setKeyboard(null)
        pressBack()
        waitForState("dismissed", "News")
        waitForNoView()
        assertFalse(activity.isFinishing)
        assertSame(appReceiver, receiver())
    }
}
