// Timers and `nanoTime` stop while a device sleeps, and the user can set the wall clock back. The client's own time
// therefore follows `nanoTime`, and adds each forward jump of the wall clock as a sleep.
package engage

/** Smaller differences between the clocks come from reading them one after the other. */
private const val JUMP_MIN_MS = 500

/** The wall clock. Tests replace it. */
@Volatile internal var messageClock: () -> Long = System::currentTimeMillis

/**
 * Call it only on the worker's thread. `awakeMs` stops during sleep. `systemSleepMs` returns the total sleep, on a
 * system that counts it. That reveals a sleep even if the wall clock was also set back.
 */
internal class Clock(
    val awakeMs: () -> Long = { System.nanoTime() / 1_000_000 },
    private val wallMs: () -> Long = { messageClock() },
    private val systemSleepMs: () -> Long = { 0 },
) {
    private var lastWallOffsetMs = wallMs() - awakeMs()
    private var lastSystemSleepMs = systemSleepMs()
    private var sleptMs = 0L

    /** Returns a time in milliseconds that includes sleep, and never decreases. */
    fun now(): Long {
        val awake = awakeMs()
        val wallOffset = wallMs() - awake
        val systemSleep = systemSleepMs()
        val jumpMs = maxOf(wallOffset - lastWallOffsetMs, systemSleep - lastSystemSleepMs)
        if (jumpMs >= JUMP_MIN_MS) sleptMs += jumpMs
        lastWallOffsetMs = wallOffset
        lastSystemSleepMs = systemSleep
        return awake + sleptMs
    }
}
