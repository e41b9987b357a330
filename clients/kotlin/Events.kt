package engage

import org.json.JSONObject
import java.util.UUID
import kotlin.math.abs

/** The server deduplicates for 24 hours, so an older event could count twice. */
private const val AGE_MAX_MS = 23 * 3_600_000L

/** The limit on events per second, and on those that await a response (C21, C41). */
private const val BATCH_MAX = 32
private const val NAME_MAX_BYTES = 128

/** One user's tracked events that have no response yet (C40). */
internal class Events(
    private val store: Store,
    user: String,
    private val connection: Connection,
    private val nextRef: () -> Int,
    private val report: Report,
) {
    private val storeKey = "engage:events:$user"
    private val byRef = store.readList(storeKey, report).associateByTo(LinkedHashMap()) { nextRef() }
    private val sentRefs = HashSet<Int>()
    private var sentThisSecond = 0

    val awaitsResponse: Boolean get() = byRef.isNotEmpty()

    fun add(event: String, properties: JSONObject?, atMs: Long) {
        if (event.toByteArray().size !in 1..NAME_MAX_BYTES || event.any(Char::isISOControl)) {
            return report("invalid_event", "track: the name must be 1 to 128 bytes without control characters")
        }
        if (jsonBytes(properties) > DATA_MAX_BYTES) return report("too_large", "track: properties exceed 4 KiB")
        expire()
        if (byRef.size >= KEYS_MAX) return report("outbox_full", "track: $KEYS_MAX events are unconfirmed")
        val entry = jsonOf("event" to event, "properties" to properties, "id" to UUID.randomUUID().toString())
        byRef[nextRef()] = entry.put("at", atMs)
        save()
        flush()
    }

    /** Returns the messages for the oldest events. */
    fun batch(): List<JSONObject> {
        expire()
        return byRef.entries.take(BATCH_MAX).map { (ref, entry) ->
            val ageMs = ageMs(entry).takeIf { it >= 1000 }
            entry.pick("event", "properties", "id").put("type", "track").put("ref", ref).putOpt("age_ms", ageMs)
        }
    }

    fun resendAll(): Unit = sentRefs.clear()

    fun flush() {
        val timers = connection.timers
        if (!connection.isWelcomed || byRef.isEmpty() || "retry events" in timers) return
        if ("pace events" !in timers) {
            sentThisSecond = 0
            timers.set("pace events", 1000, ::flush)
        }
        for (message in batch()) {
            if (sentThisSecond == BATCH_MAX || !sentRefs.add(message.getInt("ref"))) continue
            sentThisSecond++
            connection.send(message)
        }
    }

    /** Returns whether the response is for an event. */
    fun respond(response: JSONObject): Boolean {
        val ref = response.optInt("ref")
        sentRefs.remove(ref)
        if (ref !in byRef) return false
        if (response.optBoolean("retry")) {
            connection.timers.set("retry events", retryDelayMs(), ::flush)
            return true
        }
        byRef.remove(ref)
        save()
        if (response["type"] == "error") report(response.getString("code"), "track: ${response["message"]}")
        return true
    }

    private fun ageMs(entry: JSONObject): Long = System.currentTimeMillis() - entry.optLong("at")

    private fun expire() {
        if (!byRef.values.removeAll { abs(ageMs(it)) >= AGE_MAX_MS }) return
        save()
        report("expired", "track: events were unconfirmed for 23 hours")
    }

    private fun save(): Boolean = store.writeList(storeKey, byRef.values, report)
}
