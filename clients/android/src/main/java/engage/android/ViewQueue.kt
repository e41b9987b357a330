package engage.android

import engage.Delivery
import engage.END_CHECK_MAX_MS
import engage.KEYS_MAX
import engage.NOTICE_WAIT_MS
import engage.Session
import engage.State
import engage.Timers
import engage.Worker

/** A user who has typed nothing in a survey for this long has paused. */
private const val TYPING_PAUSE_MS = 2_000L

/** An urgent view waits for such a pause for this long at most. */
private const val PAUSE_WAIT_MAX_MS = 5_000L

private val OFFER_ORDER: Comparator<Entry> = compareBy({ it.delivery.isNotice }, { it.delivery.arrivedAtNs })

/** Chooses the one delivery or notice that is on screen. Entry.kt has the states of a view. */
internal class ViewQueue(
    private val session: Session,
    private val worker: Worker,
    private val display: Display,
    private val attempts: Attempts,
    private val present: (Entry) -> Presentation,
) {
    private val timers = Timers(worker)
    private val entries = HashMap<Delivery, Entry>()

    /** Notices, and the deliveries that are open or displaced. These outlast their settlement. */
    private val kept = LinkedHashSet<Entry>()
    private var scene = Scene()
    private var filter: Engage.ViewFilter? = null
    private var watchesKeyboard = false
    var current: Presentation? = null
        private set
    val isInForeground: Boolean get() = scene.isInForeground

    fun entryOf(delivery: Delivery): Entry = entries.getOrPut(delivery) { Entry(delivery) }

    fun look(next: Scene, nextFilter: Engage.ViewFilter?) {
        if (next.screen != scene.screen || next.isInForeground != scene.isInForeground) retryFailed()
        scene = next
        filter = nextFilter
        update()
    }

    fun addNotice(notice: Delivery) {
        if (kept.size >= KEYS_MAX) return worker.report("notices_full", "$KEYS_MAX notices are waiting")
        kept.add(entryOf(notice))
    }

    fun remove(key: String) {
        kept.removeAll { it.delivery.key == key }
    }

    fun removeRequestToast() {
        kept.removeAll { it.delivery.isRequestToast }
    }

    fun retryFailed(): Unit = entries.values.forEach(Entry::retryIfFailed)

    fun clear() {
        timers.cancelAll()
        attempts.clear()
        kept.clear()
        replaceCurrent(null)
        watchKeyboard(false)
    }

    /** Applies all rules. Call it after every change. */
    fun update() {
        if (session.state == State.CLOSED) return
        session.confirmation.checkClock()
        val now = worker.clock.now()
        kept.removeAll { isStale(it, now) }
        entries.values.retainAll { it in kept || it.delivery in session.deliveries }
        if (current?.let { mayStay(it.entry) } == false) replaceCurrent(null)
        timers.cancelAll()
        current?.advance(scene, timers)
        current?.entry?.takeIf { it.state == ViewState.ON_SCREEN }?.let { attempts.markAppeared(it.delivery.id) }
        val all = (kept + listOfNotNull(current?.entry) + session.deliveries.unfinished().map(::entryOf))
            .sortedWith(OFFER_ORDER)
        val ready = findReady(all.filter { it !== current?.entry }, now)
        val present = all.filter { it in ready || it === current?.entry }
        takeTurns(all, present)
        watchKeyboard(current != null || ready.isNotEmpty())
        if (scene.isKeyboardKnown) openNext(Ranking(present))
        current?.let { watchEnd(it.delivery, now) }
    }

    private fun watchKeyboard(isNeeded: Boolean) {
        if (isNeeded != watchesKeyboard) display.watchKeyboard(isNeeded)
        watchesKeyboard = isNeeded
    }

    private fun watchEnd(delivery: Delivery, now: Long) {
        val ends = listOf(delivery.endsAt, delivery.ttlEndsAt, delivery.opensUntil)
        val nextEnd = ends.filter { it in now + 1 until Long.MAX_VALUE }.minOrNull() ?: return
        timers.set("end", minOf(nextEnd - now, END_CHECK_MAX_MS), ::update)
    }

    /** Returns the entries that wait only for their turn, and defers the others. */
    private fun findReady(others: List<Entry>, now: Long): List<Entry> {
        val nowMs = worker.clock.awakeMs()
        val delaysMs = others.associateWith {
            it.delay.count(it.delivery.delayMs, it.delivery.belongsIn(scene), scene.isResumed, nowMs)
        }
        val candidates = others.filter { it.state == ViewState.WAITING && it.delivery.belongsIn(scene) }
        val nextDelayMs = candidates.map(delaysMs::getValue).filter { it > 0 }.minOrNull()
        if (nextDelayMs != null && scene.isResumed) timers.set("delay", nextDelayMs, ::update)
        val ready = candidates.filter { delaysMs[it] == 0L && !hasEnded(it, now) && isAllowed(it.delivery) }
        for (entry in others - ready.toSet()) session.deliveries.defer(entry.delivery)
        return ready
    }

    private fun openNext(ranking: Ranking) {
        val open = current?.entry
        val (fitting, blocked) = ranking.inOrder().filter { it !== open }
            .partition { canOpen(it) && (open == null || makesObsolete(it, open) || ranking.displaces(it, open)) }
        // A new view that cannot open yet must not hold the global cap.
        for (entry in blocked) {
            val holdsCap = entry.delivery.offer.optBoolean("capped") && !entry.delivery.isRequested && !entry.wasShown
            if (holdsCap) session.deliveries.defer(entry.delivery)
        }
        // No lower view interrupts the user while an urgent one waits for a pause.
        val next = fitting.asSequence().takeWhile { !awaitsPause(it) }.find { session.deliveries.resume(it.delivery) }
        if (next == null) return
        if (open != null && makesObsolete(next, open)) kept.remove(open)
        kept.add(next)
        replaceCurrent(next)
    }

    /** The toast about a late view must not hold that view back. */
    private fun makesObsolete(entry: Entry, open: Entry): Boolean =
        open.delivery.isRequestToast && attempts.isWaiting(entry.delivery.id)

    /** Returns whether an urgent view outside the center still waits before it hides a survey with typing (S4). */
    private fun awaitsPause(entry: Entry): Boolean {
        if (!entry.delivery.isUrgent || entry.delivery.isInCenter) return false
        val pauseAtMs = (current?.typedAtMs ?: return false) + TYPING_PAUSE_MS
        val nowMs = worker.clock.awakeMs()
        val sinceMs = entry.awaitsPauseSinceMs ?: nowMs
        val leftMs = minOf(pauseAtMs, sinceMs + PAUSE_WAIT_MAX_MS) - nowMs
        if (leftMs <= 0) return false
        entry.awaitsPauseSinceMs = sinceMs
        timers.set("pause", leftMs, ::update)
        return true
    }

    private fun replaceCurrent(next: Entry?) {
        current?.entry?.leaveScreen()
        next?.open()
        current = next?.let(present)
        display.show(current)
    }

    private fun mayStay(entry: Entry): Boolean = entry.delivery.belongsIn(scene) &&
        when (entry.state) {
            // A view that is still loading gives way to the app.
            ViewState.LOADING -> entry in kept && canOpen(entry) && isAllowed(entry.delivery)
            ViewState.ON_SCREEN -> entry in kept && (!entry.delivery.isUrgent || isDue(entry))
            // A thank-you message outlives its delivery.
            ViewState.FINISHED -> true
            ViewState.WAITING, ViewState.FAILED, ViewState.CLOSED -> false
        }

    private fun isStale(entry: Entry, now: Long): Boolean {
        val delivery = entry.delivery
        return when {
            entry.isDone || hasEnded(entry, now) -> true
            !delivery.belongsIn(scene) && (entry.isSettled || !delivery.isNotice) -> true
            !delivery.isNotice || entry === current?.entry -> false
            else -> now > delivery.sentAt + delivery.delayMs + NOTICE_WAIT_MS
        }
    }

    private fun hasEnded(entry: Entry, now: Long): Boolean {
        val delivery = entry.delivery
        if (!entry.wasShown && now >= delivery.opensUntil) return true
        if (!entry.isBegun && now >= delivery.ttlEndsAt) return true
        // While the server can still withdraw a message, the server decides, because an edit may have moved the end.
        val canBeWithdrawn = delivery in session.deliveries && session.state == State.OPEN
        return now >= delivery.endsAt && !canBeWithdrawn
    }

    private fun isAllowed(delivery: Delivery): Boolean = delivery.isRequested ||
        runCatching { filter?.allows(delivery.id, delivery.payload) != false }
            .onFailure { worker.report("internal", "the view filter failed: $it") }.getOrDefault(false)

    private fun canOpen(entry: Entry): Boolean {
        val awaitsKeyboard = scene.isKeyboardOpen && !entry.delivery.isRequested && !entry.delivery.isUrgent
        return isDue(entry) && scene.isFocused && !awaitsKeyboard
    }

    /** Returns whether the client knows enough to show the view, which another device may have finished (S3). */
    private fun isDue(entry: Entry): Boolean = when {
        session.isUpToDate || entry.delivery.isRequestToast || entry.isBegun -> true
        // A view that was on screen may return while the client is merely offline.
        else -> entry.wasShown && !session.confirmation.isPending
    }
}
