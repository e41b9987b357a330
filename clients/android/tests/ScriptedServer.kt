package engage.android

import engage.itemsOf
import engage.jsonOf
import engage.pick
import engage.step
import okhttp3.Call
import okhttp3.OkHttpClient
import okhttp3.Protocol
import okhttp3.Request
import okhttp3.Response
import okhttp3.WebSocket
import okhttp3.WebSocketListener
import okio.ByteString
import org.json.JSONArray
import org.json.JSONObject
import java.io.IOException

/** Replaces the network. It answers hellos, acks, requests and probes, and sends everything else only when a test asks. */
class ScriptedServer(private val thread: VirtualThread) : OkHttpClient() {
    private val offline = Builder().addInterceptor { throw IOException("the test has no network") }.build()
    private val offers = HashMap<String, JSONObject>()
    private var socket: Socket? = null

    /** The client's messages, including the acks of its hellos. */
    val received = mutableListOf<JSONObject>()
    var closeFrames = 0
        private set

    /** If set, another device has answered up to this step, and the confirms reject this device's data. */
    var otherDeviceStep: Int? = null

    /** While true, an ack or dismiss outside a hello waits for [confirmLatest]. */
    var holdsConfirms = false
    val hasWaitingSocket: Boolean get() = socket?.isOpen == false

    override fun newCall(request: Request): Call = offline.newCall(request)

    override fun newWebSocket(request: Request, listener: WebSocketListener): WebSocket =
        Socket(request, listener).also { socket = it }

    fun accept() {
        val waiting = checkNotNull(socket)
        waiting.isOpen = true
        val response = Response.Builder().request(waiting.request()).protocol(Protocol.HTTP_1_1).code(101).message("")
        waiting.listener.onOpen(waiting, response.build())
    }

    fun send(message: JSONObject) {
        val open = checkNotNull(socket?.takeIf { it.isOpen }) { "there is no connection for $message" }
        if (message["type"] == "offer") offers[message.getString("id")] = message
        open.listener.onMessage(open, message.toString())
    }

    fun pong(ref: Any?) = send(jsonOf("type" to "pong", "ref" to ref, "server_time" to thread.trueTimeMs))

    fun confirmLatest() = send(confirm(received.last { it["type"] == "ack" || it["type"] == "dismiss" }))

    fun dropConnection() = checkNotNull(socket).let { it.listener.onFailure(it, IOException("reset"), null) }

    fun signOut() {
        send(jsonOf("type" to "bye", "code" to "unauthorized", "reason" to "the user was signed out"))
        checkNotNull(socket).let { it.listener.onClosing(it, 4401, "") }
    }

    private fun receive(message: JSONObject) {
        received.add(message)
        when (message["type"]) {
            "hello" -> welcome(message)
            "ack", "dismiss" -> if (!holdsConfirms) send(confirm(message))
            "request" -> send(message.pick("id", "ref").put("type", "requested").put("result", "offered"))
            "ping" -> if (!message.has("ref")) pong(null)
        }
    }

    private fun welcome(hello: JSONObject) {
        val welcome = jsonOf("type" to "welcome", "heartbeat_ms" to 25_000, "server_time" to thread.trueTimeMs)
        welcome.put("features", JSONArray(listOf("request")))
        for ((field, type) in mapOf("acks" to "ack", "dismissals" to "dismiss")) {
            val entries = hello.optJSONArray(field).itemsOf<JSONObject>().map { it.put("type", type) }
            received.addAll(entries)
            welcome.put(field, JSONArray(entries.map(::confirm)))
        }
        send(welcome)
        send(jsonOf("type" to "caught_up"))
    }

    private fun confirm(entry: JSONObject): JSONObject {
        val offer = offers.getValue(entry.getString("id"))
        val confirm = entry.pick("id", "window", "ref").put("type", "confirm")
        otherDeviceStep?.let {
            return confirm.put("state", "in_progress").put("step", it).put("yours", false).put("stored", false)
        }
        val state = when {
            entry["type"] == "dismiss" -> "dismissed"
            offer["settle_on"] == "shown" || entry.step == offer["steps"] -> "completed"
            else -> "shown"
        }
        return confirm.put("state", state).put("yours", true)
    }

    private inner class Socket(private val request: Request, val listener: WebSocketListener) : WebSocket {
        var isOpen = false

        override fun request(): Request = request

        override fun queueSize(): Long = 0

        override fun send(text: String): Boolean {
            receive(JSONObject(text))
            return true
        }

        override fun send(bytes: ByteString): Boolean = error("the protocol has no binary frames")

        override fun close(code: Int, reason: String?): Boolean {
            closeFrames++
            cancel()
            return true
        }

        override fun cancel() {
            if (socket === this) socket = null
        }
    }
}
