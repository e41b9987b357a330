// The calls that Android 8 lacks. Check `SDK_INT` before each one.
package engage.android

import android.annotation.TargetApi
import android.app.Activity
import android.app.Application
import android.graphics.Rect
import android.view.WindowInsets
import android.window.OnBackInvokedCallback
import android.window.OnBackInvokedDispatcher

@TargetApi(28)
internal object Api28 {
    fun processName(): String? = Application.getProcessName()
}

@TargetApi(30)
internal object Api30 {
    fun edgesOf(insets: WindowInsets): Edges {
        val bars = insets.getInsets(WindowInsets.Type.systemBars() or WindowInsets.Type.displayCutout())
        val keyboard = WindowInsets.Type.ime()
        val rect = Rect(bars.left, bars.top, bars.right, bars.bottom)
        return Edges(rect, insets.isVisible(keyboard), insets.getInsets(keyboard).bottom)
    }
}

@TargetApi(33)
internal object Api33 {
    /** Returns a function that removes the callback. */
    fun interceptBack(activity: Activity, onBack: () -> Unit): () -> Unit {
        val dispatcher = activity.onBackInvokedDispatcher
        val callback = OnBackInvokedCallback { onBack() }
        dispatcher.registerOnBackInvokedCallback(OnBackInvokedDispatcher.PRIORITY_OVERLAY, callback)
        return { dispatcher.unregisterOnBackInvokedCallback(callback) }
    }
}
