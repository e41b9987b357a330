package engage.android

import android.app.Activity
import android.os.Build

/** Intercepts both predictive back and the back key, because no public API tells which one an app has enabled. */
internal class BackButton(private val activity: Activity, private val onBack: () -> Unit) {
    private var keyCallback: BackKeyCallback? = null
    private var removePredictiveCallback: (() -> Unit)? = null

    fun setEnabled(isEnabled: Boolean) {
        if (isEnabled == (keyCallback != null)) return
        if (isEnabled) {
            keyCallback = BackKeyCallback.install(activity.window, onBack)
            if (Build.VERSION.SDK_INT >= 33) removePredictiveCallback = Api33.interceptBack(activity, onBack)
        } else {
            keyCallback?.remove(activity.window)
            keyCallback = null
            removePredictiveCallback?.invoke()
        }
    }
}
