package engage.android

import engage.Delivery
import engage.Profile
import engage.RequestResult
import engage.Session
import engage.State
import engage.Worker
import engage.jsonOf
import org.json.JSONObject

private const val REQUEST_TOAST_MS = 10_000

/** Connects one user's session to the view queue and the drafts. */
internal class UserViews(
    val user: String,
    private val tokenProvider: Engage.TokenProvider,
    val drafts: Drafts,
    val worker: Worker,
    val display: Display,
    createSession: (Session.Listener) -> Session,
) : Session.Listener {
    override val profile: Profile = Profile.EXTENDED
    val session: Session = createSession(this)
    private val attempts: Attempts = Attempts(worker, { queue.isInForeground }, ::showRequestResult)
    val queue: ViewQueue = ViewQueue(session, worker, display, attempts) { Presentation(it, this) }

    fun request(campaign: String, onResult: (RequestResult) -> Unit) {
        queue.retryFailed()
        session.request(campaign, onResult)
        update()
    }

    /** Requests a campaign for a view's button, and shows a toast if the campaign does not open. */
    fun requestFromView(campaign: String): Unit = request(campaign, attempts.start(campaign))

    /** Applies a key or tap anywhere in the app. */
    fun markInput(input: Input) {
        session.usage.markUsed()
        queue.current?.applyInput(input)
    }

    override fun token(): String? = tokenProvider.getToken(user)?.trim()

    override fun stateChanged(state: State) {
        if (state == State.CLOSED) {
            queue.clear()
        } else if (state == State.OFFLINE) {
            update()
        }
    }

    override fun update() {
        if (session.state == State.CLOSED) return
        drafts.expire()
        queue.update()
    }

    override fun slept() {
        queue.current?.entry?.screenTime?.interrupt()
    }

    override fun userLeft() {
        queue.clear()
        drafts.keepOnly(null)
    }

    override fun changed(delivery: Delivery, message: JSONObject) {
        if (message["type"] == "update") queue.entryOf(delivery).retryAfterEdit()
        queue.current?.takeIf { it.delivery === delivery }?.send(message)
    }

    override fun hide(key: String): Unit = queue.remove(key)

    override fun settled(key: String, isConfirmed: Boolean) {
        drafts.remove(key)
        if (isConfirmed) queue.current?.takeIf { it.delivery.key == key }?.reportSaved()
    }

    override fun notice(notice: JSONObject, sentAt: Long) {
        if (session.state == State.CLOSED) return
        notice.put("window", "").put("step", 1).put("steps", 1).put("settle_on", "shown")
        val delivery = Delivery(notice, sentAt)
        if (delivery.isRequestToast) delivery.markRequested()
        // A notice has no acks, so a survey's answers would be lost.
        if (delivery.kind != "survey") queue.addNotice(delivery)
    }

    private fun showRequestResult(result: RequestResult) {
        queue.removeRequestToast()
        if (result != RequestResult.OFFERED) {
            val toast = jsonOf("id" to "engage:request", "payload" to jsonOf("kind" to "toast"))
                .put("ends_in_ms", REQUEST_TOAST_MS)
                .put("request_result", if (result == RequestResult.COMPLETED) "completed" else "unavailable")
            notice(toast, worker.clock.now())
        }
        update()
    }
}
