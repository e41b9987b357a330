package engage

import org.json.JSONObject

/** One user's acks and dismisses that have no response yet (C2, C3). */
internal class Outbox(private val store: Store, user: String, private val report: Report) {
    private val storeKey = "engage:outbox:$user"

    /** The messages in their wire format, by type and key. */
    private val byName = store.readList(storeKey, report).associateByTo(LinkedHashMap()) { "${it["type"]} ${it.key}" }
    private var lastRef = byName.values.maxOfOrNull { it.getInt("ref") } ?: 0

    val entries: Collection<JSONObject> get() = byName.values

    /** Events and requests take their `ref` from here too. */
    fun nextRef(): Int = ++lastRef

    fun ackOf(key: String): JSONObject? = byName["ack $key"]

    /** Returns the new entry, or null if it was rejected. Call `save` afterwards. */
    fun add(offer: JSONObject, type: String, step: Int, data: Any?, revision: Any?): JSONObject? {
        val name = "$type ${offer.key}"
        val earlier = byName[name]
        val bytes = jsonBytes(data)
        when { // C4, C5
            step !in 0..offer.getInt("steps") -> report("step_out_of_range", "step $step")
            bytes > DATA_MAX_BYTES -> report("too_large", "the data has $bytes bytes")
            earlier == null && byName.size >= KEYS_MAX -> report("outbox_full", "$KEYS_MAX acks are unconfirmed")
            earlier == null || step >= earlier.step -> { // C17
                val entry = offer.pick("id", "window").put("type", type).put("step", step).put("ref", nextRef())
                byName[name] = entry.putOpt("data", data ?: earlier?.data).putOpt("revision", revision)
                return entry
            }
        }
        return null
    }

    fun remove(entry: JSONObject) {
        byName.values.remove(entry)
        save()
    }

    fun save(): Boolean = store.writeList(storeKey, entries, report)

    fun finishes(offer: JSONObject): Boolean { // C10
        val lastStep = if (offer["settle_on"] == "shown") 0 else offer.getInt("steps")
        return "dismiss ${offer.key}" in byName || (ackOf(offer.key)?.step ?: -1) >= lastStep
    }
}
