package engage

import org.json.JSONObject

private const val TIMEOUT_MS = 20_000L

/** The requests for campaigns that have no response yet. They are sent one at a time, and never stored (C48). */
internal class Requests(private val worker: Worker, private val connection: Connection, private val outbox: Outbox) {
    private class Request(val id: String, val ref: Int, val onResult: (RequestResult) -> Unit)

    private val waiting = LinkedHashSet<Request>()
    private val timeouts = Timers(worker)
    private var sent: Request? = null
    private var isSupported = false

    val awaitsResponse: Boolean get() = waiting.isNotEmpty()

    fun add(id: String, onResult: (RequestResult) -> Unit) {
        val request = Request(id, outbox.nextRef(), onResult)
        if (connection.state == State.CLOSED) return fail(request, "closed", "the client has closed")
        if (waiting.size >= KEYS_MAX) return fail(request, "outbox_full", "$KEYS_MAX requests are waiting")
        waiting.add(request)
        timeouts.set("${request.ref}", TIMEOUT_MS) {
            fail(request, "timeout", "no response after $TIMEOUT_MS ms")
            flush()
        }
        flush()
    }

    fun welcome(message: JSONObject) {
        isSupported = "request" in message.optJSONArray("features").itemsOf<String>()
        sent = null
    }

    fun flush() {
        if (connection.state != State.OPEN || outbox.entries.isNotEmpty()) return
        if (!isSupported) for (request in waiting.toList()) end(request, RequestResult.UNAVAILABLE)
        val next = waiting.firstOrNull()?.takeIf { it !== sent } ?: return
        sent = next
        connection.send(jsonOf("type" to "request", "id" to next.id, "ref" to next.ref))
    }

    /** Returns whether the response is for a waiting request. */
    fun respond(response: JSONObject): Boolean {
        val request = waiting.find { it.ref == response.optInt("ref") } ?: return false
        when {
            response.optBoolean("retry") -> connection.timers.set("retry request", retryDelayMs()) {
                if (sent === request) sent = null
                flush()
            }
            response["type"] == "error" -> fail(request, response.getString("code"), response.getString("message"))
            response["result"] == "offered" -> end(request, RequestResult.OFFERED)
            response["result"] == "completed" -> end(request, RequestResult.COMPLETED)
            else -> end(request, RequestResult.UNAVAILABLE)
        }
        return true
    }

    fun close() {
        for (request in waiting.toList()) fail(request, "closed", "the client has closed")
    }

    private fun fail(request: Request, code: String, cause: String) {
        worker.report(code, "request for ${request.id}: $cause")
        end(request, RequestResult.FAILED)
    }

    private fun end(request: Request, result: RequestResult) {
        waiting.remove(request)
        timeouts.cancel("${request.ref}")
        request.onResult(result)
    }
}
