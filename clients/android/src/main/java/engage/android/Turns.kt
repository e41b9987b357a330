package engage.android

import engage.Delivery

/** The latest request comes first, then the latest test, and then the highest priority. */
private val ORDINARY_ORDER: Comparator<Delivery> = compareByDescending(Delivery::requestedAtNs)
    .thenByDescending { if (it.isAwaited) it.arrivedAtNs else null }
    .thenByDescending(Delivery::priority)

/** Decides which view goes first, and whether it displaces the open one. `ready` waits only for its turn. */
internal class Turns(private val ready: List<Entry>, private val open: Entry?) {
    private val requests = (ready + listOfNotNull(open)).filter { it.delivery.isRequested && !it.isDone }

    /** Urgent views come first, in offer order. */
    fun inOrder(): List<Entry> {
        val (urgent, ordinary) = ready.partition(::goesFirst)
        return urgent.sortedBy { it.delivery.arrivedAtNs } +
            ordinary.sortedWith(compareBy(ORDINARY_ORDER, Entry::delivery))
    }

    fun hasRoomFor(entry: Entry): Boolean = when {
        open == null -> true
        goesFirst(open) -> false
        goesFirst(entry) -> true
        open.state == ViewState.FINISHED -> entry.delivery.isRequested
        ORDINARY_ORDER.compare(entry.delivery, open.delivery) >= 0 -> false
        entry.delivery.isAwaited -> true
        open.delivery.kind == "banner" -> entry.delivery.kind == "banner"
        else -> open.delivery.kind == "toast" && open.isRead
    }

    /** A user who has seen an urgent view and then requests another one has chosen the order. */
    private fun goesFirst(entry: Entry): Boolean =
        entry.isPressing && requests.none { it !== entry && entry.wasShownBeforeRequestOf(it) }

    private fun Entry.wasShownBeforeRequestOf(other: Entry): Boolean {
        val shownAtNs = firstShownAtNs ?: return false
        val requestedAtNs = other.delivery.requestedAtNs ?: return false
        return shownAtNs < requestedAtNs
    }
}
