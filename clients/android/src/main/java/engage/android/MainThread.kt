package engage.android

import android.os.Handler
import android.os.Looper
import android.util.Log
import java.util.concurrent.ConcurrentLinkedQueue

private const val TAG = "Engage"

/** Runs the library's code on the main thread, where no exception may reach the app. */
internal class MainThread {
    val handler = Handler(Looper.getMainLooper())
    var errorListener: Engage.ErrorListener? = null
    private val calls = ConcurrentLinkedQueue<() -> Unit>()

    /** Runs a call of the app after its earlier ones, and immediately if this is the main thread. */
    fun run(call: () -> Unit) {
        calls.add(call)
        if (handler.looper.isCurrentThread) runCalls() else post(::runCalls)
    }

    fun post(action: () -> Unit) {
        handler.post { guard(action) }
    }

    fun guard(action: () -> Unit) {
        runCatching(action).onFailure { report("internal", it.stackTraceToString()) }
    }

    fun report(code: String, message: String) {
        handler.post {
            runCatching { errorListener?.onError(code, message) ?: Log.w(TAG, "$message ($code)") }
                .onFailure { Log.e(TAG, "the error listener failed for: $message ($code)", it) }
        }
    }

    private fun runCalls(): Unit = generateSequence(calls::poll).forEach(::guard)
}
