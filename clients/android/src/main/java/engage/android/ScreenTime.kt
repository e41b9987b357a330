package engage.android

/** Measures how long the user could see a view. */
internal class ScreenTime {
    private var countedAtMs: Long? = null

    /** The time since the view last became visible. */
    var continuousMs = 0L
        private set

    /** The highest value that [continuousMs] has had. */
    var longestMs = 0L
        private set

    /** Call it whenever `isVisible` changes, and before reading a result. */
    fun count(isVisible: Boolean, nowMs: Long) {
        val passedMs = nowMs - (countedAtMs ?: nowMs)
        continuousMs += passedMs
        longestMs = maxOf(longestMs, continuousMs)
        countedAtMs = nowMs
        if (!isVisible) interrupt()
    }

    fun interrupt() {
        countedAtMs = null
        continuousMs = 0
    }
}
