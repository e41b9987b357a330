package engage

import okhttp3.OkHttpClient
import okhttp3.Request
import okhttp3.Response
import okhttp3.WebSocket
import okhttp3.WebSocketListener
import org.json.JSONObject
import kotlin.random.Random

private const val WELCOME_WAIT_MS = 10_000L
private const val RESPONSE_WAIT_MS = 4_000L
private const val PONG_WAIT_MS = 5_000L

/** A connection that lasts this long resets the delay between attempts. */
private const val STABLE_AFTER_MS = 5_000L
private const val FIRST_RETRY_MAX_MS = 250L
private const val RETRY_MAX_MS = 30_000L

/** After this many doublings, the delay has reached [RETRY_MAX_MS]. */
private const val DOUBLINGS_MAX = 7
private const val ATTEMPTS_BEFORE_REPORT = 5

/** For this long after a hello has timed out, it may still reach the server and replace the current one (C31). */
private const val LATE_HELLO_MS = 60_000L
private const val CLOSE_UNAUTHORIZED = 4401

/** A bad request, a forbidden user and a replaced device, which no retry would fix (C30). */
private val FINAL_CLOSE_CODES = setOf(4400, 4403, 4409)
private val TOKEN_ERRORS = setOf("unauthorized", "token_expired")

private val JSONObject.rejectsToken: Boolean get() = !has("ref") && optString("code") in TOKEN_ERRORS

/**
 * Keeps a session's WebSocket open: detects a dead socket, and reconnects with a growing delay.
 *
 * An attempt gets a token if it needs one, opens the socket, sends `hello` and waits for `welcome`. The state is `OPEN`
 * from `caught_up`. For example, when a token expires, the server closes with 4401, [closed] discards the token, and
 * [retryLater] starts an attempt that asks the app for a new one.
 */
internal class Connection(
    private val url: String,
    private val http: OkHttpClient,
    private val worker: Worker,
    private val session: Session,
) {
    /** These timers end with the socket. */
    val timers = Timers(worker)
    var state = State.OFFLINE
        private set
    val isWelcomed: Boolean get() = heartbeatMs > 0
    val claims: Map<String, Any?>? get() = credentials.token?.let(::lastingClaimsOf)

    private val profile = session.listener.profile
    private val credentials = SessionCredentials(worker, profile, session.listener::token)
    private var socket: WebSocket? = null

    /** Changes with each disconnect, so that late results are ignored. */
    private var attempt = 0

    /** The message that explains why the server is about to close the socket. */
    private var bye: JSONObject? = null
    private var heartbeatMs = 0L

    /** Each retry doubles the longest delay before the next one. */
    private var retriesSinceStable = 0

    /** Attempts that the network has failed. A series of them is reported once. */
    private var failuresSinceWelcome = 0
    private var helloTimedOutAt = 0L

    fun reconnect() {
        if (state == State.CLOSED) return
        retriesSinceStable = 0
        if (profile.startsOverInForeground) {
            // A new token has the user's current tags, and a new network has its own outage to report.
            credentials.needsRenewal = true
            failuresSinceWelcome = 0
        }
        connect()
    }

    /** Discards the token, so that no connection or post uses it, even if the app fails to return a new one. */
    fun requireNewToken() {
        credentials.discard()
    }

    fun disconnect(next: State) {
        if (state == State.CLOSED) return
        attempt++
        timers.cancelAll()
        socket?.cancel()
        socket = null
        bye = null
        heartbeatMs = 0
        setState(next)
    }

    /** Writes the queued messages and a Close frame. Without that frame, the server would wait for a whole lease. */
    fun leave(next: State) {
        if (isWelcomed) {
            socket?.close(1000, null)
            socket = null
        }
        disconnect(next)
    }

    fun send(message: JSONObject) {
        if (!isWelcomed) return
        socket?.send(encodeJson(message))
        if ("overdue" !in timers) timers.set("overdue", RESPONSE_WAIT_MS) { if (session.awaitsResponse) probe() } // C22
    }

    /** Asks for a pong with `ref` after a sleep. A connection that is not open yet starts again instead (S3). */
    fun verify(ref: Int) {
        if (state == State.OPEN) {
            socket?.send(encodeJson(jsonOf("type" to "ping", "ref" to ref)))
            // Unlike a probe, this timer outlasts other data, which may be from before the sleep.
            timers.set("verify", PONG_WAIT_MS, ::connect)
        } else if (socket != null || "retry" in timers) {
            connect()
        }
    }

    /** Sends messages without a socket (C25). They stay stored, so a failure only delays them. */
    fun post(fields: JSONObject, mayRetry: Boolean = true, onResponse: (JSONObject) -> Unit) {
        val token = credentials.token
        if (token == null) {
            if (profile.getsTokenToPost && state != State.CLOSED) {
                renewToken(onRenewed = { post(fields, mayRetry, onResponse) }, onFailure = {})
            }
            return
        }
        fun apply(response: JSONObject) {
            // While there is a socket, its own rejection renews the token.
            if (response.rejectsToken && socket == null) {
                credentials.discard()
                if (mayRetry) post(fields, mayRetry = false, onResponse)
            } else {
                onResponse(response)
            }
        }
        http.postMessages("$url/v1/messages", fields.put("token", token)) { responses ->
            worker.submit { if (state != State.CLOSED) responses.forEach(::apply) }
        }
    }

    private fun connect() {
        disconnect(State.OFFLINE)
        if (credentials.needsRenewal) renewToken(onRenewed = ::open, onFailure = ::openWithPreviousToken) else open()
    }

    /** The previous token may still be valid while the app's own server is down (C28). */
    private fun openWithPreviousToken() {
        if (credentials.token == null) retryLater() else open()
    }

    private fun renewToken(onRenewed: () -> Unit, onFailure: () -> Unit) {
        val startedAttempt = attempt
        credentials.renew(isWanted = { attempt == startedAttempt }) { renewal ->
            when (renewal) {
                Renewal.RENEWED -> onRenewed()
                Renewal.FAILED -> onFailure()
                Renewal.SIGNED_OUT -> stop("unauthorized")
                Renewal.OTHER_USER -> stop("other_user")
            }
        }
    }

    private fun open() { // C6
        val request = Request.Builder().url("$url/v1/connect").header("Sec-WebSocket-Protocol", "engage.v1.json")
        socket = http.newWebSocket(request.build(), SocketListener())
        timers.set("welcome", WELCOME_WAIT_MS) {
            helloTimedOutAt = System.currentTimeMillis()
            failed("no response")
        }
    }

    private inner class SocketListener : WebSocketListener() {
        private fun ifCurrent(source: WebSocket, action: () -> Unit) {
            worker.submit {
                session.confirmation.checkClock()
                if (source === socket) action()
            }
        }

        override fun onOpen(webSocket: WebSocket, response: Response): Unit =
            ifCurrent(webSocket) { webSocket.send(encodeJson(session.hello().put("token", credentials.token))) }

        override fun onMessage(webSocket: WebSocket, text: String): Unit = ifCurrent(webSocket) { receive(text) }

        override fun onClosing(webSocket: WebSocket, code: Int, reason: String): Unit =
            ifCurrent(webSocket) { closed(code) }

        override fun onFailure(webSocket: WebSocket, t: Throwable, response: Response?): Unit =
            ifCurrent(webSocket) { failed(t.toString()) }
    }

    private fun receive(text: String) {
        for (message in parseMessages(text)) { // C7
            val type = message.getString("type")
            val isRejectedHello = type == "error" && !isWelcomed
            if (isRejectedHello && profile.readsCloseCauseFromErrors) bye = message
            when {
                type == "welcome" -> welcome(message)
                type == "caught_up" -> setState(State.OPEN)
                type == "bye" -> bye = message
                message.rejectsToken && profile.readsCloseCauseFromErrors -> bye = message
                else -> session.receive(message)
            }
        }
        timers.cancel("pong")
        if (isWelcomed) { // C22
            val silenceMaxMs = if (session.awaitsResponse) RESPONSE_WAIT_MS else 2 * heartbeatMs
            timers.set("silence", silenceMaxMs, ::probe)
        }
        session.finishFrame()
    }

    private fun welcome(message: JSONObject) {
        timers.cancel("welcome")
        failuresSinceWelcome = 0
        credentials.accepted()
        heartbeatMs = message.getLong("heartbeat_ms")
        timers.set("stable", STABLE_AFTER_MS) { retriesSinceStable = 0 }
        session.receive(message)
    }

    private fun probe() {
        socket?.send("""{"type":"ping"}""")
        if ("pong" !in timers) timers.set("pong", PONG_WAIT_MS, ::retryLater)
    }

    private fun closed(closeCode: Int) {
        val code = bye?.optString("code") ?: "close code $closeCode"
        val reason = bye?.let { it.optString("reason", it.optString("message")) }.orEmpty()
        val hasUserLeft = profile.reconnectsAfterUserLeft && ("forgotten" in reason || "signed out" in reason)
        if (hasUserLeft) session.clearUser()
        if (closeCode == CLOSE_UNAUTHORIZED || hasUserLeft) credentials.rejected(code, reason)
        if (code == "merged") session.post()
        val isReplacedByOwnHello = code == "replaced" && System.currentTimeMillis() - helloTimedOutAt < LATE_HELLO_MS
        if (isReplacedByOwnHello) helloTimedOutAt = 0
        when {
            isReplacedByOwnHello || hasUserLeft -> retryLater()
            closeCode in FINAL_CLOSE_CODES -> stop(code)
            else -> retryLater()
        }
    }

    private fun failed(cause: String) { // C44
        if (!isWelcomed) {
            failuresSinceWelcome++
            if (failuresSinceWelcome == ATTEMPTS_BEFORE_REPORT) {
                worker.report("cannot_connect", "cannot connect to $url: $cause")
            }
        }
        retryLater()
    }

    private fun retryLater() { // C27
        val limitMs = minOf(RETRY_MAX_MS, FIRST_RETRY_MAX_MS shl minOf(retriesSinceStable, DOUBLINGS_MAX))
        retriesSinceStable++
        val delayMs = maxOf(Random.nextLong(limitMs), bye?.optLong("after_ms") ?: 0)
        disconnect(State.OFFLINE)
        timers.set("retry", delayMs, ::connect)
    }

    private fun stop(cause: String) {
        disconnect(State.CLOSED)
        if (cause in setOf("unauthorized", "forbidden", "other_user")) session.clearUser()
        worker.report(cause, "the client has closed")
    }

    private fun setState(next: State) {
        if (next == state) return
        state = next
        session.stateChanged(next)
    }
}
