package engage.android

import android.app.Activity
import android.content.res.Configuration
import android.view.Gravity
import android.view.MotionEvent
import android.view.View
import android.view.ViewGroup
import android.view.WindowInsets
import android.view.inputmethod.InputMethodManager
import android.widget.FrameLayout
import engage.jsonOf
import org.json.JSONObject
import kotlin.math.ceil
import kotlin.math.roundToInt

private const val CORNER_WIDTH_MAX_DP = 480.0

/** The time that the renderer has to close a view after the back button. */
private const val CLOSE_MS = 2_000L

/** Lays out a view's WebView above an Activity's whole window, whether or not the app draws edge to edge. */
internal class Overlay(val activity: Activity, val view: OpenView, val renderer: Renderer, main: MainThread) :
    FrameLayout(activity) {
    private val decor = activity.window.decorView as ViewGroup
    private val webView = renderer.webView
    private val backButton = BackButton(activity) { main.guard(::goBack) }
    private val closeTimeout = Runnable { main.guard(view::dismiss) }

    /** The renderer's latest `size` message. */
    private var size: JSONObject? = null
    private var sentSettings: String? = null

    /** The app's views behind a modal, and their own importance for accessibility. */
    private var covered: Map<View, Int>? = null

    /** The app's view from which the WebView has taken the focus. */
    private var interrupted: View? = null

    private val slot: String? get() = size?.getString("slot")
    private val isAtBottom: Boolean get() = isAtBottom(slot)

    /** Whether the user may type on without noticing that the view has left (S4). */
    private val mayGetMoreKeys: Boolean get() = view.isBeingAnswered || (view.isLocked && interrupted is KeySink)

    fun attach() {
        // Until its size is known, the WebView must not take the focus from the app.
        descendantFocusability = FOCUS_BLOCK_DESCENDANTS
        addView(webView)
        decor.addView(this, LayoutParams.MATCH_PARENT, LayoutParams.MATCH_PARENT)
        if (view.closesKeyboard) closeKeyboard()
    }

    fun detach() {
        backButton.setEnabled(false)
        removeCallbacks(closeTimeout)
        if (webView.hasFocus()) closeKeyboard()
        if (webView.hasFocus() && mayGetMoreKeys) KeySink(decor).attach()
        setModal(false)
        returnFocus()
        decor.removeView(this)
        removeView(webView)
        renderer.destroy()
    }

    fun receive(message: JSONObject) {
        when (message["type"]) {
            "ready" -> sentSettings = null
            "size" -> {
                size = message
                descendantFocusability = FOCUS_AFTER_DESCENDANTS
                // The view has replaced a survey in which the user was typing. It stays locked while they type on.
                if (view.isUrgent && decor.findFocus() is KeySink) webView.requestFocus()
            }
            // A screen reader does not notice a view that leaves the focus where it is.
            "shown" -> if (slot != "center") announceForAccessibility(message.optString("title"))
        }
    }

    /** Runs after every layout of the window, so it must request another one only if something has changed. */
    fun update(options: Options) {
        val edges = edgesOf(decor)
        val offset = if (isAtBottom) toPixels(options.bottomOffsetDp.toDouble()) else 0
        val bottomSpace = if (edges.isKeyboardOpen) edges.keyboardHeight else offset
        setPadding(0, if (isAtBottom) edges.bars.top else 0, 0, bottomSpace)
        // Above the keyboard, the view would cover the app's field.
        val coversField = isAtBottom && edges.isKeyboardOpen && !webView.hasFocus()
        visibility = if (coversField && !view.isUrgent) INVISIBLE else VISIBLE
        // The back button first closes the keyboard.
        backButton.setEnabled(size?.optBoolean("closable") == true && !edges.isKeyboardOpen)
        setModal(slot == "center")
        placeWebView()
        configure(options, edges)
    }

    override fun dispatchTouchEvent(event: MotionEvent?): Boolean = size != null && super.dispatchTouchEvent(event)

    /** The WebView takes the focus as a modal, or when the user taps it. The window still has the old focus here. */
    override fun requestChildFocus(child: View?, focused: View?) {
        if (focusedChild == null) interrupted = decor.findFocus()
        super.requestChildFocus(child, focused)
    }

    /** Recent WebViews would apply the insets a second time. */
    override fun dispatchApplyWindowInsets(insets: WindowInsets?): WindowInsets? = insets

    /** Except for a modal, the WebView is only as large as the view, so that touches beside it reach the app. */
    private fun placeWebView() {
        val space = maxOf(decor.height - paddingTop - paddingBottom, 0)
        val wanted = size?.takeIf { slot != "center" }?.let { toPixels(it.getDouble("height")) }
        val next = LayoutParams(
            if (slot == "corner") minOf(decor.width, toPixels(CORNER_WIDTH_MAX_DP)) else LayoutParams.MATCH_PARENT,
            wanted?.coerceAtMost(space) ?: LayoutParams.MATCH_PARENT,
            Gravity.CENTER_HORIZONTAL or if (isAtBottom) Gravity.BOTTOM else Gravity.TOP,
        )
        val old = webView.layoutParams as LayoutParams
        if (old.width != next.width || old.height != next.height ||
            old.gravity != next.gravity
        ) {
            webView.layoutParams = next
        }
    }

    private fun configure(options: Options, edges: Edges) {
        val configuration = resources.configuration
        val isNight = configuration.uiMode and Configuration.UI_MODE_NIGHT_MASK == Configuration.UI_MODE_NIGHT_YES
        val bars = edges.bars
        val insets = mapOf(
            "top" to bars.top,
            "right" to bars.right,
            "bottom" to bars.bottom - paddingBottom,
            "left" to bars.left,
        )
        val settings = jsonOf(
            "type" to "configure",
            "language" to (options.language ?: configuration.locales[0].toLanguageTag()),
            "color_scheme" to if (options.isDark ?: isNight) "dark" else "light",
            "insets" to toJsonObject(insets.mapValues { maxOf(it.value, 0) / resources.displayMetrics.density }),
            "link_schemes" to view.linkSchemes,
            "style" to toJsonObject(options.style),
        ).toString()
        // The WebView would miss a change that the Activity handles without a restart.
        val textZoom = (configuration.fontScale * 100).roundToInt()
        if (settings == sentSettings && textZoom == webView.settings.textZoom) return
        webView.settings.textZoom = textZoom
        sentSettings = settings
        renderer.send(settings)
    }

    private fun setModal(isModal: Boolean) {
        if (isModal == (covered != null)) return
        covered?.forEach { (sibling, importance) -> sibling.importantForAccessibility = importance }
        covered = null
        if (!isModal) return returnFocus()
        val siblings = List(decor.childCount, decor::getChildAt) - this
        covered = siblings.associateWith { it.importantForAccessibility }
        for (sibling in siblings) sibling.importantForAccessibility = IMPORTANT_FOR_ACCESSIBILITY_NO_HIDE_DESCENDANTS
        if (view.isUrgent) closeKeyboard()
        webView.requestFocus()
    }

    private fun returnFocus() {
        if (!webView.hasFocus()) return
        if (interrupted?.takeIf { it.isShown }?.requestFocus() != true) decor.dropFocus(webView)
    }

    private fun goBack() {
        if (view.isLocked) return
        renderer.send("""{"type":"back"}""")
        // A WebView that does not respond would keep every touch and the back button from the app.
        postDelayed(closeTimeout, CLOSE_MS)
    }

    private fun closeKeyboard() {
        activity.getSystemService(InputMethodManager::class.java)?.hideSoftInputFromWindow(decor.windowToken, 0)
    }

    private fun toPixels(dp: Double): Int = ceil(dp * resources.displayMetrics.density).toInt()
}
