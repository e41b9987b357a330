// After a sleep, the deliveries that the client holds may have been finished elsewhere, and the socket may still hold
// old data. Only the response to a new ping, or a new connection, shows that they are still due (S3).
// A sleep can come without any event, so a timer watches the clock while the app is in the foreground.
package engage

import org.json.JSONObject

private const val TICK_MS = 1_000L

/** A timer that is this late means that the device has slept, or that the process was frozen. */
private const val SLEEP_MIN_MS = 3_000L

/** Detects a sleep, and tracks whether the server has confirmed the client's deliveries since. */
internal class Confirmation(
    private val worker: Worker,
    private val connection: Connection,
    private val nextRef: () -> Int,
    private val onSleep: () -> Unit,
) {
    private val timers = Timers(worker)
    private var tickDueAt: Long? = null
    private var pingRef: Int? = null

    /** True from a sleep or a move to the background until the confirmation. A lost connection alone is neither. */
    var isPending = true
        private set

    fun startWatching() {
        checkClock()
        if (tickDueAt == null) scheduleTick()
    }

    fun stopWatching() {
        timers.cancelAll()
        tickDueAt = null
        pingRef = null
        isPending = true
    }

    /** Call it before a view opens and before a frame is read, because the timer may not have fired yet. */
    fun checkClock() {
        val dueAt = tickDueAt ?: return
        if (worker.clock.now() - dueAt < SLEEP_MIN_MS) return
        scheduleTick()
        isPending = true
        pingRef = nextRef().also(connection::verify)
        onSleep()
    }

    /** Returns whether the pong is the confirmation. */
    fun receivePong(pong: JSONObject): Boolean {
        if (pong.optInt("ref") != pingRef) return false
        confirm()
        return true
    }

    fun confirm() {
        connection.timers.cancel("verify")
        pingRef = null
        isPending = false
    }

    private fun scheduleTick() {
        tickDueAt = worker.clock.now() + TICK_MS
        timers.set("tick", TICK_MS) {
            checkClock()
            // The reconnect after a sleep may have closed the client.
            if (tickDueAt != null) scheduleTick()
        }
    }
}
