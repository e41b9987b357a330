package engage.android

import android.app.Activity
import android.app.Application
import android.content.Intent
import android.net.Uri
import org.json.JSONArray
import org.json.JSONObject

/** The number of WebViews that may fail in a row, without any input from the user, before their view is abandoned. */
private const val FAILURES_MAX = 3

/** The view that must be on screen. It outlives its WebViews and their Activities. */
internal interface OpenView {
    val user: String
    val closesKeyboard: Boolean

    /** An urgent modal closes the app's keyboard. Other urgent views stay above it. */
    val isUrgent: Boolean
    val linkSchemes: JSONArray

    /** Whether an urgent view still ignores input (S4). */
    val isLocked: Boolean

    /** Whether the user has typed in this survey since it opened, and has not finished it. */
    val isBeingAnswered: Boolean

    /** Applies a message from the renderer. */
    fun receive(message: JSONObject)

    /** Reports that the view's WebView is gone. Another one may follow. */
    fun detach()

    /** Acts like the close button, without the renderer. */
    fun dismiss()

    /** Closes the view without an ack, and reports the cause. */
    fun fail(code: String, cause: String)
}

/** Draws the view that the queue has chosen. Its methods can be called on any thread. */
internal interface Display {
    fun show(next: OpenView?)

    /** Sends a message to the renderer, unless `target` has left the screen. */
    fun send(target: OpenView, message: String)

    /** Sets whether scenes must include the keyboard. Before Android 11, that costs a binder call per layout. */
    fun watchKeyboard(isNeeded: Boolean) {}
}

internal data class Options(
    val activityFilter: Engage.ActivityFilter? = null,
    val linkHandler: Engage.LinkHandler? = null,
    val language: String? = null,
    val isDark: Boolean? = null,
    val style: Map<String, String> = emptyMap(),
    val bottomOffsetDp: Int = 0,
)

/** Keeps the open view in the current Activity. Apart from [Display], it must be called on the main thread. */
internal class ViewHost(
    private val application: Application,
    private val main: MainThread,
    private val onInput: (Input) -> Unit,
    private val onScene: (Scene) -> Unit,
) : Display {
    private val activities = Activities(onInput = { main.guard { reportInput(it) } }) { main.guard(::refresh) }
    private var options = Options()
    private var user: String? = null
    private var screen = ""
    private var scene = Scene()
    private var view: OpenView? = null
    private var overlay: Overlay? = null
    private var failures = 0
    private var watchesKeyboard = false

    fun start(): Unit = application.registerActivityLifecycleCallbacks(activities)

    fun stop() {
        application.unregisterActivityLifecycleCallbacks(activities)
        activities.clear()
        refresh()
    }

    /** Removes another user's view immediately, even if the library's thread is busy. */
    fun setUser(next: String?) {
        user = next
        if (view?.user != next) view = null
        refresh()
    }

    fun setScreen(next: String) {
        screen = next
        refresh()
    }

    fun configure(change: Options.() -> Options) {
        options = options.change()
        refresh()
    }

    override fun show(next: OpenView?): Unit = main.post {
        view = next?.takeIf { it.user == user }
        failures = 0
        refresh()
    }

    override fun send(target: OpenView, message: String): Unit =
        main.post { overlay?.takeIf { it.view === target }?.renderer?.send(message) }

    override fun watchKeyboard(isNeeded: Boolean): Unit = main.post {
        watchesKeyboard = isNeeded
        refresh()
    }

    /** Only the renderer knows whether a key in its WebView is for one of the view's fields. */
    private fun reportInput(input: Input): Unit =
        onInput(if (input == Input.TEXT && overlay?.hasFocus() == true) Input.KEY else input)

    private fun refresh() {
        val activity = activities.latest
        // A picture-in-picture window gets no touches. Older systems need a binder call to report that mode.
        val target = activity?.takeIf { view != null && !it.isInPictureInPictureMode }
        if (overlay?.activity !== target || overlay?.view !== view) removeOverlay()
        val next = observe(activity)
        if (next != scene) onScene(next)
        scene = next
        val canOpen = overlay == null && scene.isFocused && !scene.isExcluded
        if (canOpen && target != null) view?.let { open(it, target) }
        overlay?.update(options)
    }

    private fun observe(activity: Activity?): Scene {
        if (activity == null) return Scene(screen, activities.isInForeground, scene.isExcluded)
        return Scene(
            screen,
            activities.isInForeground,
            isExcluded = runCatching { options.activityFilter?.allows(activity) == false }
                .onFailure { if (!scene.isExcluded) main.report("internal", "the activity filter failed: $it") }
                .getOrDefault(true),
            isResumed = activities.isResumed,
            isFocused = activities.isResumed && activity.hasWindowFocus(),
            isKeyboardOpen = watchesKeyboard && edgesOf(activity.window.decorView).isKeyboardOpen,
            isKeyboardKnown = watchesKeyboard,
        )
    }

    private fun open(view: OpenView, activity: Activity) {
        val renderer = runCatching {
            Renderer(activity, main, ::restart) { from, message -> receive(view, from, message) }
        }
            .getOrElse { return abandon("no_webview", it.message ?: it.toString()) }
        overlay = Overlay(activity, view, renderer, main)
        overlay?.attach()
    }

    private fun receive(view: OpenView, renderer: Renderer, message: JSONObject) {
        val overlay = overlay?.takeIf { it.renderer === renderer }
        when (message["type"]) {
            "error" -> main.report("renderer", message.getString("message"))
            "open_url" -> if (overlay != null) {
                view.receive(message)
                openUrl(overlay.activity, message.getString("url"))
            }
            "ready", "size", "shown" -> if (overlay != null) {
                overlay.receive(message)
                overlay.update(options)
                view.receive(message)
            }
            // An answer still counts if its WebView was just removed.
            else -> {
                if (message["type"] == "draft") failures = 0
                view.receive(message)
            }
        }
    }

    private fun restart(cause: String) {
        removeOverlay()
        if (++failures >= FAILURES_MAX) abandon("renderer", cause) else main.post(::refresh)
    }

    private fun abandon(code: String, cause: String) {
        view?.fail(code, cause)
        view = null
    }

    private fun removeOverlay() {
        val removed = overlay
        overlay = null
        removed?.view?.detach()
        removed?.detach()
    }

    private fun openUrl(activity: Activity, url: String) {
        runCatching {
            if (options.linkHandler?.open(activity, url) == true) return
            val uri = Uri.parse(url.trim()).normalizeScheme()
            require(uri.isAbsolute && !url.startsWith("/")) { "the link is relative; hint: call setLinkHandler" }
            activity.startActivity(Intent(Intent.ACTION_VIEW, uri))
        }.onFailure { main.report("open_url", "cannot open $url: ${it.message}") }
    }
}
