// A `directBootAware` component can start the app before the first unlock after a restart. The app's files are then
// encrypted, and look as if they were missing. A list that was read in that state would later overwrite the real one.
package engage.android

import android.app.Application
import android.content.BroadcastReceiver
import android.content.Context
import android.content.Intent
import android.content.IntentFilter
import android.os.UserManager
import engage.KEYS_MAX
import engage.Worker

/** Holds back the calls that need the app's files until the first unlock. It works on the library's thread. */
internal class FirstUnlock(private val application: Application, private val worker: Worker) {
    private val calls = ArrayList<() -> Unit>()
    private var receiver: Receiver? = null

    val isPending: Boolean get() = receiver != null
    val isFull: Boolean get() = calls.size >= KEYS_MAX

    fun start() {
        if (isUnlocked()) return
        receiver = Receiver().also { application.registerReceiver(it, IntentFilter(Intent.ACTION_USER_UNLOCKED)) }
        check()
    }

    /** Runs the waiting calls if the phone is unlocked. The broadcast can arrive long after that. */
    fun check() {
        if (isPending && isUnlocked()) release()
    }

    /** Runs `call` now, or after the unlock. Of the calls that arrive while [isFull], only the latest is kept. */
    fun runOrHold(call: () -> Unit) {
        if (!isPending) return call()
        if (calls.size > KEYS_MAX) calls.removeAt(calls.lastIndex)
        calls.add(call)
    }

    /** Stops waiting, and runs the waiting calls in order. */
    fun release() {
        receiver?.let(application::unregisterReceiver)
        receiver = null
        calls.forEach(worker::guard)
        calls.clear()
    }

    private fun isUnlocked(): Boolean = application.getSystemService(UserManager::class.java)?.isUserUnlocked != false

    private inner class Receiver : BroadcastReceiver() {
        override fun onReceive(context: Context?, intent: Intent?) {
            worker.submit(::check)
        }
    }
}
