package engage.android

/** The time without input after which an urgent view accepts input. */
private const val QUIET_MS = 1_000L

/** Later taps are probably meant for the view. A held key is not, so keys have no such limit. */
private const val TAPS_MAX_MS = 4_000L

/** Keeps input that was meant for the app from answering an urgent view (S4). It starts at `lockedAtMs`. */
internal class InputLock(private val lockedAtMs: Long) {
    var endsAtMs: Long = lockedAtMs + QUIET_MS
        private set

    fun prolong(input: Input, nowMs: Long) {
        val quietFromMs = if (input == Input.TAP) minOf(nowMs, lockedAtMs + TAPS_MAX_MS) else nowMs
        endsAtMs = maxOf(endsAtMs, quietFromMs + QUIET_MS)
    }
}
