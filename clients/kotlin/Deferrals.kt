package engage

import org.json.JSONObject

/** The delay before a request is repeated. It doubles each time, because a grant can take days. */
private const val REPEAT_FIRST_MS = 2_000L
private const val REPEAT_MAX_MS = 15 * 60_000L

/** Defers and resumes deliveries, and repeats each request until its grant arrives (C36 to C39). */
internal class Deferrals(private val connection: Connection, private val outbox: Outbox) {
    private class Request(val offer: JSONObject, val isDeferred: Boolean, val number: Int) {
        var isDue = true
        var repeatMs = REPEAT_FIRST_MS
    }

    /** Deferrals, and requests to resume that have no grant yet. */
    private val byKey = LinkedHashMap<String, Request>()
    private var lastNumber = 0

    operator fun contains(key: String): Boolean = key in byKey

    fun set(offer: JSONObject, isDeferred: Boolean) {
        if (!offer.has("resume") || (byKey[offer.key]?.isDeferred ?: false) == isDeferred) return
        byKey[offer.key] = Request(offer, isDeferred, ++lastNumber)
        flush()
    }

    fun grant(grant: JSONObject) {
        val request = byKey[grant.key]?.takeIf { it.number == grant.optInt("request") } ?: return
        connection.timers.cancel("defer ${grant.key}")
        if (!request.isDeferred) byKey.remove(grant.key)
    }

    fun remove(key: String) {
        byKey.remove(key)
        connection.timers.cancel("defer $key")
    }

    fun resend(key: String) {
        byKey[key]?.isDue = true
    }

    fun resendAll(): Unit = byKey.keys.forEach(::resend)

    fun flush() {
        if (connection.state != State.OPEN) return
        for ((key, request) in byKey) {
            if (!request.isDue || outbox.ackOf(key) != null) continue
            request.isDue = false
            val message = request.offer.pick("id", "window").put("type", "defer")
            connection.send(message.put("deferred", request.isDeferred).put("request", request.number))
            connection.timers.set("defer $key", request.repeatMs) {
                request.repeatMs = minOf(2 * request.repeatMs, REPEAT_MAX_MS)
                resend(key)
                flush()
            }
        }
    }
}
