package engage

import org.json.JSONArray
import org.json.JSONObject
import java.util.concurrent.CompletableFuture
import java.util.concurrent.Future

/** One user's client, for an app that draws its own views. Close it and create another when the user changes (C3). */
class EngageClient(url: String, user: String, context: JSONObject, store: Store, private val app: App) {
    private val profile = if (app is ExtendedApp) Profile.EXTENDED else Profile.BASIC
    private val worker = Worker(newWorkerThread(), Clock()) { code, message ->
        app.error(if (code == "storage" && !profile.reportsStorageErrors) "internal" else code, message)
    }
    private val views = Views()
    private val session = Session(url.trimEnd('/'), user, context, store, worker, views)

    /** The URL schemes that links may have, in addition to the standard ones (C16). */
    val linkSchemes: JSONArray get() = session.linkSchemes

    /** Connects. Also call it when the network changes while the app is in the foreground (C24, C26). */
    fun foreground(): Future<*> = worker.submit(session::foreground)

    fun background(): Future<*> = worker.submit(session::background)

    /** Reconnects with a new token. Call it when the user's tags have changed, as after a switch of workspace. */
    fun refreshToken(): Future<*> = worker.submit(session::refreshToken)

    fun close(): Future<*> = worker.submit(session::close)

    /** Reports the user's touch or key, so that new offers come to this device. It rarely sends a message (S1). */
    fun markUsed(): Future<*> = worker.submit(session.usage::markUsed)

    /** Acks that steps 1 to `step` of the open view are done. Step 0 means that it is shown (C13). */
    fun ack(offer: JSONObject, step: Int, data: Any? = null): Future<*> =
        worker.submit { session.record(offer, "ack", step, data, offer.opt("revision")) }

    fun dismiss(offer: JSONObject, data: Any? = null): Future<*> =
        worker.submit { session.record(offer, "dismiss", offer.step - 1, data, offer.opt("revision")) }

    /** Reports that the view has closed, so that the next delivery can be shown. */
    fun finish(offer: JSONObject): Future<*> = worker.submit {
        if (views.onScreen[offer.key]?.offer === offer) views.onScreen.remove(offer.key)
        views.update()
    }

    /** Asks `App.canShow` again (C43). */
    fun look(): Future<*> = worker.submit(views::update)

    /** Reports that the user has started to type or select in a view, which then outlasts its `ttl` (C45, S5). */
    fun markStarted(offer: JSONObject): Future<*> = worker.submit {
        session.usage.markUsed()
        session.deliveries[offer.key]?.isStarted = true
    }

    /** Reports that a notice was shown. */
    fun seen(notice: JSONObject): Future<*> = worker.submit { session.seen(notice) }

    /** Stores an event, and sends it until the server has it. Do not change `properties` afterwards. */
    @JvmOverloads
    fun track(event: String, properties: JSONObject? = null): Future<*> =
        worker.submit { session.track(event, properties) }

    /** Opens a campaign that has `on_request`. Its offer does not wait for `App.canShow` (C49). */
    fun request(campaign: String): CompletableFuture<RequestResult> =
        CompletableFuture<RequestResult>().also { worker.submit { session.request(campaign, it::complete) } }

    private inner class Views : Session.Listener {
        val onScreen = HashMap<String, Delivery>()
        private val timers = Timers(worker)

        override val profile: Profile = this@EngageClient.profile

        override fun token(): String? = app.token()

        override fun stateChanged(state: State) {
            app.stateChanged(state)
            if (state == State.CLOSED) userLeft()
        }

        override fun update() {
            session.confirmation.checkClock()
            val now = worker.clock.now()
            for (delivery in onScreen.values.filter { endOf(it) <= now }) hide(delivery.key)
            if (session.isUpToDate) showWaiting(now) // C12, S3
            timers.cancelAll()
            val nextEnd = onScreen.values.map(::endOf).filter { it < Long.MAX_VALUE }.minOrNull() ?: return
            timers.set("end", minOf(nextEnd - now, END_CHECK_MAX_MS), ::update)
        }

        private fun endOf(delivery: Delivery): Long = // S5
            if (delivery.isStarted || delivery.hasProgress) Long.MAX_VALUE else delivery.ttlEndsAt

        private fun showWaiting(now: Long) {
            val order = compareByDescending(Delivery::requestedAtNs).thenByDescending(Delivery::priority)
            for (delivery in session.deliveries.unfinished().filter { it.key !in onScreen }.sortedWith(order)) {
                if (onScreen.isNotEmpty() && !profile.showsSeveralViews) return
                if (now >= delivery.opensUntil || (!delivery.isRequested && !app.canShow(delivery.offer))) {
                    session.deliveries.defer(delivery)
                } else if (session.deliveries.resume(delivery)) {
                    onScreen[delivery.key] = delivery
                    app.show(delivery.offer)
                }
            }
        }

        override fun changed(delivery: Delivery, message: JSONObject) {
            if (onScreen[delivery.key] === delivery) app.change(delivery.offer, message)
        }

        override fun hide(key: String) {
            onScreen.remove(key)?.let { app.hide(it.offer) }
        }

        override fun notice(notice: JSONObject, sentAt: Long) {
            if (worker.clock.now() - sentAt <= NOTICE_WAIT_MS) (app as? ExtendedApp)?.notice(notice)
        }

        override fun userLeft(): Unit = onScreen.keys.toList().forEach(::hide)
    }
}
