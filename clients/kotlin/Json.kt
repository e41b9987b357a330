// Helpers for the protocol's messages.
package engage

import org.json.JSONArray
import org.json.JSONException
import org.json.JSONObject

/** The limit on each of the client's lists. */
internal const val KEYS_MAX = 256
internal const val DATA_MAX_BYTES = 4096

/** The part of a 64 KiB frame that stored messages may fill. The rest is for the token and `open`. */
private const val MESSAGES_MAX_BYTES = 40_000
private val ESCAPE = Regex("""\\.""")

internal val JSONObject.key: String get() = "${getString("window")} ${getString("id")}"
internal val JSONObject.step: Int get() = optInt("step")
internal val JSONObject.data: Any? get() = if (isNull("data")) null else get("data")

/** Omits the fields that are null. */
internal fun jsonOf(vararg fields: Pair<String, Any?>): JSONObject =
    JSONObject().apply { for ((name, value) in fields) putOpt(name, value) }

internal fun JSONObject.pick(vararg names: String): JSONObject =
    JSONObject().also { for (name in names) it.putOpt(name, opt(name)) }

internal inline fun <reified T> JSONArray?.itemsOf(): List<T> =
    List(this?.length() ?: 0) { this?.opt(it) }.filterIsInstance<T>()

internal fun parseMessages(text: String): List<JSONObject> =
    if (text.startsWith("[")) JSONArray(text).itemsOf() else listOf(JSONObject(text))

/** Android escapes each slash, which could push an answer over the limit that the renderer has checked. */
internal fun encodeJson(value: Any?): String = JSONArray().put(value).toString().removeSurrounding("[", "]")
    .replace(ESCAPE) { if (it.value == "\\/") "/" else it.value }

internal fun jsonBytes(value: Any?): Int = encodeJson(value).toByteArray().size

/** Returns the first messages, as many as fit in one frame. */
internal fun Collection<JSONObject>.fitting(): List<JSONObject> {
    var bytes = 0
    return take(KEYS_MAX).takeWhile {
        bytes += jsonBytes(it)
        bytes < MESSAGES_MAX_BYTES
    }
}

/** Records in an offer that `step` is finished. Progress never decreases (C14). */
internal fun JSONObject.advance(step: Int, data: Any?) {
    if (step >= this.step - 1) put("step", step + 1).putOpt("data", data)
}

/** A damaged list counts as empty. A store that cannot be read throws, so that nothing overwrites its list. */
internal fun Store.readList(key: String, report: Report): List<JSONObject> = try {
    JSONArray(get(key) ?: "[]").itemsOf()
} catch (_: JSONException) {
    // The exception's message would quote the user's answers.
    report("storage", "$key is not a JSON list, and was discarded")
    emptyList()
}

/** Returns whether the list was stored. */
internal fun Store.writeList(key: String, list: Collection<JSONObject>, report: Report): Boolean =
    runCatching { put(key, JSONArray(list).toString()) }.onFailure { report("storage", it.toString()) }.isSuccess
