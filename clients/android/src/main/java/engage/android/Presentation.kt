package engage.android

import engage.Delivery
import engage.State
import engage.Timers
import engage.data
import engage.jsonOf
import engage.pick
import engage.step
import org.json.JSONArray
import org.json.JSONObject

/** The time on screen after which a view counts as seen. */
private const val SEEN_MS = 1_000L

/** The messages that follow the user's action on a view. */
private val ACTIONS = setOf("complete", "dismiss", "open_url", "request")

/** One opening of a view. It sends the offer to the renderer, and applies the user's actions to the delivery. */
internal class Presentation(val entry: Entry, private val views: UserViews) : OpenView {
    val delivery: Delivery = entry.delivery
    private val session = views.session
    private val drafts = views.drafts
    private val clock = views.worker.clock
    private var slot: String? = null

    /** Whether the current WebView has drawn the view. Each Activity gets a new WebView. */
    private var isDrawn = false
    private var lock: InputLock? = null

    override val user: String = views.user
    override val closesKeyboard: Boolean = delivery.isRequested
    override val isUrgent: Boolean = delivery.isUrgent
    override val linkSchemes: JSONArray = session.linkSchemes

    @Volatile override var isLocked: Boolean = false
        private set

    /** When the user last changed the survey's input. Null before that, and once they have finished it. */
    @Volatile var typedAtMs: Long? = null
        private set
    override val isBeingAnswered: Boolean get() = typedAtMs != null

    /** Messages can still arrive after the queue has removed the view. */
    private val isCurrent: Boolean get() = views.queue.current === this

    fun send(message: JSONObject): Unit = views.display.send(this, message.toString())

    fun reportSaved(): Unit = signal("saved")

    /** Prolongs the lock. Text starts it again, because that user has not noticed the urgent view. */
    fun applyInput(input: Input) {
        lock?.prolong(input, clock.awakeMs())
        if (input != Input.TEXT || !isUrgent || !isDrawn) return
        lock = InputLock(clock.awakeMs())
        if (isLocked) return
        isLocked = true
        signal("lock")
        views.update()
    }

    /** Acks or unlocks the view if that is due, and sets the timers. An app may have paused those of the WebView. */
    fun advance(scene: Scene, timers: Timers) {
        countScreenTime(scene, timers)
        val lockedMs = (lock ?: return).endsAtMs - clock.awakeMs()
        if (lockedMs > 0) return timers.set("unlock", lockedMs, views::update)
        lock = null
        signal("unlock")
        isLocked = false
    }

    override fun detach(): Unit = submit {
        isDrawn = false
        lock = null
    }

    override fun receive(message: JSONObject): Unit = submit { apply(message) }

    override fun dismiss(): Unit = submit {
        val offer = delivery.offer
        val step = minOf(offer.step, offer.getInt("steps")) - 1
        if (!entry.isDone) apply(offer.pick("revision").put("type", "dismiss").put("step", step))
        entry.close()
    }

    override fun fail(code: String, cause: String): Unit = submit {
        if (!entry.isDone) views.worker.report(code, "cannot show ${delivery.offer["id"]}: $cause")
        entry.fail()
    }

    private fun countScreenTime(scene: Scene, timers: Timers) {
        val isBehindKeyboard = scene.isKeyboardOpen && isAtBottom(slot) && !isUrgent
        val isVisible = entry.state == ViewState.ON_SCREEN && isDrawn && scene.isResumed && !isBehindKeyboard
        val time = entry.screenTime
        time.count(isVisible, clock.awakeMs())
        if (!isVisible || !delivery.settlesWhenSeen) return
        if (time.continuousMs >= SEEN_MS) markSeen(delivery.offer.opt("revision"))
        if (!entry.isSettled) {
            timers.set("seen", SEEN_MS - time.continuousMs, views::update)
        } else if (!entry.isRead) {
            timers.set("read", READ_MS - time.continuousMs, views::update)
        }
    }

    private fun signal(type: String): Unit = send(delivery.offer.pick("id", "window").put("type", type))

    private fun submit(action: () -> Unit) {
        views.worker.submit {
            if (session.state != State.CLOSED) action()
            views.update()
        }
    }

    private fun apply(message: JSONObject) {
        if (message["type"] in ACTIONS) {
            session.usage.markUsed()
            markSeen(message.opt("revision"))
        }
        when (message["type"]) {
            "ready" -> if (entry.isDone) entry.close() else sendOffer()
            "size" -> slot = message.getString("slot")
            "shown" -> if (isCurrent) markShown(message)
            "input" -> applyInput(inputOf(message))
            "step" -> record("ack", message)
            "draft" -> saveDraft(message.getJSONObject("draft"))
            "complete", "dismiss" -> finish(message)
            "request" -> views.requestFromView(message.getString("campaign"))
            "closed" -> entry.close()
        }
    }

    private fun inputOf(message: JSONObject): Input = when {
        message.optBoolean("text") -> Input.TEXT
        message.opt("kind") == "key" -> Input.KEY
        else -> Input.TAP
    }

    private fun sendOffer() {
        val offer = JSONObject(delivery.offer.toString()).put("type", "offer").put("reports_saved", true)
        offer.remove("ends_in_ms")
        isLocked = isUrgent
        if (isLocked) offer.put("locked", true)
        send(offer.putOpt("draft", drafts.read(delivery.key)))
    }

    private fun markShown(message: JSONObject) {
        isDrawn = true
        if (isUrgent) lock = InputLock(clock.awakeMs())
        if (entry.state != ViewState.LOADING) return
        entry.show()
        if (message.has("step") && !delivery.settlesWhenSeen && delivery in session.deliveries) record("ack", message)
    }

    private fun markSeen(revision: Any?) { // S2
        if (!delivery.settlesWhenSeen || entry.isSettled) return
        entry.isSettled = true
        if (delivery in session.deliveries) record("ack", jsonOf("step" to 0, "revision" to revision))
        if (delivery.isNotice && !delivery.isRequestToast) session.seen(delivery.offer)
    }

    private fun saveDraft(draft: JSONObject) {
        val input = draft.getJSONObject("input")
        val hasInput = !input.keys().asSequence().all(input::isNull)
        // The renderer also repeats a draft that it has restored.
        val isChanged = input.toString() != drafts.read(delivery.key)?.opt("input")?.toString()
        if (hasInput && isChanged) {
            session.usage.markUsed()
            if (!entry.isDone) typedAtMs = clock.awakeMs()
        }
        if (hasInput) delivery.isStarted = true
        // A message that crosses a withdrawal must not store the draft again.
        if (delivery in session.deliveries) drafts.write(user, delivery.key, draft)
    }

    private fun finish(message: JSONObject) {
        typedAtMs = null
        if (isCurrent) entry.finish() else entry.close()
        // A dismissed survey keeps its draft until it settles, because it may only be snoozed.
        if (message["type"] == "dismiss") {
            record("dismiss", message)
        } else if (record("ack", message)) {
            drafts.remove(delivery.key)
            reportSaved()
        }
    }

    private fun record(type: String, message: JSONObject): Boolean = !delivery.isNotice &&
        session.record(delivery.offer, type, message.step, message.data, message.opt("revision"))
}
