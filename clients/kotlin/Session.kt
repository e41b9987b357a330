// Comments such as "C4" in this folder name the rules of docs/reference/client-protocol.md, and S1 to S5 are the
// screen guarantees.
package engage

import okhttp3.OkHttpClient
import org.json.JSONArray
import org.json.JSONObject
import java.util.UUID

private const val NOTICE_REPEAT_MS = 60_000

/** The longest time between the sending of a notice and its view, apart from its `delay` (S3). */
internal const val NOTICE_WAIT_MS = 60_000L

/** One user's side of the protocol. Call it only on the worker's thread. */
internal class Session(
    url: String,
    user: String,
    private val context: JSONObject,
    store: Store,
    private val worker: Worker,
    val listener: Listener,
    http: OkHttpClient = newHttpClient(),
) {
    /** Chooses and shows the views. */
    interface Listener {
        val profile: Profile

        fun token(): String?

        fun stateChanged(state: State)

        /** Called after each frame, because other deliveries may be ready. */
        fun update()

        fun changed(delivery: Delivery, message: JSONObject)

        fun hide(key: String)

        fun notice(notice: JSONObject, sentAt: Long)

        /** The device has slept. A call of [update] follows. */
        fun slept() {}

        /** `isConfirmed` is false if a withdrawal reported the final state. */
        fun settled(key: String, isConfirmed: Boolean) {}

        /** The user was signed out or erased. */
        fun userLeft()
    }

    private val device = store.get("engage:device") ?: createDevice(store)
    private val connection = Connection(url, http, worker, this)
    private val outbox = Outbox(store, user, worker.report)
    private val events = Events(store, user, connection, outbox::nextRef, worker.report)
    private val deferrals = Deferrals(connection, outbox)
    private val serverClock = ServerClock(worker.clock)
    val confirmation = Confirmation(worker, connection, outbox::nextRef, ::handleSleep)
    val usage = Usage(worker.clock, connection)
    private val requests = Requests(worker, connection, outbox)
    val deliveries = Deliveries(outbox, deferrals, listener)

    /** The arrival times of recent notices, by a hash of their ID and payload. */
    private val notices = LinkedHashMap<UUID, Long>()
    private var helloEntries = listOf<JSONObject>()
    private var isInBackground = true

    @Volatile var linkSchemes = JSONArray()
        private set
    val state: State get() = connection.state

    /** Whether the server would have withdrawn a delivery that is no longer due (C12, S3). */
    val isUpToDate: Boolean get() = state == State.OPEN && !confirmation.isPending
    val awaitsResponse: Boolean get() = outbox.entries.isNotEmpty() || events.awaitsResponse || requests.awaitsResponse

    fun foreground() { // C24, C26
        if (isInBackground) usage.markUsed()
        isInBackground = false
        if (state != State.CLOSED) confirmation.startWatching()
        connection.reconnect()
    }

    /** The hello carries the new token, so it precedes later events and requests. */
    fun refreshToken() {
        connection.requireNewToken()
        if (!isInBackground) connection.reconnect()
    }

    fun background() { // C25
        isInBackground = true
        confirmation.stopWatching()
        connection.leave(State.OFFLINE)
        post()
    }

    fun close() {
        connection.send(jsonOf("type" to "visible", "visible" to false, "release" to true)) // C54
        connection.leave(State.CLOSED)
        post()
    }

    /** Stores and sends an ack or a dismiss. Returns whether it was stored. */
    fun record(offer: JSONObject, type: String, step: Int, data: Any?, revision: Any?): Boolean {
        val entry = outbox.add(offer, type, step, data, revision) ?: return false
        // An ack of step 0 needs no action from the user.
        if (type == "dismiss" || step >= 1) usage.markUsed()
        // The key may have been withdrawn and offered again since its view opened.
        val held = deliveries[offer.key]
        if (type == "ack") for (one in setOfNotNull(offer, held?.offer)) one.advance(step, data)
        if (held?.hasProgress == true) held.isStarted = true
        val isStored = outbox.save()
        if (isInBackground) post() else connection.send(entry)
        return isStored
    }

    fun track(event: String, properties: JSONObject?, atMs: Long = System.currentTimeMillis()) {
        if (state == State.CLOSED) return worker.report("closed", "track: the client has closed")
        events.add(event, properties, atMs)
        postEventsSoon()
    }

    fun request(campaign: String, onResult: (RequestResult) -> Unit) {
        if (!isInBackground) usage.markUsed()
        deliveries.repeatRequest(campaign)
        requests.add(campaign, onResult)
    }

    fun seen(notice: JSONObject): Unit = connection.send(notice.pick("id").put("type", "seen")) // C34

    fun post() {
        val messages = (outbox.entries + events.batch()).fitting()
        if (messages.isEmpty()) return
        // Acks stay in the outbox until the next hello, so that they still apply to its offers.
        connection.post(jsonOf("device" to device, "messages" to JSONArray(messages))) { response ->
            if (events.respond(response) && !response.optBoolean("retry")) postEventsSoon()
        }
    }

    private fun postEventsSoon() {
        if (!isInBackground || "post" in connection.timers) return
        connection.timers.set("post", 1000) { if (events.awaitsResponse) post() }
    }

    fun hello(): JSONObject { // C8
        val (acks, dismissals) = outbox.entries.fitting().partition { it["type"] == "ack" }
        helloEntries = acks + dismissals
        fun withoutRefs(entries: List<JSONObject>): JSONArray =
            JSONArray(entries.map { it.pick("id", "window", "revision", "step", "data") })
        return jsonOf(
            "type" to "hello",
            "device" to device,
            "context" to context,
            "idle_ms" to usage.idleMs,
            "defer" to listener.profile.defersOffers,
            "open" to JSONArray(deliveries.openKeys()),
            "acks" to withoutRefs(acks),
            "dismissals" to withoutRefs(dismissals),
        )
    }

    fun receive(message: JSONObject) {
        when (message["type"]) {
            "welcome" -> welcome(message)
            "offer" -> deliveries.hold(message, serverClock.sentAt(message))
            "update", "progress" -> deliveries.change(message)
            "withdraw" -> deliveries.withdraw(message)
            "report_use" -> usage.isReportDue = true
            "grant" -> deferrals.grant(message)
            "notice" -> if (isNew(message)) listener.notice(message, serverClock.sentAt(message))
            // The clocks must be compared again, because the sleep may have been a change of the wall clock.
            "pong" -> if (confirmation.receivePong(message)) serverClock.sync(message)
            "tracked" -> events.respond(message)
            "confirm" -> applyResponse(message)
            "error" -> applyError(message)
            "requested" -> if (requests.respond(message) && message["result"] == "offered") {
                deliveries.markRequested(message.getString("id"))
            }
        }
    }

    fun finishFrame() {
        listener.update()
        deferrals.flush()
        events.flush()
        requests.flush()
    }

    fun stateChanged(state: State) {
        if (state == State.OPEN) {
            confirmation.confirm()
            deliveries.followClaims(connection.claims)
        }
        if (state == State.CLOSED) {
            confirmation.stopWatching()
            requests.close()
        }
        listener.stateChanged(state)
    }

    fun clearUser() {
        deliveries.clear()
        listener.userLeft()
    }

    private fun handleSleep() {
        listener.slept()
        worker.submit(listener::update)
    }

    private fun createDevice(store: Store): String { // C1
        val device = UUID.randomUUID().toString()
        runCatching { store.put("engage:device", device) }
            .onFailure {
                if (listener.profile.reportsStorageErrors) worker.report("storage", it.toString()) else throw it
            }
        return device
    }

    private fun welcome(message: JSONObject) { // C9
        serverClock.sync(message)
        usage.isReportDue = false
        linkSchemes = message.optJSONArray("link_schemes") ?: JSONArray()
        val responses = listOf("acks", "dismissals").flatMap { message.optJSONArray(it).itemsOf<JSONObject>() }
        for ((response, entry) in responses.zip(helloEntries)) applyResponse(response.put("ref", entry["ref"]))
        outbox.entries.forEach(connection::send)
        deferrals.resendAll()
        events.resendAll()
        requests.welcome(message)
    }

    private fun applyError(error: JSONObject) {
        // The error for a `used` has no ref, and the server does not ask again (C52).
        if (!error.has("ref") && error.optBoolean("retry")) usage.isReportDue = true
        if (!events.respond(error) && !requests.respond(error)) applyResponse(error)
    }

    private fun applyResponse(response: JSONObject) { // C18, C20
        val entry = outbox.entries.find { it.getInt("ref") == response.optInt("ref") }
        if (response["type"] == "confirm") {
            deliveries.confirm(response, entry)
        } else if (response.optBoolean("retry")) {
            return connection.timers.set("resend", retryDelayMs()) { outbox.entries.forEach(connection::send) }
        } else {
            worker.report(response.getString("code"), response.getString("message"))
        }
        entry?.let(outbox::remove)
    }

    private fun isNew(notice: JSONObject): Boolean { // C42
        val now = System.currentTimeMillis()
        notices.values.removeAll { now - it !in 0 until NOTICE_REPEAT_MS }
        if (notices.size > KEYS_MAX) notices.remove(notices.keys.first())
        val hash = UUID.nameUUIDFromBytes(notice.pick("id", "payload").toString().toByteArray())
        return notices.putIfAbsent(hash, now) == null
    }
}
