package engage.android

import android.graphics.Rect
import android.os.Build
import android.view.View

/** Before Android 11, a covered area counts as a keyboard if it is this much taller than the navigation bar. */
private const val KEYBOARD_MIN_DP = 80

/** The pixels that the system covers at a window's edges. A floating keyboard is open, but has no height. */
internal class Edges(val bars: Rect, val isKeyboardOpen: Boolean, val keyboardHeight: Int)

@Suppress("DEPRECATION")
internal fun edgesOf(decor: View): Edges {
    val insets = decor.rootWindowInsets ?: return Edges(Rect(), isKeyboardOpen = false, keyboardHeight = 0)
    if (Build.VERSION.SDK_INT >= 30) return Api30.edgesOf(insets)
    val bottom = minOf(insets.systemWindowInsetBottom, insets.stableInsetBottom)
    val bars = Rect(insets.systemWindowInsetLeft, insets.systemWindowInsetTop, insets.systemWindowInsetRight, bottom)
    // The insets omit the keyboard if the window pans for it. A window that has panned reports a negative position.
    val top = maxOf(IntArray(2).also(decor::getLocationOnScreen)[1], 0)
    val visible = Rect().also(decor::getWindowVisibleDisplayFrame)
    val covered = maxOf(insets.systemWindowInsetBottom, top + decor.height - visible.bottom)
    return Edges(bars, covered - bottom > KEYBOARD_MIN_DP * decor.resources.displayMetrics.density, covered)
}
