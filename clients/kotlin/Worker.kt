// The thread that runs a session, and its timers.
package engage

import java.util.concurrent.CompletableFuture
import java.util.concurrent.Future
import java.util.concurrent.ScheduledExecutorService
import java.util.concurrent.ScheduledThreadPoolExecutor
import java.util.concurrent.TimeUnit
import kotlin.random.Random

internal typealias Report = (code: String, message: String) -> Unit

internal fun retryDelayMs(): Long = Random.nextLong(2_000, 4_000) // C20

/** The thread ends while it is idle, so it needs no shutdown. */
internal fun newWorkerThread(): ScheduledExecutorService = ScheduledThreadPoolExecutor(1).apply {
    removeOnCancelPolicy = true
    setKeepAliveTime(1, TimeUnit.MINUTES)
    allowCoreThreadTimeOut(true)
}

/** Runs actions in order, and reports their exceptions. */
internal class Worker(private val thread: ScheduledExecutorService, val clock: Clock, val report: Report) {
    fun submit(action: () -> Unit): Future<*> = CompletableFuture.runAsync({ guard(action) }, thread)

    fun schedule(ms: Long, action: () -> Unit): Future<*> =
        thread.schedule({ guard(action) }, ms, TimeUnit.MILLISECONDS)

    /** Runs an action on the calling thread. */
    fun guard(action: () -> Unit) {
        runCatching(action).onFailure { report("internal", it.toString()) }
    }
}

/** Named timers. Setting a timer replaces the one with that name. */
internal class Timers(private val worker: Worker) {
    private val timers = HashMap<String, Future<*>>()

    operator fun contains(name: String): Boolean = name in timers

    fun set(name: String, ms: Long, action: () -> Unit) {
        cancel(name)
        timers[name] = worker.schedule(ms) {
            timers.remove(name)
            action()
        }
    }

    fun cancel(name: String) {
        timers.remove(name)?.cancel(false)
    }

    fun cancelAll(): Unit = timers.keys.toList().forEach(::cancel)
}
