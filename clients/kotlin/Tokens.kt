package engage

import java.util.concurrent.SynchronousQueue
import java.util.concurrent.ThreadPoolExecutor
import java.util.concurrent.TimeUnit
import java.util.concurrent.TimeoutException

private const val TIMEOUT_MS = 30_000L

/** Limits the calls that hang and ignore their interrupt. */
private const val THREADS_MAX = 4

/** Gets tokens on another thread, so that answers and events are stored while the app waits for its own server. */
internal class Tokens(private val worker: Worker, private val getToken: () -> String?) {
    private val threads = ThreadPoolExecutor(0, THREADS_MAX, 1, TimeUnit.MINUTES, SynchronousQueue())

    /** Calls `onResult` once, on the worker's thread. */
    fun fetch(onResult: (Result<String?>) -> Unit) {
        val timers = Timers(worker)
        val task = runCatching {
            threads.submit {
                val result = runCatching(getToken)
                worker.submit {
                    if ("timeout" !in timers) return@submit
                    timers.cancelAll()
                    onResult(result)
                }
            }
        }.getOrElse { return onResult(Result.failure(TimeoutException("$THREADS_MAX calls have not returned"))) }
        timers.set("timeout", TIMEOUT_MS) {
            task.cancel(true)
            onResult(Result.failure(TimeoutException("no token after $TIMEOUT_MS ms")))
        }
    }
}
