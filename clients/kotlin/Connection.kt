package engage

import okhttp3.Call
import okhttp3.Callback
import okhttp3.MediaType
import okhttp3.OkHttpClient
import okhttp3.Request
import okhttp3.RequestBody
import okhttp3.Response
import okhttp3.WebSocket
import okhttp3.WebSocketListener
import okio.BufferedSink
import org.json.JSONObject
import java.io.IOException
import java.util.Base64
import kotlin.random.Random

private const val RESPONSE_MAX_BYTES = 1L shl 20
private const val PONG_WAIT_MS = 5_000L
private val TOKEN_ERRORS = setOf("unauthorized", "token_expired")

private val JSONObject.rejectsToken: Boolean get() = !has("ref") && optString("code") in TOKEN_ERRORS

/** Returns null for an invalid token, which the server rejects. */
private fun subjectOf(token: String): String? =
    runCatching { JSONObject(String(Base64.getUrlDecoder().decode(token.split('.')[1]))).getString("sub") }.getOrNull()

/** Keeps a session's WebSocket open: gets tokens, detects a dead socket, and reconnects. */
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

    private val isExtended = session.listener.isExtended
    private val tokens = Tokens(worker, session.listener::token)
    private var token: String? = null
    private var firstSubject: String? = null
    private var needsNewToken = true
    private var socket: WebSocket? = null

    /** Changes with each disconnect, so that late results are ignored. */
    private var attempt = 0
    private var bye: JSONObject? = null
    private var heartbeatMs = 0L
    private var failures = 0
    private var failedAttempts = 0
    private var failedTokens = 0
    private var rejectedTokens = 0
    private var timedOutAt = 0L

    fun reconnect() {
        if (state == State.CLOSED) return
        failures = 0
        if (isExtended) {
            // A new token has the user's current tags, and a new network has its own outage to report.
            needsNewToken = true
            failedAttempts = 0
        }
        connect()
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
        if ("overdue" !in timers) timers.set("overdue", 4_000) { if (session.awaitsResponse) probe() } // C22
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
        if (token == null) {
            if (isExtended && state != State.CLOSED) fetchToken(onFailure = {}) { post(fields, mayRetry, onResponse) }
            return
        }
        val text = encodeJson(fields.put("token", token))
        fun apply(response: JSONObject) {
            if (!response.rejectsToken || socket != null) return onResponse(response)
            dropToken()
            if (mayRetry) post(fields, mayRetry = false, onResponse)
        }

        // These calls compile with both OkHttp 3 and 4.
        val body = object : RequestBody() {
            override fun contentType(): MediaType? = null

            override fun writeTo(sink: BufferedSink) {
                sink.writeUtf8(text)
            }
        }
        val callback = object : Callback {
            override fun onResponse(call: Call, response: Response) {
                // A captive portal can return anything.
                runCatching { response.use { parseMessages(it.peekBody(RESPONSE_MAX_BYTES).string()) } }
                    .onSuccess { worker.submit { if (state != State.CLOSED) it.forEach(::apply) } }
            }

            override fun onFailure(call: Call, e: IOException) {}
        }
        http.newCall(Request.Builder().url("$url/v1/messages").post(body).build()).enqueue(callback)
    }

    private fun connect() {
        disconnect(State.OFFLINE)
        if (!needsNewToken) return open()
        // The previous token may still be valid while the app's own server is down (C28).
        fetchToken(onFailure = { if (token == null) retryLater() else open() }, ::open)
    }

    private fun fetchToken(onFailure: () -> Unit, onToken: () -> Unit) {
        val startedAttempt = attempt
        fun apply(result: Result<String?>) {
            if (attempt != startedAttempt) return
            val next = result.getOrElse {
                if (++failedTokens == 1 || !isExtended) worker.report("no_token", it.toString())
                return onFailure()
            } ?: return stop("unauthorized")
            val subject = if (isExtended) subjectOf(next) else null
            firstSubject = firstSubject ?: subject
            if (subject != null && subject != firstSubject) return stop("other_user") // C3
            token = next
            needsNewToken = false
            failedTokens = 0
            onToken()
        }
        if (isExtended) tokens.fetch(::apply) else apply(runCatching(session.listener::token))
    }

    private fun dropToken() {
        token = null
        needsNewToken = true
    }

    private fun open() { // C6
        val request = Request.Builder().url("$url/v1/connect").header("Sec-WebSocket-Protocol", "engage.v1.json")
        socket = http.newWebSocket(request.build(), SocketListener())
        timers.set("welcome", 10_000) {
            timedOutAt = System.currentTimeMillis()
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
            ifCurrent(webSocket) { webSocket.send(encodeJson(session.hello().put("token", token))) }

        override fun onMessage(webSocket: WebSocket, text: String): Unit = ifCurrent(webSocket) { receive(text) }

        override fun onClosing(webSocket: WebSocket, code: Int, reason: String): Unit =
            ifCurrent(webSocket) { closed(code) }

        override fun onFailure(webSocket: WebSocket, t: Throwable, response: Response?): Unit =
            ifCurrent(webSocket) { failed(t.toString()) }
    }

    private fun receive(text: String) {
        for (message in parseMessages(text)) { // C7
            val type = message.getString("type")
            if (type == "error" && isExtended && !isWelcomed) bye = message
            when {
                type == "welcome" -> welcome(message)
                type == "caught_up" -> setState(State.OPEN)
                type == "bye" || (isExtended && message.rejectsToken) -> bye = message
                else -> session.receive(message)
            }
        }
        timers.cancel("pong")
        if (isWelcomed) timers.set("silence", if (session.awaitsResponse) 4_000 else 2 * heartbeatMs, ::probe) // C22
        session.finishFrame()
    }

    private fun welcome(message: JSONObject) {
        timers.cancel("welcome")
        failedAttempts = 0
        rejectedTokens = 0
        heartbeatMs = message.getLong("heartbeat_ms")
        timers.set("stable", 5_000) { failures = 0 }
        session.receive(message)
    }

    private fun probe() {
        socket?.send("""{"type":"ping"}""")
        if ("pong" !in timers) timers.set("pong", PONG_WAIT_MS, ::retryLater)
    }

    private fun closed(closeCode: Int) {
        val code = bye?.optString("code") ?: "close code $closeCode"
        val reason = bye?.let { it.optString("reason", it.optString("message")) }.orEmpty()
        val hasLeft = isExtended && ("forgotten" in reason || "signed out" in reason)
        if (hasLeft) session.clearUser()
        if (closeCode == 4401 || hasLeft) { // C29
            dropToken()
            // The first rejection is usually an expiry, which the next token fixes.
            if (++rejectedTokens == 2 && isExtended) worker.report(code, reason)
        }
        if (code == "merged") session.post()
        val isOwnHello = code == "replaced" && System.currentTimeMillis() - timedOutAt < 60_000 // C31
        if (isOwnHello) timedOutAt = 0
        if (closeCode in setOf(4400, 4403, 4409) && !isOwnHello && !hasLeft) stop(code) else retryLater() // C30
    }

    private fun failed(cause: String) { // C44
        if (!isWelcomed && ++failedAttempts == 5) worker.report("cannot_connect", "cannot connect to $url: $cause")
        retryLater()
    }

    private fun retryLater() { // C27
        val limitMs = minOf(30_000L, 250L shl minOf(failures++, 7))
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
