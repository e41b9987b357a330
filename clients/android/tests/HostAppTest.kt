package engage.android

import android.app.PictureInPictureParams
import android.graphics.Rect
import android.view.View
import android.widget.EditText
import com.android.internal.policy.DecorView
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertNull
import org.junit.Assert.assertSame
import org.junit.Assert.assertTrue
import org.junit.Test
import org.robolectric.annotation.Config
import org.robolectric.annotation.Implementation
import org.robolectric.annotation.Implements
import org.robolectric.shadows.ShadowViewGroup
import java.util.concurrent.CopyOnWriteArrayList

/** Counts the calls that cross the binder before Android 11. */
@Implements(DecorView::class, isInAndroidSdk = false)
class CountingDecor : ShadowViewGroup() {
    @Implementation
    override fun getWindowVisibleDisplayFrame(frame: Rect) {
        calls++
        super.getWindowVisibleDisplayFrame(frame)
    }

    companion object {
        var calls = 0
    }
}

/** The library does not harm the app that hosts it. */
class HostAppTest : Phone() {
    private fun showAndClose(kind: String, beforeClosing: () -> Unit = {}) {
        publish("News-$kind", "kind: $kind")
        waitForText("News-$kind")
        // The real WebView does this when it is tapped.
        assertTrue(page.view.requestFocus())
        beforeClosing()
        tap("Close")
        waitForNoView()
    }

    @Test
    @Config(sdk = [26, 35])
    fun `a closed view returns the focus to its field, or else to none`() {
        start()
        val second = EditText(activity)
        activity.addContentView(second, activity.field.layoutParams)
        settle()
        second.requestFocus()
        for (kind in listOf("modal", "toast")) {
            showAndClose(kind)
            assertSame(second, decor.findFocus())
        }
        var wasFirstFocused = false
        activity.field.setOnFocusChangeListener { _, _ -> wasFirstFocused = true }
        showAndClose("banner") { second.visibility = View.GONE }
        assertFalse(wasFirstFocused)
        assertNull(decor.findFocus())
    }

    @Test
    fun `a closed view leaves the focus in a field that the user has chosen since`() {
        start()
        val second = EditText(activity)
        activity.addContentView(second, activity.field.layoutParams)
        activity.field.requestFocus()
        showAndClose("banner") { second.requestFocus() }
        assertSame(second, decor.findFocus())
    }

    @Test
    @Config(sdk = [26, 35])
    fun `a survey leaves a picture-in-picture window, and returns with its input`() {
        startWithDraft()
        // The mode can change after the pause.
        screen.windowFocusChanged(false).pause()
        activity.enterPictureInPictureMode(PictureInPictureParams.Builder().build())
        decor.requestLayout()
        waitForNoView()
        // Robolectric has no other way to end the mode.
        activity.moveTaskToBack(true)
        screen.resume().windowFocusChanged(true)
        sendDraft()
    }

    @Test
    @Config(sdk = [26], shadows = [CountingDecor::class])
    fun `a layout measures the window only while a view is open or waits for its turn`() {
        fun callsPerLayout(): Int {
            CountingDecor.calls = 0
            decor.requestLayout()
            settle()
            return CountingDecor.calls
        }
        publish("Elsewhere", "kind: banner, where: '/Settings'")
        start()
        waitForDeferral("Elsewhere")
        assertEquals(0, callsPerLayout())
        setKeyboard(activity.field)
        val webViews = ChromiumWebView.count
        publish("News")
        waitForOffers()
        assertEquals(listOf(1, webViews), listOf(callsPerLayout(), ChromiumWebView.count))
        setKeyboard(null)
        waitForText("News")
        tap("Close")
        waitForNoView()
        assertEquals(0, callsPerLayout())
    }

    @Test
    fun `an invalid proxy setting is reported, and an event is sent once it is fixed`() {
        val uncaught = CopyOnWriteArrayList<Throwable>()
        val handler = Thread.getDefaultUncaughtExceptionHandler()
        val proxy = mapOf("http.proxyHost" to "127.0.0.1", "http.proxyPort" to "123456", "http.nonProxyHosts" to "")
        val original = proxy.mapValues { (name, value) -> System.setProperty(name, value) }
        Thread.setDefaultUncaughtExceptionHandler { _, error -> uncaught.add(error) }
        try {
            start()
            engage.track("checkout")
            takeError("cannot_connect")
        } finally {
            Thread.setDefaultUncaughtExceptionHandler(handler)
            for ((name, value) in original) {
                if (value == null) System.clearProperty(name) else System.setProperty(name, value)
            }
        }
        assertEquals(emptyList<Throwable>(), uncaught)
        onNewNetwork()
        until("the event is confirmed") { !isStored("checkout") }
    }
}
