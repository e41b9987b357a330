package engage.android

import android.graphics.Insets
import android.graphics.Rect
import android.os.Build
import android.view.ViewRootImpl
import android.view.WindowInsets
import org.robolectric.annotation.Implementation
import org.robolectric.annotation.Implements
import org.robolectric.shadows.ShadowViewRootImpl

const val DENSITY = 2
const val STATUS_BAR = 24 * DENSITY
const val NAVIGATION_BAR = 48 * DENSITY
const val KEYBOARD = 300 * DENSITY

/** Gives every window a status bar, a navigation bar and a keyboard. */
@Implements(ViewRootImpl::class, isInAndroidSdk = false)
class SystemBars : ShadowViewRootImpl() {
    @Implementation
    fun getWindowInsets(forceConstruct: Boolean): WindowInsets {
        if (Build.VERSION.SDK_INT < 30) {
            val bars = Rect(0, STATUS_BAR, 0, NAVIGATION_BAR)
            val covered = if (isKeyboardOpen) Rect(0, STATUS_BAR, 0, KEYBOARD) else bars
            val constructor = WindowInsets::class.java.constructors.single { it.parameterCount == 5 }
            return constructor.newInstance(covered, null, bars, false, false) as WindowInsets
        }
        return WindowInsets.Builder()
            .setInsets(WindowInsets.Type.statusBars(), Insets.of(0, STATUS_BAR, 0, 0))
            .setInsets(WindowInsets.Type.navigationBars(), Insets.of(0, 0, 0, NAVIGATION_BAR))
            .setInsets(WindowInsets.Type.ime(), Insets.of(0, 0, 0, if (isKeyboardOpen) KEYBOARD else 0))
            .setVisible(WindowInsets.Type.systemBars(), true)
            .setVisible(WindowInsets.Type.ime(), isKeyboardOpen)
            .build()
    }

    companion object {
        var isKeyboardOpen = false
    }
}
