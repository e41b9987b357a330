// Decides where a view belongs, and how long it waits. The rules are those of React Native.
package engage.android

import engage.Delivery
import engage.itemsOf
import org.json.JSONObject
import java.net.URLDecoder

private const val DELAY_MAX_SECONDS = 3600.0
private val KINDS = setOf("banner", "toast", "modal", "survey")
private val EDGE_SLOTS = setOf("top", "bottom", "corner")

/** Percent-escapes, except those of the characters that delimit a URL's parts. */
private val ESCAPES = Regex("(%(?!2[346bcf]|3[abdf]|40)[0-9a-f]{2})+", RegexOption.IGNORE_CASE)

/** The state of the app's interface. */
internal data class Scene(
    val screen: String = "",
    val isInForeground: Boolean = false,
    /** Whether the latest Activity is one that shows no views. */
    val isExcluded: Boolean = false,
    val isResumed: Boolean = false,
    val isFocused: Boolean = false,
    val isKeyboardOpen: Boolean = false,
    /** False until the queue calls [Display.watchKeyboard]. */
    val isKeyboardKnown: Boolean = true,
)

internal val Delivery.payload: JSONObject get() = offer.optJSONObject("payload") ?: JSONObject()
internal val Delivery.id: String get() = offer.getString("id")
internal val Delivery.kind: String get() = payload.optString("kind")
internal val Delivery.isNotice: Boolean get() = offer["window"] == ""
internal val Delivery.isUrgent: Boolean get() = offer.optBoolean("urgent")
internal val Delivery.isTest: Boolean get() = offer.optBoolean("test")

/** Whether the ack of step 0 uses up the delivery. The renderer asks for no such ack for a survey. */
internal val Delivery.settlesWhenSeen: Boolean get() = offer.opt("settle_on") == "shown" && kind != "survey"

/** Whether this is the library's own toast about a request that opened nothing. */
internal val Delivery.isRequestToast: Boolean get() = offer.has("request_result")

/** Whether the view covers the screen, and takes the focus. */
internal val Delivery.isInCenter: Boolean
    get() = payload.opt("slot") == "center" || (kind == "modal" && payload.opt("slot") !in EDGE_SLOTS)

/** A view that the user has started never waits. */
internal val Delivery.delayMs: Long
    get() {
        val seconds = (payload.opt("delay") as? Number)?.takeUnless { isRequested || isTest || hasProgress } ?: 0
        return (seconds.toDouble().coerceIn(0.0, DELAY_MAX_SECONDS) * 1000).toLong()
    }

/** The end of the delivery's campaign. */
internal val Delivery.endsAt: Long get() = timeAfter("ends_in_ms")

internal fun Delivery.belongsIn(scene: Scene): Boolean {
    if (kind !in KINDS || scene.isExcluded) return false
    val isIncluded = matchesScreen(payload.opt("where") as? String ?: "*", scene.screen)
    val isExcepted = payload.optJSONArray("except").itemsOf<String>().any { matchesScreen(it, scene.screen) }
    return isRequested || (isIncluded && !isExcepted)
}

internal fun isAtBottom(slot: String?): Boolean = slot == "bottom" || slot == "corner"

/** A screen's name counts as a path, and its trailing slash is optional. */
internal fun matchesScreen(pattern: String, screen: String): Boolean {
    val path = decode("/" + screen.removePrefix("/")).trimEnd('/')
    val parts = decode(pattern).split('*')
    return matchesParts(parts, path) || matchesParts(parts, "$path/")
}

private fun decode(text: String): String = text.replace(ESCAPES) { URLDecoder.decode(it.value, "UTF-8") }

/** Matches the parts between wildcards. A regular expression could backtrack for minutes. */
private fun matchesParts(parts: List<String>, text: String): Boolean {
    if (parts.size == 1) return text == parts.first()
    var end = parts.first().length
    for (part in parts.subList(1, parts.lastIndex)) {
        val start = text.indexOf(part, end)
        if (start < 0) return false
        end = start + part.length
    }
    return text.startsWith(parts.first()) && text.drop(end).endsWith(parts.last())
}

/** Counts a payload's `delay`. It pauses with the Activity, and restarts on a screen that does not match. */
internal class Delay {
    private var elapsedMs = 0L
    private var countedAtMs: Long? = null
    private var isOver = false

    /** Returns the time that is left. Call it whenever an argument changes. */
    fun count(delayMs: Long, isMatching: Boolean, isResumed: Boolean, nowMs: Long): Long {
        elapsedMs = if (isMatching) elapsedMs + nowMs - (countedAtMs ?: nowMs) else 0
        countedAtMs = nowMs.takeIf { isMatching && isResumed }
        if (isMatching && elapsedMs >= delayMs) isOver = true
        return if (isOver) 0 else delayMs - elapsedMs
    }
}
