package engage.android

import android.app.Activity
import android.app.Application
import android.os.Bundle
import android.view.View
import android.view.ViewTreeObserver

/** `TEXT` is a key that types text outside the open view's fields. */
internal enum class Input { KEY, TEXT, TAP }

/** Follows the app's Activities, and calls `onChange` when their state, focus or layout may have changed. */
internal class Activities(private val onInput: (Input) -> Unit, private val onChange: () -> Unit) :
    Application.ActivityLifecycleCallbacks {
    private val started = HashSet<Activity>()
    private val resumed = HashSet<Activity>()

    /** These stay until the stop, because a paused Activity can still shrink to a picture-in-picture window. */
    private val windowListeners = HashMap<Activity, WindowListener>()

    /** These stay through a pause. Otherwise each resume would add one, once another library has wrapped them. */
    private val inputCallbacks = HashMap<Activity, InputCallback>()

    /** The Activity that was last resumed or focused, until it is destroyed. Split screens can resume several. */
    var latest: Activity? = null
        private set
    var isInForeground = false
        private set
    val isResumed: Boolean get() = latest in resumed

    fun clear() {
        resumed.toList().forEach(::onActivityPaused)
        windowListeners.values.forEach(WindowListener::remove)
        windowListeners.clear()
        inputCallbacks.keys.toList().forEach(::removeInputCallback)
        started.clear()
        latest = null
    }

    override fun onActivityStarted(activity: Activity) {
        started.add(activity)
        isInForeground = true
        onChange()
    }

    override fun onActivityResumed(activity: Activity) {
        if (activity !in inputCallbacks) {
            inputCallbacks[activity] = InputCallback.install(
                activity.window,
                { isText -> onInput(if (isText) Input.TEXT else Input.KEY) },
                { onInput(Input.TAP) },
            )
        }
        // An Activity with a dialog's theme is too small for a view, which stays behind it.
        if (!activity.window.isFloating) {
            latest = activity
            resumed.add(activity)
            if (activity !in windowListeners) windowListeners[activity] = WindowListener(activity)
        }
        onActivityStarted(activity)
    }

    override fun onActivityPaused(activity: Activity) {
        resumed.remove(activity)
        onChange()
    }

    override fun onActivityStopped(activity: Activity) {
        started.remove(activity)
        windowListeners.remove(activity)?.remove()
        // A rotation keeps the connection.
        if (started.isEmpty() && !activity.isChangingConfigurations) isInForeground = false
        onChange()
    }

    override fun onActivityDestroyed(activity: Activity) {
        removeInputCallback(activity)
        if (latest === activity) latest = resumed.firstOrNull()
        onChange()
    }

    override fun onActivityCreated(activity: Activity, savedInstanceState: Bundle?) {}

    override fun onActivitySaveInstanceState(activity: Activity, outState: Bundle) {}

    private fun removeInputCallback(activity: Activity) {
        inputCallbacks.remove(activity)?.remove(activity.window)
    }

    private inner class WindowListener(private val activity: Activity) :
        ViewTreeObserver.OnWindowFocusChangeListener,
        ViewTreeObserver.OnGlobalFocusChangeListener,
        ViewTreeObserver.OnGlobalLayoutListener {
        /** The observer is replaced when the window is attached, and passes on its listeners. */
        private val observer: ViewTreeObserver get() = activity.window.decorView.viewTreeObserver

        init {
            observer.addOnWindowFocusChangeListener(this)
            observer.addOnGlobalFocusChangeListener(this)
            observer.addOnGlobalLayoutListener(this)
        }

        fun remove() {
            observer.removeOnWindowFocusChangeListener(this)
            observer.removeOnGlobalFocusChangeListener(this)
            observer.removeOnGlobalLayoutListener(this)
        }

        override fun onWindowFocusChanged(hasFocus: Boolean) {
            if (hasFocus && activity in resumed) latest = activity
            onChange()
        }

        /** The view tree must not change while it moves the focus. */
        override fun onGlobalFocusChanged(oldFocus: View?, newFocus: View?) {
            activity.window.decorView.post(onChange)
        }

        override fun onGlobalLayout(): Unit = onChange()
    }
}
