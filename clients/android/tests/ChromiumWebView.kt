package engage.android

import android.util.AndroidRuntimeException
import android.webkit.JavascriptInterface
import android.webkit.ValueCallback
import android.webkit.WebSettings
import android.webkit.WebView
import org.json.JSONObject
import org.json.JSONTokener
import org.robolectric.annotation.Implementation
import org.robolectric.annotation.Implements
import org.robolectric.annotation.RealObject
import org.robolectric.shadows.ShadowWebView
import java.util.concurrent.ConcurrentLinkedQueue

/** Relays a WebView's calls to a Chromium page. */
@Implements(WebView::class)
class ChromiumWebView : ShadowWebView() {
    @RealObject lateinit var view: WebView
    val id = ++count

    /** The latest `configure` message. */
    var configuration = JSONObject()
    private var size = listOf(0, 0)

    @Implementation
    override fun getSettings(): WebSettings = super.getSettings().apply {
        userAgentString =
            "Mozilla/5.0 Chrome/${version ?: throw AndroidRuntimeException("No WebView installed")}.0 Mobile"
    }

    @Implementation
    override fun loadUrl(url: String) {
        val bridge = getJavascriptInterface("EngageHost")
        val method = bridge.javaClass.getMethod("postMessage", String::class.java)
        check(settings.javaScriptEnabled && method.isAnnotationPresent(JavascriptInterface::class.java))
        view.isFocusableInTouchMode = true
        open.add(this)
        if (!isHanging) {
            Harness.pages[id] = { text ->
                val isHeld = holdsShown && JSONObject(text)["type"] == "shown"
                if (isHeld) heldShown.add { method.invoke(bridge, text) } else method.invoke(bridge, text)
            }
        }
        Harness.call("open", id, url.removePrefix("file:///android_asset/"), "EngageHost")
        if (hasPausedTimers) Harness.call("evaluate", id, "void (window.setTimeout = window.setInterval = () => 0)")
    }

    @Implementation
    override fun evaluateJavascript(script: String, callback: ValueCallback<String>?) {
        val message = JSONObject(JSONTokener(script.substringAfter("(")).nextValue() as String)
        if (message["type"] == "configure") configuration = message
        resize()
        Harness.call("evaluate", id, script)
    }

    /** The real WebView leaves its layout to its provider, which Robolectric lacks. */
    @Implementation
    fun setFrame(left: Int, top: Int, right: Int, bottom: Int) =
        view.PrivateAccess().super_setFrame(left, top, right, bottom)

    @Implementation
    override fun setLayoutParams(params: android.view.ViewGroup.LayoutParams) =
        view.PrivateAccess().super_setLayoutParams(params)

    @Implementation
    fun requestFocus(direction: Int, rect: android.graphics.Rect?) =
        view.PrivateAccess().super_requestFocus(direction, rect)

    @Implementation
    override fun destroy() {
        Harness.pages.remove(id)
        if (open.remove(this)) Harness.call("close", id)
    }

    fun resize() {
        val next = listOf(view.width / DENSITY, view.height / DENSITY)
        if (next != size && 0 !in next) Harness.call("resize", id, next[0], next[1])
        size = next
    }

    companion object {
        val open = mutableListOf<ChromiumWebView>()
        var count = 0
        var version: Int? = null

        /** While true, a new WebView never reports that it has loaded. */
        var isHanging = false

        /** While true, a new WebView's timers never fire. */
        var hasPausedTimers = false

        /** While true, `shown` waits for [releaseShown], so that a test can act before the library's timers start. */
        @Volatile var holdsShown = false
        val heldShown = ConcurrentLinkedQueue<() -> Unit>()

        fun releaseShown() {
            holdsShown = false
            generateSequence(heldShown::poll).forEach { it() }
        }
    }
}
