package engage

import org.json.JSONObject

private val SETTLED_STATES = setOf("completed", "dismissed", "expired", "withdrawn", "dropped")

/** Keeps a sum with the clock's time from overflowing. */
private const val DURATION_MAX_MS = Long.MAX_VALUE / 4

/** The longest wait before a view's end is compared with the clock again, because timers stop during sleep. */
internal const val END_CHECK_MAX_MS = 30_000L

/** An offer with all later updates and steps. `sentAt` is a time of the client's [Clock]. */
internal class Delivery(val offer: JSONObject, val sentAt: Long) {
    val key: String = offer.key
    val arrivedAtNs: Long = System.nanoTime()

    /** The monotonic time of the user's latest request for the delivery. */
    var requestedAtNs: Long? = null
    var isStarted = false

    /** The server has withdrawn the delivery, but its user may finish it (C45). */
    var isWithdrawn = false

    /** The server has not stored the device's latest answers as they were sent, and no progress has applied since. */
    var isOverruled = false

    /** The server's latest progress, if the device's own answers have taken precedence over it. */
    var ignoredProgress: JSONObject? = null

    val isRequested: Boolean get() = requestedAtNs != null
    val priority: Int get() = offer.optInt("priority")
    val hasProgress: Boolean get() = offer.step > 1 || offer.data != null

    /** Whether the view must leave when the token's tags change, even if it has settled. */
    val followsTags: Boolean get() = offer.optBoolean("follows_tags") && !isRequested && !isStarted && !hasProgress

    /** The end of the `ttl`, which removes a view that the user has not begun, even if it has settled (S5). */
    val ttlEndsAt: Long = timeAfter("ttl_ms")

    /** The time from which the view must not appear for the first time (S5). */
    val opensUntil: Long =
        if (offer.optBoolean("fixed_lifetime")) minOf(ttlEndsAt, timeAfter("expires_in_ms")) else ttlEndsAt

    /** Returns the end of the duration in the offer's `field`, or `Long.MAX_VALUE` if the offer has none. */
    fun timeAfter(field: String): Long =
        if (offer.isNull(field)) Long.MAX_VALUE else sentAt + minOf(offer.getLong(field), DURATION_MAX_MS)

    /** A replacement after a change of tags may have been lost. Without a revision, the server sends the payload. */
    fun openKey(): JSONObject = if (followsTags) offer.pick("id", "window") else offer.pick("id", "window", "revision")

    /** Returns whether an update is news. Other tags can change the payload under the same revision. */
    fun isChangedBy(update: JSONObject): Boolean {
        val revision = update.optLong("revision")
        if (revision != offer.optLong("revision")) return revision > offer.optLong("revision")
        return followsTags && update["payload"].toString() != offer["payload"].toString()
    }

    fun markRequested() {
        requestedAtNs = System.nanoTime()
        offer.put("requested", true)
    }

    /** Returns a copy that gets a view of its own. */
    fun copyForNewView(): Delivery = Delivery(JSONObject(offer.toString()), sentAt).also {
        it.requestedAtNs = requestedAtNs
        it.ignoredProgress = ignoredProgress
    }
}

/** The deliveries that the device holds. The server's `max_in_flight` limits their number. */
internal class Deliveries(
    private val outbox: Outbox,
    private val deferrals: Deferrals,
    private val listener: Session.Listener,
) {
    private val held = LinkedHashMap<String, Delivery>()
    private val settled = LinkedHashSet<String>()

    /** The claims of the latest connection that has caught up. */
    private var claims: Map<String, Any?>? = null

    /** The keys in [settled] whose views are valid only for [claims]. */
    private val boundToClaims = HashSet<String>()

    operator fun get(key: String): Delivery? = held[key]

    operator fun contains(delivery: Delivery): Boolean = held[delivery.key] === delivery

    fun unfinished(): List<Delivery> = held.values.filterNot { outbox.finishes(it.offer) }

    /** Returns a hello's `open`. After an expired lease, the first delivery of each group takes the group's turn. */
    fun openKeys(): List<JSONObject> = held.values.filterNot { it.isWithdrawn }
        .sortedWith(compareBy({ it.key in deferrals }, { !it.isRequested }))
        .map { it.openKey() }

    fun defer(delivery: Delivery) {
        if (delivery in this && !delivery.isWithdrawn) deferrals.set(delivery.offer, true)
    }

    /** Ends a deferral. Returns whether the delivery may be shown now (C38). */
    fun resume(delivery: Delivery): Boolean {
        deferrals.set(delivery.offer, false)
        return delivery.key !in deferrals || delivery.offer.opt("resume") != "after_grant"
    }

    fun hold(offer: JSONObject, sentAt: Long) { // C10, C11
        if (offer.key in settled) return
        val serverProgress = progressOf(offer)
        val ack = outbox.ackOf(offer.key)
        if (ack != null) offer.advance(ack.step, ack.data)
        val delivery = held.getOrPut(offer.key) { Delivery(offer, sentAt) }
        // After a reconnect, the offer merely repeats an earlier request.
        if (offer.optBoolean("requested") && !delivery.isRequested) delivery.markRequested()
        if (delivery.offer !== offer) {
            delivery.isWithdrawn = false
            deferrals.resend(offer.key)
            change(JSONObject(offer.toString()).put("type", "update"))
            change(progressOf(offer))
        }
        if (ack != null) delivery.ignoredProgress = serverProgress
    }

    fun change(message: JSONObject) { // C14
        val delivery = held[message.key] ?: return
        val offer = delivery.offer
        if (message["type"] == "update") {
            if (!delivery.isChangedBy(message)) return
            offer.put("payload", message["payload"]).put("revision", message["revision"])
            if (offer.has("resume")) offer.put("resume", "after_grant") // C38
        } else {
            val isBehind = message.step < offer.step - 1
            delivery.ignoredProgress = message.takeIf { isBehind }
            if (isBehind) return
            offer.advance(message.step, message.data)
            // The view may still be at a later step.
            if (delivery.isOverruled) message.put("overrules", true)
            delivery.isOverruled = false
        }
        listener.changed(delivery, message)
    }

    fun markRequested(id: String) { // C49
        withId(id).filterNot(Delivery::isRequested).forEach(Delivery::markRequested)
    }

    /** Makes a delivery that the user requests again the latest request. */
    fun repeatRequest(id: String): Unit = withId(id).filter(Delivery::isRequested).forEach(Delivery::markRequested)

    fun withdraw(message: JSONObject) { // C15, C45
        val started = held[message.key]?.takeIf { it.isStarted && listener.profile.finishesStartedViews }
        if (started != null && message.optBoolean("may_finish")) {
            started.isWithdrawn = true
            return deferrals.remove(message.key)
        }
        remove(message.key)
        listener.hide(message.key)
        if (message.opt("reason") != "moved") listener.settled(message.key, isConfirmed = false)
    }

    /** `entry` is the confirmed ack or dismiss, unless a later one has replaced it. */
    fun confirm(confirm: JSONObject, entry: JSONObject?) { // C19
        val isSettled = confirm["state"] in SETTLED_STATES
        val isDismissal = entry?.get("type") == "dismiss"
        if (isSettled && held[confirm.key]?.followsTags == true) boundToClaims.add(confirm.key)
        // An ack ends a deferral at the server (C37).
        if (isSettled || isDismissal) remove(confirm.key) else deferrals.resend(confirm.key)
        if (!isSettled) {
            if (entry != null) continueAfter(confirm, entry)
            return
        }
        settled.add(confirm.key)
        if (settled.size > KEYS_MAX) settled.remove(settled.first())
        boundToClaims.retainAll(settled)
        if (!confirm.getBoolean("yours")) listener.hide(confirm.key)
        listener.settled(confirm.key, isConfirmed = true)
    }

    /**
     * Hides the settled views that depend on earlier claims, because the server cannot withdraw them. Call it when a
     * connection has caught up. By then the acks of its hello are confirmed, and none of its offers is shown.
     */
    fun followClaims(next: Map<String, Any?>?) {
        if (next == claims) return
        claims = next
        boundToClaims.forEach(listener::hide)
        boundToClaims.clear()
    }

    fun clear() {
        held.keys.toList().forEach(::remove)
        settled.clear()
        boundToClaims.clear()
    }

    /** Applies the confirm of an ack that leaves its delivery open. Another device's answers may have won. */
    private fun continueAfter(confirm: JSONObject, ack: JSONObject) {
        val known = held[confirm.key] ?: return
        val isCompletion = ack.step == known.offer.getInt("steps")
        val delivery = if (isCompletion) reopen(known) else known
        delivery.isOverruled = confirm.opt("stored") == false
        if (isCompletion || delivery.isOverruled) delivery.offer.put("step", confirm.step + 1)
        // The merged answers may have arrived before this confirm. Stored data is newer than any such progress.
        if (delivery.isOverruled) delivery.ignoredProgress?.let(::change)
        if (confirm.opt("stored") == true) delivery.ignoredProgress = null
    }

    /** Replaces a delivery whose view has finished. It stays held, because the server may send only a `progress`. */
    private fun reopen(finished: Delivery): Delivery {
        listener.hide(finished.key)
        val copy = finished.copyForNewView()
        if (finished.isWithdrawn) remove(copy.key) else held[copy.key] = copy
        return copy
    }

    private fun withId(id: String): List<Delivery> = held.values.filter { it.offer["id"] == id }

    private fun progressOf(offer: JSONObject): JSONObject =
        JSONObject(offer.toString()).put("type", "progress").put("step", offer.step - 1)

    private fun remove(key: String) {
        held.remove(key)
        deferrals.remove(key)
    }
}
