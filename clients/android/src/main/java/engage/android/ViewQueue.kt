package engage.android

import engage.Delivery
import engage.KEYS_MAX
import engage.RequestResult
import engage.Session
import engage.State
import engage.Timers
import engage.Worker
import engage.data
import engage.jsonOf
import engage.messageClock
import engage.pick
import engage.step
import org.json.JSONArray
import org.json.JSONObject
import java.util.WeakHashMap

private const val NOTICE_WAIT_MS = 60_000
private const val REQUEST_TOAST_MS = 10_000

/** The longest wait before a message's end is compared with the clock again, because timers stop during sleep. */
private const val END_CHECK_MAX_MS = 30_000L

/** Chooses the one delivery or notice that is on screen, and applies the user's actions to it. */
internal class ViewQueue(
    private val user: String,
    private val tokenProvider: Engage.TokenProvider,
    private val drafts: Drafts,
    private val worker: Worker,
    private val host: ViewHost,
    createSession: (Session.Listener) -> Session,
) : Session.Listener {
    private class Status {
        val delay = Delay()
        var wasShown = false
        var isClosed = false

        /** Its WebView failed. It is tried again on the next screen, when the app returns, or after a request. */
        var hasFailed = false
    }

    override val isExtended: Boolean = true
    val session: Session = createSession(this)
    private val timers = Timers(worker)
    private val statuses = WeakHashMap<Delivery, Status>()

    /** Notices, and the deliveries that are open or displaced. These outlast their settlement. */
    private val kept = LinkedHashSet<Delivery>()
    private var scene = Scene()
    private var filter: Engage.ViewFilter? = null
    private var current: View? = null
        set(view) {
            field = view
            host.show(view)
        }

    private val Delivery.status: Status get() = statuses.getOrPut(this, ::Status)
    private val Delivery.isHeld: Boolean get() = session.deliveries[key] === this
    private val Delivery.isRequestToast: Boolean get() = offer.has("request_result")

    fun look(next: Scene, nextFilter: Engage.ViewFilter?) {
        if (next.screen != scene.screen || next.isInForeground != scene.isInForeground) retryFailed()
        scene = next
        filter = nextFilter
        update()
    }

    fun request(campaign: String, onResult: (RequestResult) -> Unit) {
        retryFailed()
        session.requests.add(campaign, onResult)
    }

    override fun token(): String? = tokenProvider.getToken(user)?.trim()

    override fun stateChanged(state: State) {
        if (state == State.CLOSED) {
            removeViews()
        } else if (state == State.OFFLINE) {
            update()
        }
    }

    override fun userLeft() {
        removeViews()
        drafts.keepOnly(null)
    }

    override fun changed(delivery: Delivery, message: JSONObject) {
        // An edit may have fixed a payload that the renderer rejected.
        if (message["type"] == "update" && !delivery.status.wasShown) delivery.status.isClosed = false
        current?.takeIf { it.delivery === delivery }?.send(message)
    }

    override fun hide(key: String) {
        kept.removeAll { it.key == key }
    }

    override fun settled(key: String, isConfirmed: Boolean) {
        drafts.remove(key)
        if (isConfirmed) current?.takeIf { it.delivery.key == key }?.reportSaved()
    }

    override fun notice(notice: JSONObject) {
        if (session.state == State.CLOSED) return
        if (kept.size >= KEYS_MAX) return worker.report("notices_full", "$KEYS_MAX notices are waiting")
        val delivery = Delivery(notice.put("window", "").put("step", 1).put("steps", 1).put("settle_on", "shown"))
        if (delivery.isRequestToast) delivery.markRequested()
        // A notice has no acks, so a survey's answers would be lost.
        if (delivery.kind != "survey") kept.add(delivery)
    }

    override fun update() {
        if (session.state == State.CLOSED) return
        drafts.expire()
        val now = messageClock()
        kept.removeAll { isStale(it, now) }
        if (current?.mayStay() == false) current = null
        timers.cancelAll()
        openNext(findReady(now))
        val endsAt = current?.delivery?.endsAt?.takeIf { it in now + 1 until Long.MAX_VALUE } ?: return
        timers.set("end", minOf(endsAt - now, END_CHECK_MAX_MS), ::update)
    }

    /** Returns the deliveries that wait only for their turn, and defers the others. */
    private fun findReady(now: Long): List<Delivery> {
        val waiting = (kept + session.deliveries.unfinished()).filter { it !== current?.delivery }
        val nowMs = System.nanoTime() / 1_000_000
        val delaysMs = waiting.associateWith {
            it.status.delay.count(it.delayMs, it.belongsIn(scene), scene.isResumed, nowMs)
        }
        val candidates = waiting.filter { it.belongsIn(scene) && !it.status.isClosed && !it.status.hasFailed }
        val nextDelayMs = candidates.map(delaysMs::getValue).filter { it > 0 }.minOrNull()
        if (nextDelayMs != null && scene.isResumed) timers.set("delay", nextDelayMs, ::update)
        val ready = candidates.filter { delaysMs[it] == 0L && !hasEnded(it, now) && isAllowed(it) }
        (waiting - ready.toSet()).forEach(session.deliveries::defer)
        return ready
    }

    private fun openNext(ready: List<Delivery>) {
        val (fitting, blocked) = ready.sortedWith(VIEW_ORDER).partition {
            canOpen(it) && current?.yieldsTo(it) != false
        }
        // A new view that cannot open yet must not hold the global cap.
        blocked.filter { it.offer.optBoolean("capped") && !it.isRequested && !it.status.wasShown }
            .forEach(session.deliveries::defer)
        val next = fitting.find(session.deliveries::resume) ?: return
        kept.add(next)
        current = View(next)
    }

    private fun isStale(delivery: Delivery, now: Long): Boolean = when {
        delivery.status.isClosed || hasEnded(delivery, now) -> true
        !delivery.belongsIn(scene) && (delivery.status.wasShown || !delivery.isNotice) -> true
        !delivery.isNotice || delivery === current?.delivery -> false
        else -> now > delivery.arrivedAt + delivery.delayMs + NOTICE_WAIT_MS
    }

    /** While the server can still withdraw a message, the server decides, because the end may have been postponed. */
    private fun hasEnded(delivery: Delivery, now: Long): Boolean =
        delivery.endsAt <= now && (!delivery.isHeld || session.state != State.OPEN)

    private fun isAllowed(delivery: Delivery): Boolean = delivery.isRequested ||
        runCatching { filter?.allows(delivery.offer.getString("id"), delivery.payload) != false }
            .onFailure { worker.report("internal", "the view filter failed: $it") }.getOrDefault(false)

    private fun canOpen(delivery: Delivery): Boolean {
        // Without a connection, another device may already have shown a delivery.
        val isCurrent = session.state == State.OPEN || delivery.isRequestToast
        return isCurrent && scene.isFocused && (!scene.isKeyboardOpen || delivery.isRequested)
    }

    private fun retryFailed() {
        for (status in statuses.values) status.hasFailed = false
    }

    private fun removeViews() {
        timers.cancelAll()
        kept.clear()
        current = null
    }

    private fun showRequestResult(result: RequestResult) {
        if (result == RequestResult.OFFERED) return
        val toast = jsonOf("id" to "request", "payload" to jsonOf("kind" to "toast"), "ends_in_ms" to REQUEST_TOAST_MS)
        notice(toast.put("request_result", if (result == RequestResult.COMPLETED) "completed" else "unavailable"))
        update()
    }

    private inner class View(val delivery: Delivery) : OpenView {
        override val user: String = this@ViewQueue.user
        override val closesKeyboard: Boolean = delivery.isRequested
        override val linkSchemes: JSONArray = session.linkSchemes
        private var isShown = false

        /** Whether the user has completed or dismissed the view. A thank-you message may still be on screen. */
        private var isFinished = false

        /** A thank-you message outlives its delivery. A view that is still loading gives way to the app. */
        fun mayStay(): Boolean = delivery.belongsIn(scene) &&
            (isFinished || (delivery in kept && (isShown || (canOpen(delivery) && isAllowed(delivery)))))

        fun yieldsTo(other: Delivery): Boolean = if (isFinished) other.isRequested else other.displaces(delivery)

        fun send(message: JSONObject): Unit = host.send(this, message.toString())

        fun reportSaved(): Unit = send(delivery.offer.pick("id", "window").put("type", "saved"))

        override fun receive(message: JSONObject) {
            worker.submit {
                if (session.state != State.CLOSED) apply(message)
                update()
            }
        }

        override fun fail(code: String, cause: String) {
            worker.submit {
                if (!isFinished) worker.report(code, "cannot show ${delivery.offer["id"]}: $cause")
                delivery.status.hasFailed = true
                if (current === this) current = null
                update()
            }
        }

        private fun apply(message: JSONObject) {
            when (message["type"]) {
                "ready" -> if (isFinished) close() else sendOffer()
                "shown" -> if (current === this && !isShown) markShown(message)
                "step" -> record("ack", message)
                "draft" -> saveDraft(message.getJSONObject("draft"))
                "complete", "dismiss" -> finish(message)
                "request" -> request(message.getString("campaign"), ::showRequestResult)
                "closed" -> close()
            }
        }

        private fun sendOffer() {
            val offer = JSONObject(delivery.offer.toString()).put("type", "offer").put("reports_saved", true)
            offer.remove("ends_in_ms")
            send(offer.putOpt("draft", drafts.read(delivery.key)))
        }

        private fun markShown(message: JSONObject) {
            if (message.has("step") && delivery.isHeld) record("ack", message)
            if (delivery.isNotice && !delivery.isRequestToast && !delivery.status.wasShown) session.seen(delivery.offer)
            isShown = true
            delivery.status.wasShown = true
        }

        private fun saveDraft(draft: JSONObject) {
            // A message that crosses a withdrawal must not store the draft again.
            if (delivery.isHeld) drafts.write(user, delivery.key, draft)
            val input = draft.getJSONObject("input")
            if (!input.keys().asSequence().all(input::isNull)) delivery.isStarted = true
        }

        private fun finish(message: JSONObject) {
            isFinished = true
            delivery.status.isClosed = true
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

        private fun close() {
            delivery.status.isClosed = true
            if (current === this) current = null
        }
    }
}
