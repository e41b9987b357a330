package engage.android

import android.app.Activity
import android.graphics.Color
import android.view.View
import android.webkit.JavascriptInterface
import android.webkit.RenderProcessGoneDetail
import android.webkit.WebResourceRequest
import android.webkit.WebView
import android.webkit.WebViewClient
import org.json.JSONObject

private const val VERSION_MIN = 105

/** The time that a WebView has to load the renderer and report the view's size. */
private const val START_MS = 15_000L

/** Some vendors number their WebView package differently, so the version comes from the user agent. */
private val VERSION = Regex("""Chrome/(\d+)""")

/** A WebView with the renderer. The constructor throws if the device has no suitable WebView. */
internal class Renderer(
    activity: Activity,
    private val main: MainThread,
    private val onFailure: (cause: String) -> Unit,
    private val onMessage: (Renderer, JSONObject) -> Unit,
) {
    val webView = WebView(activity)
    private val startTimeout = Runnable { fail("the WebView did not start") }
    private var isReady = false
    private var isDestroyed = false

    init {
        val version = VERSION.find(webView.settings.userAgentString)?.groupValues?.last()?.toIntOrNull() ?: 0
        if (version < VERSION_MIN) {
            destroy()
            error("the WebView has version $version, but $VERSION_MIN is required")
        }
        webView.settings.javaScriptEnabled = true
        // Assets need neither. The page's Content Security Policy allows nothing else but HTTPS images.
        webView.settings.allowFileAccess = false
        webView.settings.allowContentAccess = false
        webView.settings.setSupportZoom(false)
        webView.settings.setNeedInitialFocus(false)
        webView.overScrollMode = View.OVER_SCROLL_NEVER
        webView.setBackgroundColor(Color.TRANSPARENT)
        webView.webViewClient = Client()
        webView.addJavascriptInterface(Bridge(), "EngageHost")
        webView.loadUrl("file:///android_asset/engage-webview.html")
        main.handler.postDelayed(startTimeout, START_MS)
    }

    /** Does nothing while the renderer loads, because it gets the current state when it is ready. */
    fun send(message: String) {
        if (!isReady || isDestroyed) return
        // Quoting makes the message a string literal, so no payload can become code.
        webView.evaluateJavascript("engageRenderer.receive(${JSONObject.quote(message)})", null)
    }

    fun destroy() {
        isDestroyed = true
        main.handler.removeCallbacks(startTimeout)
        webView.removeJavascriptInterface("EngageHost")
        webView.destroy()
    }

    private fun fail(cause: String): Unit = main.guard { if (!isDestroyed) onFailure(cause) }

    inner class Bridge {
        /** Called on a thread of the WebView. */
        @JavascriptInterface
        fun postMessage(text: String): Unit = main.post {
            val message = JSONObject(text)
            if (message["type"] == "ready") isReady = true
            if (message["type"] == "size") main.handler.removeCallbacks(startTimeout)
            onMessage(this@Renderer, message)
        }
    }

    private inner class Client : WebViewClient() {
        override fun shouldOverrideUrlLoading(view: WebView?, request: WebResourceRequest?): Boolean = true

        /** The system ends the app unless this returns true. */
        override fun onRenderProcessGone(view: WebView?, detail: RenderProcessGoneDetail?): Boolean {
            fail("the WebView's process ended")
            return true
        }
    }
}
