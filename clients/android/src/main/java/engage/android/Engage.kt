package engage.android

import android.app.Activity
import android.app.Application
import engage.RequestResult
import org.json.JSONObject
import java.util.concurrent.atomic.AtomicReference

/**
 * Shows surveys, banners, toasts and modals above an app. Create it in `Application.onCreate`. A second instance
 * replaces the first. Its methods can be called on any thread, and report errors instead of throwing them.
 */
class Engage(application: Application, url: String, tokenProvider: TokenProvider) {
    fun interface TokenProvider {
        /** Returns a JWT for `user`, or null if that user is signed out. It may block, and is retried if it throws. */
        @Throws(Exception::class)
        fun getToken(user: String): String?
    }

    fun interface ActivityFilter {
        fun allows(activity: Activity): Boolean
    }

    fun interface ViewFilter {
        /** Called on the library's own thread, possibly many times. Do not block or change `payload`. */
        fun allows(id: String, payload: JSONObject): Boolean
    }

    fun interface LinkHandler {
        /** Returns false to let the system open the link. */
        fun open(activity: Activity, url: String): Boolean
    }

    fun interface ErrorListener {
        fun onError(code: String, message: String)
    }

    fun interface RequestListener {
        fun onResult(result: RequestResult)
    }

    private val main = MainThread()
    private val host: ViewHost =
        ViewHost(application, main, onInput = { sessions.markInput(it) }) { sessions.setScene(it) }
    private val sessions: Sessions = Sessions(application, url.trim().trimEnd('/'), tokenProvider, main, host)

    init {
        latest.getAndSet(this)?.close()
        main.run(host::start)
    }

    /** Sets your ID for the signed-in user, or null. A change removes the previous user's view and drafts. */
    fun setUser(user: String?): Unit = main.run {
        val id = user?.ifEmpty { null }
        host.setUser(id)
        sessions.setUser(id)
    }

    /** Reconnects with a new token. Call it when the user's tags have changed, as after a switch of workspace. */
    fun refreshToken(): Unit = main.run(sessions::refreshToken)

    /** Sets the name or path of the current screen, for a payload's `where` and `except`. */
    fun setScreen(screen: String?): Unit = main.run { host.setScreen(screen.orEmpty()) }

    /** Sends an event that can trigger campaigns. It is stored until the server has it. */
    @JvmOverloads
    fun track(event: String?, properties: Map<String, *>? = null) {
        runCatching { properties?.let(::toJsonObject) }
            .onSuccess { main.run { sessions.track(event.orEmpty(), it) } }
            .onFailure { main.report("invalid_event", "track: properties of $event must be JSON: ${it.message}") }
    }

    /** Opens a campaign that has `on_request`, on any screen. */
    @JvmOverloads
    fun request(campaign: String?, listener: RequestListener? = null): Unit =
        main.run { sessions.request(campaign.orEmpty()) { main.post { listener?.onResult(it) } } }

    /** Adds values for `show_on` to `platform` and `app_version`. Call it before `setUser`. */
    fun setContext(context: Map<String, *>?): Unit = main.guard {
        val values = toJsonObject(context.orEmpty())
        main.run { sessions.setContext(values) }
    }

    /** Keeps all views out of the Activities that `filter` rejects. */
    fun setActivityFilter(filter: ActivityFilter?): Unit = configure { copy(activityFilter = filter) }

    /** Holds back the new views that `filter` rejects. Call [look] when its result changes. */
    fun setViewFilter(filter: ViewFilter?): Unit = main.run { sessions.setViewFilter(filter) }

    /** Asks the view filter again. */
    fun look(): Unit = main.run(sessions::look)

    fun setLinkHandler(handler: LinkHandler?): Unit = configure { copy(linkHandler = handler) }

    /** Without a listener, errors are logged as warnings. */
    fun setErrorListener(listener: ErrorListener?): Unit = main.run { main.errorListener = listener }

    /** Sets a language tag, such as `pt-BR`. Null follows the Activity's locale. */
    fun setLanguage(language: String?): Unit = configure { copy(language = language) }

    /** Null follows the Activity's night mode. */
    fun setDarkMode(isDark: Boolean?): Unit = configure { copy(isDark = isDark) }

    /** Sets the views' CSS custom properties, such as `--engage-accent`. */
    fun setCssProperties(properties: Map<String, String>?) {
        val style = properties.orEmpty().toMap()
        configure { copy(style = style) }
    }

    /** Sets the space to leave free at the bottom of the window, such as a tab bar and the navigation bar below it. */
    fun setBottomOffsetDp(offsetDp: Int): Unit = configure { copy(bottomOffsetDp = maxOf(offsetDp, 0)) }

    private fun configure(change: Options.() -> Options): Unit = main.run { host.configure(change) }

    internal fun close(): Unit = main.run {
        host.stop()
        sessions.close()
    }

    private companion object {
        /** Two connections with one device ID would replace each other. */
        val latest = AtomicReference<Engage?>()
    }
}
