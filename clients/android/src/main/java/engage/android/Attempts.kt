package engage.android

import engage.RequestResult
import engage.Timers
import engage.Worker

/** A failure is reported after this time without a response, or without the view that the response promised. */
private const val PATIENCE_MS = 4_000L

/**
 * Follows each press of a button that requests a campaign until its view is on screen, so that the press always has a
 * visible result. `report` gets the result, and each later change of it.
 */
internal class Attempts(
    private val worker: Worker,
    private val isVisible: () -> Boolean,
    private val report: (RequestResult) -> Unit,
) {
    private class Attempt {
        var isWaiting = true
        var reported: RequestResult? = null
    }

    private val timers = Timers(worker)

    /** The latest attempt for each campaign. */
    private val latest = HashMap<String, Attempt>()

    /** Starts to wait for the campaign's view. Returns the function that takes the server's response. */
    fun start(campaign: String): (RequestResult) -> Unit {
        val attempt = Attempt()
        latest[campaign] = attempt
        reportIfOverdue(campaign, attempt, RequestResult.FAILED)
        return { response ->
            if (response != RequestResult.OFFERED) attempt.isWaiting = false
            if (latest[campaign] === attempt) {
                reportIfOverdue(campaign, attempt, RequestResult.UNAVAILABLE)
                update(attempt, response)
            }
        }
    }

    /** Whether the user has asked for the campaign's view, and has not seen it since. */
    fun isWaiting(campaign: String): Boolean = latest[campaign]?.isWaiting == true

    fun markAppeared(campaign: String) {
        val attempt = latest[campaign]?.takeIf { it.isWaiting } ?: return
        attempt.isWaiting = false
        // The caller is in the middle of placing the views.
        if (attempt.reported != null) worker.submit { update(attempt, RequestResult.OFFERED) }
    }

    fun clear() {
        timers.cancelAll()
        latest.clear()
    }

    private fun reportIfOverdue(campaign: String, attempt: Attempt, result: RequestResult) {
        timers.set(campaign, PATIENCE_MS) { if (attempt.isWaiting && isVisible()) update(attempt, result) }
    }

    private fun update(attempt: Attempt, result: RequestResult) {
        if (attempt.reported == result) return
        attempt.reported = result
        report(result)
    }
}
