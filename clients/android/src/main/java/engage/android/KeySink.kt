package engage.android

import android.graphics.Rect
import android.view.KeyEvent
import android.view.View
import android.view.ViewGroup

/** After this time without text, the user has noticed that the field is gone. */
private const val NOTICE_MS = 3_000L

/** Removes the focus from `view`. A window that loses its focused view would otherwise focus the app's first field. */
internal fun ViewGroup.dropFocus(view: View) {
    val focusability = descendantFocusability
    descendantFocusability = ViewGroup.FOCUS_BLOCK_DESCENDANTS
    view.clearFocus()
    descendantFocusability = focusability
}

/**
 * Takes the focus from a survey that leaves while the user is typing, and swallows their further keys (S4). It removes
 * itself once the user has had time to notice, or another view has taken the focus.
 */
internal class KeySink(private val decor: ViewGroup) : View(decor.context) {
    private val removal = Runnable {
        if (isFocused) decor.dropFocus(this)
        decor.removeView(this)
    }

    fun attach() {
        isFocusableInTouchMode = true
        defaultFocusHighlightEnabled = false
        importantForAccessibility = IMPORTANT_FOR_ACCESSIBILITY_NO
        // A view without a size cannot have the focus.
        decor.addView(this, 1, 1)
        requestFocus()
        removeAfter(NOTICE_MS)
    }

    override fun dispatchKeyEvent(event: KeyEvent): Boolean {
        if (InputCallback.isText(event)) removeAfter(NOTICE_MS)
        return !event.isSystem
    }

    override fun onFocusChanged(hasFocus: Boolean, direction: Int, previous: Rect?) {
        super.onFocusChanged(hasFocus, direction, previous)
        if (!hasFocus) removeAfter(0)
    }

    private fun removeAfter(ms: Long) {
        removeCallbacks(removal)
        postDelayed(removal, ms)
    }
}
