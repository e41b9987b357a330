package engage.android

import engage.Report
import engage.Store
import engage.jsonOf
import engage.readList
import engage.writeList
import org.json.JSONObject
import kotlin.math.abs

private const val STORE_KEY = "engage:drafts"
private const val KEEP_MS = 24 * 3_600_000L
private const val DRAFTS_MAX = 20

/** The unsent input of surveys. Every call also removes the drafts that have expired. */
internal class Drafts(private val store: Store, private val report: Report) {
    private var entries = store.readList(STORE_KEY, report)

    fun read(key: String): JSONObject? {
        expire()
        return entries.find { it.opt("key") == key }?.optJSONObject("draft")
    }

    fun write(user: String, key: String, draft: JSONObject) {
        // Only a change restarts the draft's lifetime.
        if (draft.toString() == read(key)?.toString()) return
        val entry = jsonOf("user" to user, "key" to key, "savedAt" to System.currentTimeMillis(), "draft" to draft)
        replace(entries.filter { it.opt("key") != key } + entry)
    }

    fun remove(key: String): Unit = replace(entries.filter { it.opt("key") != key })

    /** Call it before a user's first `read`, because users share the keys of campaigns. */
    fun keepOnly(user: String?): Unit = replace(entries.filter { it.opt("user") == user })

    fun expire(): Unit = replace(entries)

    private fun replace(next: List<JSONObject>) {
        val now = System.currentTimeMillis()
        val kept = next.filter { abs(now - it.optLong("savedAt")) < KEEP_MS }.takeLast(DRAFTS_MAX)
        if (kept == entries) return
        entries = kept
        store.writeList(STORE_KEY, kept, report)
    }
}
