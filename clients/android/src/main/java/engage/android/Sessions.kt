package engage.android

import android.app.ActivityManager
import android.app.Application
import android.net.ConnectivityManager
import android.net.Network
import android.os.Build
import android.os.Process
import android.os.SystemClock
import engage.Clock
import engage.KEYS_MAX
import engage.RequestResult
import engage.Session
import engage.State
import engage.Worker
import engage.jsonOf
import engage.newWorkerThread
import okhttp3.HttpUrl.Companion.toHttpUrlOrNull
import org.json.JSONObject
import java.io.File

/** All sessions share one thread, so that each reads what the previous one has stored. */
internal val libraryThread = newWorkerThread()

/** Keeps a session for the signed-in user, in step with the app and its network. It works on the library's thread. */
internal class Sessions(
    private val application: Application,
    private val url: String,
    private val tokenProvider: Engage.TokenProvider,
    private val main: MainThread,
    private val host: ViewHost,
) {
    private val clock = Clock(systemSleepMs = { SystemClock.elapsedRealtime() - SystemClock.uptimeMillis() })
    private val worker = Worker(libraryThread, clock) { code, message ->
        if (code != "cannot_connect" || network != null) main.report(code, message)
    }
    private val firstUnlock = FirstUnlock(application, worker)
    private val store by lazy { FileStore(File(application.noBackupFilesDir, "engage")) }
    private val drafts by lazy { Drafts(store, worker.report) }
    private val connectivity by lazy { checkNotNull(application.getSystemService(ConnectivityManager::class.java)) }
    private var network: Network? = null
    private var networkCallback: NetworkCallback? = null

    /** Why this instance does not connect, if it does not. */
    private var disabledReason: String? = "the library has not started"
    private var user: String? = null
    private var views: UserViews? = null
    private var context = JSONObject()
    private var scene = Scene()
    private var viewFilter: Engage.ViewFilter? = null

    init {
        submit(::start)
    }

    fun setUser(next: String?): Unit = submit { firstUnlock.runOrHold { changeUser(next) } }

    fun refreshToken(): Unit = submit { views?.session?.refreshToken() }

    fun setContext(next: JSONObject): Unit = submit { context = next }

    fun setViewFilter(next: Engage.ViewFilter?): Unit = submit {
        viewFilter = next
        views?.queue?.look(scene, viewFilter)
    }

    fun look(): Unit = submit { views?.queue?.look(scene, viewFilter) }

    fun setScene(next: Scene): Unit = submit {
        val hasMoved = next.isInForeground != scene.isInForeground
        scene = next
        if (hasMoved) followLifecycle()
        views?.queue?.look(scene, viewFilter)
    }

    fun markInput(input: Input): Unit = submit { views?.markInput(input) }

    fun track(event: String, properties: JSONObject?): Unit = submit {
        val atMs = System.currentTimeMillis()
        if (firstUnlock.isFull) {
            main.report("outbox_full", "track: $KEYS_MAX calls are waiting for the first unlock")
        } else {
            firstUnlock.runOrHold { viewsFor("track")?.session?.track(event, properties, atMs) }
        }
    }

    fun request(campaign: String, onResult: (RequestResult) -> Unit): Unit =
        submit { viewsFor("request")?.request(campaign, onResult) ?: onResult(RequestResult.FAILED) }

    fun close(): Unit = submit {
        disabledReason = "a newer instance of Engage has replaced this one"
        firstUnlock.release()
        endSession()
        networkCallback?.let(connectivity::unregisterNetworkCallback)
        networkCallback = null
    }

    private fun submit(action: () -> Unit) {
        worker.submit {
            firstUnlock.check()
            action()
        }
    }

    private fun start() {
        if (processName() != application.applicationInfo.processName) {
            disabledReason = "Engage runs only in the app's main process"
        } else if (url.toHttpUrlOrNull() == null) {
            disabledReason = "\"$url\" is not an HTTP or HTTPS URL".also { main.report("disabled", it) }
        } else {
            disabledReason = null
            firstUnlock.start()
            network = connectivity.activeNetwork
            networkCallback = NetworkCallback().also(connectivity::registerDefaultNetworkCallback)
            firstUnlock.runOrHold { drafts.expire() }
        }
    }

    private fun processName(): String? {
        if (Build.VERSION.SDK_INT >= 28) return Api28.processName()
        val processes = application.getSystemService(ActivityManager::class.java)?.runningAppProcesses
        return processes?.find { it.pid == Process.myPid() }?.processName
    }

    private fun changeUser(next: String?) {
        val isRunning = views?.let { it.session.state != State.CLOSED } ?: (user == null)
        // Many apps start with null while they restore the session, so that removes no drafts.
        if (disabledReason != null || (next == user && isRunning)) return
        endSession()
        user = next
        drafts.keepOnly(next)
        if (next != null) startSession(next)
    }

    private fun startSession(user: String) {
        val version = application.packageManager.getPackageInfo(application.packageName, 0).versionName
        val values = jsonOf("platform" to "android", "app_version" to version)
        for (name in context.keys()) values.put(name, context[name])
        views = UserViews(user, tokenProvider, drafts, worker, host) { Session(url, user, values, store, worker, it) }
        views?.queue?.look(scene, viewFilter)
        followLifecycle()
    }

    private fun endSession() {
        views?.session?.close()
        views = null
    }

    private fun followLifecycle() {
        if (scene.isInForeground) views?.session?.foreground() else views?.session?.background()
    }

    private fun viewsFor(call: String): UserViews? {
        when {
            disabledReason != null -> main.report("disabled", "$call: $disabledReason")
            firstUnlock.isPending -> main.report("locked", "$call: the phone has not been unlocked since its restart")
            views == null -> main.report("no_user", "$call: there is no user; hint: call setUser first")
        }
        return views
    }

    /** After a change of network, the socket is dead but may not fail for a minute. */
    private inner class NetworkCallback : ConnectivityManager.NetworkCallback() {
        override fun onAvailable(available: Network): Unit = submit {
            if (available != network) followLifecycle()
            network = available
        }

        override fun onLost(lost: Network): Unit = submit { if (lost == network) network = null }
    }
}
