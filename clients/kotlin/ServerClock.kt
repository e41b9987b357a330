package engage

import org.json.JSONObject

/** A message that seems younger counts as just sent, because the estimate is not exact. */
private const val AGE_MIN_MS = 3_000

/** Dates the server's messages on the client's clock, because a message can lie in the socket during a sleep. */
internal class ServerClock(private val clock: Clock) {
    private var syncedAt = 0L
    private var serverTimeMs = 0L

    /** Takes a welcome or a pong that has just been sent. No later message is dated before it. */
    fun sync(message: JSONObject) {
        syncedAt = clock.now()
        serverTimeMs = message.optLong("server_time")
    }

    fun sentAt(message: JSONObject): Long {
        val now = clock.now()
        if (!message.has("at")) return now
        val estimate = syncedAt + maxOf(message.optLong("at") - serverTimeMs, 0)
        return if (now - estimate > AGE_MIN_MS) estimate else now
    }
}
