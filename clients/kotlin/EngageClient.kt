// A client of the basic profile in docs/reference/client-protocol.md. Comments such as "C4" name its rules.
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
import org.json.JSONArray
import org.json.JSONObject
import java.io.IOException
import java.util.UUID
import java.util.concurrent.CompletableFuture
import java.util.concurrent.Future
import java.util.concurrent.ScheduledThreadPoolExecutor
import java.util.concurrent.TimeUnit
import kotlin.random.Random

private const val KEYS_MAX = 256
private const val DATA_MAX_BYTES = 4096
/** The part of a 64 KiB frame that the outbox may fill. The rest is for the token and `open`. */
private const val OUTBOX_MAX_BYTES = 40_000
private val SETTLED_STATES = setOf("completed", "dismissed", "expired", "withdrawn", "dropped")

/** Durable storage, such as SharedPreferences with `commit()`. */
interface Store {
    fun get(key: String): String?
    fun put(key: String, value: String)
}

enum class State { OPEN, OFFLINE, CLOSED }

/** The app's side. All calls come from the client's own thread. */
interface App {
    /** Returns a token for the client's user, or null if the user is signed out. It may block or throw. */
    fun token(): String?
    /** Called just before a view opens. Call `look` on the client when the result changes. */
    fun canShow(offer: JSONObject): Boolean
    /** Shows an offer. Call `finish` on the client when its view has closed. */
    fun show(offer: JSONObject)
    /** Applies an `update` or `progress` message to the open view. `offer` already includes the change. */
    fun change(offer: JSONObject, message: JSONObject)
    fun hide(offer: JSONObject)
    fun stateChanged(state: State)
    fun error(code: String, message: String)
}

private fun json(vararg fields: Pair<String, Any?>) = JSONObject().apply { fields.forEach { (name, value) -> putOpt(name, value) } }
private fun JSONArray?.objects() = (0 until (this?.length() ?: 0)).map { this!!.getJSONObject(it) }
private fun parse(text: String) = if (text.startsWith("[")) JSONArray(text).objects() else listOf(JSONObject(text))
private val JSONObject.key get() = "${getString("window")} ${getString("id")}"
private val JSONObject.step get() = optInt("step")
private val JSONObject.data get() = if (isNull("data")) null else get("data")

/** Records that `step` is finished. Progress never decreases (C14). */
private fun JSONObject.advance(step: Int, data: Any?) {
    if (step >= this.step - 1) put("step", step + 1).putOpt("data", data)
}

/** One user's client. Close it and create another when the user changes (C3). It shows one delivery at a time. */
class EngageClient(private val url: String, user: String, private val context: JSONObject, private val store: Store, private val app: App) {
    private val thread = ScheduledThreadPoolExecutor(1).apply { setKeepAliveTime(1, TimeUnit.MINUTES); allowCoreThreadTimeOut(true) }
    private val http = OkHttpClient()
    private val device = store.get("engage:device") ?: UUID.randomUUID().toString().also { store.put("engage:device", it) } // C1
    private val outboxKey = "engage:outbox:$user"
    /** Acks and dismisses in their wire format, by type and key. */
    private val outbox = parse(store.get(outboxKey) ?: "[]").associateByTo(LinkedHashMap()) { "${it["type"]} ${it.key}" }
    private var lastRef = outbox.values.maxOfOrNull { it.getInt("ref") } ?: 0
    private val held = LinkedHashMap<String, JSONObject>()
    private val settled = LinkedHashSet<String>()
    private var onScreen: JSONObject? = null

    private val timers = HashMap<String, Future<*>>()
    private var state = State.OFFLINE
    private var socket: WebSocket? = null
    private var token: String? = null
    private var helloEntries = listOf<JSONObject>()
    private var bye: JSONObject? = null
    private var heartbeatMs = 0L
    private var failures = 0
    private var failedAttempts = 0
    private var timedOutAt = 0L
    private var isInBackground = true

    /** The URL schemes that links may have, in addition to the standard ones (C16). */
    @Volatile var linkSchemes = JSONArray()
        private set

    /** Connects. Also call it when the network changes while the app is in the foreground (C24, C26). */
    fun foreground() = submit {
        isInBackground = false
        failures = 0
        if (state != State.CLOSED) connect()
    }

    fun background() = submit { // C25
        isInBackground = true
        postOutbox()
        if (state != State.CLOSED) disconnect(State.OFFLINE)
    }

    fun close() = submit { postOutbox(); stop() }

    /** Acks that steps 1 to `step` of the open view are done. Step 0 means that it is shown (C13). */
    fun ack(offer: JSONObject, step: Int, data: Any? = null) = submit { record(offer, "ack", step, data) }

    fun dismiss(offer: JSONObject, data: Any? = null) = submit { record(offer, "dismiss", offer.step - 1, data) }

    /** Reports that the view has closed, so that the next delivery can be shown. */
    fun finish(offer: JSONObject) = submit {
        if (onScreen === offer) onScreen = null
        showNext()
    }

    /** Asks `App.canShow` again (C43). */
    fun look() = submit(::showNext)

    private fun submit(action: () -> Unit): Future<*> = CompletableFuture.runAsync({ guarded(action) }, thread)

    private fun guarded(action: () -> Unit) = runCatching(action).onFailure { app.error("internal", it.toString()) }

    private fun setTimer(name: String, ms: Long, action: () -> Unit) {
        timers.put(name, thread.schedule({ timers.remove(name); guarded(action) }, ms, TimeUnit.MILLISECONDS))?.cancel(false)
    }

    private fun cancelTimer(name: String) = timers.remove(name)?.cancel(false)

    // The outbox

    private fun record(offer: JSONObject, type: String, step: Int, data: Any?) {
        if (step !in 0..offer.getInt("steps")) return app.error("step_out_of_range", "step $step") // C5
        val bytes = JSONArray().put(data).toString().toByteArray().size - 2
        if (bytes > DATA_MAX_BYTES) return app.error("too_large", "the data has $bytes bytes")
        val name = "$type ${offer.key}"
        val earlier = outbox[name]
        if (earlier != null && step < earlier.step) return // C4
        if (earlier == null && outbox.size >= KEYS_MAX) return app.error("outbox_full", "$KEYS_MAX acks are unconfirmed")
        val entry = json("type" to type, "id" to offer["id"], "window" to offer["window"], "step" to step, "ref" to ++lastRef) // C17
        outbox[name] = entry.putOpt("data", data ?: earlier?.data).putOpt("revision", offer.opt("revision"))
        if (type == "ack") offer.advance(step, data)
        try {
            saveOutbox() // C2
        } finally {
            if (isInBackground) postOutbox() else if (heartbeatMs > 0) send(entry)
        }
    }

    private fun saveOutbox() = store.put(outboxKey, JSONArray(outbox.values).toString())

    private fun entriesThatFit(): List<JSONObject> {
        var bytes = 0
        return outbox.values.takeWhile { bytes += it.toString().toByteArray().size; bytes < OUTBOX_MAX_BYTES }
    }

    private fun send(entry: JSONObject) {
        socket?.send(entry.toString())
        if ("overdue" !in timers) setTimer("overdue", 4_000) { if (outbox.isNotEmpty()) probe() } // C22
    }

    private fun postOutbox() {
        if (outbox.isEmpty()) return
        val text = json("token" to (token ?: return), "device" to device, "messages" to JSONArray(entriesThatFit())).toString()
        val body = object : RequestBody() {
            override fun contentType(): MediaType? = null
            override fun writeTo(sink: BufferedSink) { sink.writeUtf8(text) }
        }
        // The entries stay in the outbox, so the next hello repeats them whatever happens here.
        http.newCall(Request.Builder().url("$url/v1/messages").post(body).build()).enqueue(object : Callback {
            override fun onResponse(call: Call, response: Response) = response.close()
            override fun onFailure(call: Call, e: IOException) {}
        })
    }

    private fun applyResponse(response: JSONObject, ref: Int) {
        val entry = outbox.values.find { it.getInt("ref") == ref } // C18
        if (response["type"] == "confirm") { // C19
            val isSettled = response["state"] in SETTLED_STATES
            if (isSettled) settled.add(response.key)
            if (settled.size > KEYS_MAX) settled.remove(settled.first())
            if (isSettled || entry?.get("type") == "dismiss") held.remove(response.key)
            if (isSettled && !response.getBoolean("yours")) hide(response.key)
        } else if (response.optBoolean("retry")) { // C20
            return setTimer("resend", Random.nextLong(2_000, 4_000)) { outbox.values.forEach(::send) }
        } else {
            app.error(response.getString("code"), response.getString("message"))
        }
        if (outbox.values.remove(entry)) saveOutbox()
    }

    // Deliveries

    private fun hold(offer: JSONObject) {
        if (offer.key in settled) return // C11
        if (offer.key in held) {
            change(JSONObject(offer.toString()).put("type", "update"))
            return change(JSONObject(offer.toString()).put("type", "progress").put("step", offer.step - 1))
        }
        held[offer.key] = offer
    }

    private fun change(message: JSONObject) { // C14
        val offer = held[message.key] ?: return
        val isUpdate = message["type"] == "update"
        if (if (isUpdate) message.optLong("revision") <= offer.optLong("revision") else message.step < offer.step - 1) return
        if (isUpdate) offer.put("payload", message["payload"]).put("revision", message["revision"]) else offer.advance(message.step, message.data)
        if (onScreen === offer) app.change(offer, message)
    }

    private fun isFinished(offer: JSONObject): Boolean { // C10
        val lastStep = if (offer["settle_on"] == "shown") 0 else offer.getInt("steps")
        return "dismiss ${offer.key}" in outbox || (outbox["ack ${offer.key}"]?.step ?: -1) >= lastStep
    }

    private fun showNext() {
        if (state != State.OPEN || onScreen != null) return // C12
        val next = held.values.filter { !isFinished(it) && app.canShow(it) }.maxByOrNull { it.optInt("priority") } ?: return
        outbox["ack ${next.key}"]?.let { next.advance(it.step, it.data) }
        onScreen = next
        app.show(next)
    }

    private fun hide(key: String) {
        val offer = onScreen?.takeIf { it.key == key } ?: return
        onScreen = null
        app.hide(offer)
    }

    // The connection

    private fun connect() {
        disconnect(State.OFFLINE)
        try {
            token = token ?: app.token() ?: return stop("unauthorized")
        } catch (e: Exception) {
            app.error("no_token", e.toString())
            return retryLater() // C28
        }
        val request = Request.Builder().url("$url/v1/connect").header("Sec-WebSocket-Protocol", "engage.v1.json").build() // C6
        socket = http.newWebSocket(request, object : WebSocketListener() {
            private fun ifCurrent(source: WebSocket, action: () -> Unit) { submit { if (source === socket) action() } }
            override fun onOpen(webSocket: WebSocket, response: Response) = ifCurrent(webSocket, ::sendHello)
            override fun onMessage(webSocket: WebSocket, text: String) = ifCurrent(webSocket) { receive(text) }
            override fun onClosing(webSocket: WebSocket, code: Int, reason: String) = ifCurrent(webSocket) { closed(code) }
            override fun onFailure(webSocket: WebSocket, t: Throwable, response: Response?) = ifCurrent(webSocket) { failed(t.toString()) }
        })
        setTimer("welcome", 10_000) { timedOutAt = System.currentTimeMillis(); failed("no response") }
    }

    private fun sendHello() { // C8
        val (acks, dismissals) = entriesThatFit().partition { it["type"] == "ack" }
        helloEntries = acks + dismissals
        val fields = { entries: Collection<JSONObject>, names: List<String> ->
            JSONArray(entries.map { entry -> json(*names.map { it to entry.opt(it) }.toTypedArray()) })
        }
        val key = listOf("id", "window", "revision")
        val hello = json("type" to "hello", "token" to token, "device" to device, "context" to context, "open" to fields(held.values, key))
        socket?.send(hello.put("acks", fields(acks, key + "step" + "data")).put("dismissals", fields(dismissals, key + "step" + "data")).toString())
    }

    private fun receive(text: String) {
        for (message in parse(text)) when (message.getString("type")) { // C7
            "welcome" -> welcome(message)
            "caught_up" -> setState(State.OPEN)
            "offer" -> hold(message)
            "update", "progress" -> change(message)
            "withdraw" -> { held.remove(message.key); hide(message.key) } // C15
            "confirm", "error" -> applyResponse(message, message.optInt("ref"))
            "bye" -> bye = message
        }
        cancelTimer("pong")
        if (heartbeatMs > 0) setTimer("silence", if (outbox.isEmpty()) 2 * heartbeatMs else 4_000, ::probe) // C22
        showNext()
    }

    private fun welcome(message: JSONObject) { // C9
        cancelTimer("welcome")
        failedAttempts = 0
        heartbeatMs = message.getLong("heartbeat_ms")
        linkSchemes = message.optJSONArray("link_schemes") ?: JSONArray()
        setTimer("stable", 5_000) { failures = 0 }
        val responses = message.optJSONArray("acks").objects() + message.optJSONArray("dismissals").objects()
        responses.zip(helloEntries) { response, entry -> applyResponse(response, entry.getInt("ref")) }
        outbox.values.forEach(::send)
    }

    private fun probe() {
        socket?.send("""{"type":"ping"}""")
        if ("pong" !in timers) setTimer("pong", 5_000, ::retryLater)
    }

    private fun closed(closeCode: Int) {
        val code = bye?.optString("code") ?: "close code $closeCode"
        if (closeCode == 4401) token = null // C29
        if (code == "merged") postOutbox()
        val isOwnHello = code == "replaced" && System.currentTimeMillis() - timedOutAt < 60_000 // C31
        if (isOwnHello) timedOutAt = 0
        if (closeCode in setOf(4400, 4403, 4409) && !isOwnHello) stop(code) else retryLater() // C30
    }

    private fun failed(cause: String) {
        if (heartbeatMs == 0L && ++failedAttempts == 5) app.error("cannot_connect", "cannot connect to $url: $cause") // C44
        retryLater()
    }

    private fun retryLater() { // C27
        val delayMs = maxOf(Random.nextLong(minOf(30_000L, 250L shl minOf(failures++, 7))), bye?.optLong("after_ms") ?: 0)
        disconnect(State.OFFLINE)
        setTimer("retry", delayMs, ::connect)
    }

    private fun stop(cause: String? = null) {
        disconnect(State.CLOSED)
        onScreen?.let { hide(it.key) }
        if (cause != null) app.error(cause, "the client has closed")
    }

    private fun disconnect(next: State) {
        timers.keys.toList().forEach(::cancelTimer)
        socket?.cancel()
        socket = null
        bye = null
        heartbeatMs = 0
        setState(next)
    }

    private fun setState(next: State) {
        if (next != state) app.stateChanged(next)
        state = next
    }
}
