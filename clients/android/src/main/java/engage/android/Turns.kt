// The order of the views, as in the JavaScript scheduler. Each view gets one rank per update, and only a strictly higher
// rank can displace a view. So views never displace each other in a circle (S7).
//
// Urgent and requested views share the highest tier, in which the latest turn is first. A requested view takes a turn
// with each request. An urgent view takes one when it is ready, and again when it appears. Until it appears, it is
// above every turn if it is eligible, and otherwise it is queued.
package engage.android

/** The event that gave a view its turn. A new one gives it the next turn. */
internal sealed interface Cause {
    data object Arrival : Cause

    data object Appearance : Cause

    /** The view is the toast about a failed request. */
    data object Result : Cause

    data class Request(val atNs: Long) : Cause
}

/** A later turn has a higher number. */
internal class Turn(val number: Double, val cause: Cause)

private enum class Tier { ORDINARY, TEST, THANKS, QUEUED, TOP }

private class Rank(val tier: Tier, val value: Double = 0.0) : Comparable<Rank> {
    override fun compareTo(other: Rank): Int = compareValuesBy(this, other, Rank::tier, Rank::value)
}

private val Entry.turnNumber: Double get() = turn?.number ?: 0.0
private val Entry.isUnseenUrgent: Boolean get() = turn?.cause == Cause.Arrival
private val Entry.hasRequestTurn: Boolean get() = turn?.cause is Cause.Request

private fun latestTurnAmong(entries: List<Entry>): Double = entries.maxOfOrNull { it.turnNumber } ?: 0.0

private fun causeOfTurn(entry: Entry, isPresent: Boolean): Cause? {
    val requestedAtNs = entry.delivery.requestedAtNs
    return when {
        entry.delivery.isRequestToast -> Cause.Result
        requestedAtNs != null -> Cause.Request(requestedAtNs)
        !entry.delivery.isUrgent -> null
        entry.wasShown -> Cause.Appearance
        else -> Cause.Arrival.takeIf { isPresent }
    }
}

/** Gives the next turns to the entries that have a new cause for one. `present` is as in [Ranking]. */
internal fun takeTurns(entries: List<Entry>, present: List<Entry>) {
    for (entry in entries.sortedBy { it.delivery.requestedAtNs }) {
        val cause = causeOfTurn(entry, entry in present)
        if (cause == entry.turn?.cause) continue
        // The toast about a failed request follows the requested views, but must not hide a prompt that came after them.
        val number = when (cause) {
            Cause.Result -> latestTurnAmong(entries.filter { it.hasRequestTurn }) + 0.5
            else -> latestTurnAmong(entries) + 1
        }
        entry.turn = cause?.let { Turn(number, it) }
    }
}

/** Ranks the open entry and those that wait only for their turn. `present` has them in offer order. */
internal class Ranking(private val present: List<Entry>) {
    private val eligible = findEligible()
    private val ranks = present.withIndex().associate { (index, entry) -> entry to rankOf(entry, index) }

    /** The highest rank is first. Entries of equal rank stay in offer order. */
    fun inOrder(): List<Entry> = present.sortedByDescending(ranks::getValue)

    /** A higher rank is necessary, but not always enough. */
    fun displaces(entry: Entry, open: Entry): Boolean = when {
        ranks.getValue(entry) <= ranks.getValue(open) -> false
        ranks.getValue(entry).tier != Tier.ORDINARY -> true
        open.delivery.kind == "toast" -> open.isRead
        else -> entry.delivery.kind == "banner" && open.delivery.kind == "banner"
    }

    private fun rankOf(entry: Entry, index: Int): Rank = when {
        entry.isDone -> Rank(Tier.THANKS)
        entry === eligible -> Rank(Tier.TOP, latestTurnAmong(present) + 1)
        entry.isUnseenUrgent -> Rank(Tier.QUEUED)
        entry.turn != null -> Rank(Tier.TOP, entry.turnNumber)
        entry.delivery.isTest -> Rank(Tier.TEST, index.toDouble())
        else -> Rank(Tier.ORDINARY, entry.delivery.priority.toDouble())
    }

    /** Returns the unseen urgent entry that may go first, if any. */
    private fun findEligible(): Entry? {
        val unanswered = present.filter { it.delivery.isUrgent && !it.isUnseenUrgent && !it.isDone && !it.isRead }
        return present.find { next -> next.isUnseenUrgent && unanswered.all { wasPutAside(it, next) } }
    }

    /** A prompt that the user has put aside with a request does not hold back what arrives after that request. */
    private fun wasPutAside(prompt: Entry, next: Entry): Boolean =
        present.any { it.hasRequestTurn && prompt.turnNumber < it.turnNumber && it.turnNumber < next.turnNumber }
}
