package engage.android

import engage.Clock
import java.util.PriorityQueue
import java.util.concurrent.Delayed
import java.util.concurrent.FutureTask
import java.util.concurrent.LinkedBlockingQueue
import java.util.concurrent.ScheduledFuture
import java.util.concurrent.ScheduledThreadPoolExecutor
import java.util.concurrent.TimeUnit

/** Runs the library's tasks on the test's thread, in virtual time. */
class VirtualThread : ScheduledThreadPoolExecutor(0) {
    private val tasks = LinkedBlockingQueue<Runnable>()
    private val timers = PriorityQueue(compareBy(Timer::dueMs, Timer::number))
    private var timerCount = 0
    private var awakeMs = 0L
    var sleptMs = 0L
    var wallClockErrorMs = 0L

    val trueTimeMs: Long get() = 1_800_000_000_000 + awakeMs + sleptMs
    internal val clock = Clock(awakeMs = { awakeMs }, wallMs = { trueTimeMs + wallClockErrorMs })

    override fun execute(command: Runnable) {
        tasks.add(command)
    }

    override fun schedule(command: Runnable, delay: Long, unit: TimeUnit): ScheduledFuture<*> =
        Timer(command, awakeMs + unit.toMillis(delay), ++timerCount).also(timers::add)

    fun runTasks() = generateSequence(tasks::poll).forEach(Runnable::run)

    /** Also waits for the tasks of other threads, such as the one that gets tokens. No virtual time passes. */
    fun runTasksUntil(condition: () -> Boolean) {
        while (!condition()) checkNotNull(tasks.poll(1, TimeUnit.MINUTES)) { "no task arrived" }.run()
    }

    fun advance(ms: Long) {
        val endMs = awakeMs + ms
        while (timers.peek()?.let { it.dueMs <= endMs } == true) {
            val timer = timers.remove()
            awakeMs = timer.dueMs
            timer.run()
            runTasks()
        }
        awakeMs = endMs
    }

    private inner class Timer(command: Runnable, val dueMs: Long, val number: Int) :
        FutureTask<Unit>(command, Unit),
        ScheduledFuture<Unit> {
        override fun getDelay(unit: TimeUnit): Long = unit.convert(dueMs - awakeMs, TimeUnit.MILLISECONDS)

        override fun compareTo(other: Delayed): Int =
            getDelay(TimeUnit.MILLISECONDS).compareTo(other.getDelay(TimeUnit.MILLISECONDS))
    }
}
