package engage.android

import engage.jsonOf
import org.json.JSONObject

private const val TYPED_TEXT = "Half a sentence"
private val SLOTS = mapOf("banner" to "top", "toast" to "bottom", "modal" to "center", "survey" to "corner")

/** Replaces the WebView. It draws each view immediately, and exchanges the bridge's messages with the library. */
internal class ScriptedRenderer : Display {
    private var view: OpenView? = null
    private var isFinished = false
    var offer: JSONObject? = null
        private set

    /** The latest `progress` message for the open view. */
    var progress: JSONObject? = null
        private set
    var isLocked = false
        private set
    private var text = ""
    val hasInput: Boolean get() = text.isNotEmpty()

    private val kind: String get() = checkNotNull(offer) {
        "no view is open"
    }.getJSONObject("payload").getString("kind")

    override fun show(next: OpenView?) {
        view?.detach()
        view = next
        offer = null
        progress = null
        isFinished = false
        isLocked = false
        text = ""
        next?.receive(jsonOf("type" to "ready"))
    }

    override fun send(target: OpenView, message: String) {
        if (target !== view) return
        val parsed = JSONObject(message)
        when (parsed["type"]) {
            "offer" -> draw(parsed)
            "progress" -> progress = parsed
            "lock" -> isLocked = true
            "unlock" -> isLocked = false
        }
    }

    fun act(action: String) {
        if (action == "tap" || action == "key") {
            if (isLocked) post("input", "kind" to action)
            return
        }
        if (action == "text") {
            if (offer?.optBoolean("urgent") == true) post("input", "kind" to "key", "text" to true)
            return
        }
        check(!isLocked) { "the view is locked" }
        when (action) {
            "type" -> {
                text += TYPED_TEXT
                post("draft", "draft" to jsonOf("input" to jsonOf("reason" to text)))
            }
            "answer" -> {
                isFinished = true
                post("complete", "step" to offer?.get("steps"))
                if (kind != "survey") post("closed")
            }
            "close" -> {
                if (!isFinished) post("dismiss", "step" to 0)
                post("closed")
            }
            else -> error("unknown action $action")
        }
    }

    private fun draw(next: JSONObject) {
        offer = next
        isLocked = next.optBoolean("locked")
        val draft = next.optJSONObject("draft")
        text = draft?.getJSONObject("input")?.optString("reason").orEmpty()
        post("size", "slot" to SLOTS.getValue(kind))
        post("shown", "step" to 0)
        if (draft != null) post("draft", "draft" to draft)
    }

    fun post(type: String, vararg fields: Pair<String, Any?>) =
        checkNotNull(view) { "no view is open" }.receive(jsonOf("type" to type, *fields))
}
