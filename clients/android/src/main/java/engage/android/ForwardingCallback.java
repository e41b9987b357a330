package engage.android;

import android.view.ActionMode;
import android.view.KeyEvent;
import android.view.KeyboardShortcutGroup;
import android.view.Menu;
import android.view.MenuItem;
import android.view.MotionEvent;
import android.view.SearchEvent;
import android.view.View;
import android.view.Window;
import android.view.WindowManager;
import android.view.accessibility.AccessibilityEvent;
import java.util.List;

/**
 * Wraps a window's callback, and passes on every call. It is in Java because Kotlin's delegation skips default methods,
 * and throws for the null menus that some toolbars pass.
 */
abstract class ForwardingCallback implements Window.Callback {
    private final Window.Callback app;

    ForwardingCallback(Window.Callback app) {
        this.app = app;
    }

    /** If another library has wrapped this callback since, it stays in place. */
    final void unwrap(Window window) {
        if (window.getCallback() == this) window.setCallback(app);
    }

    @Override public boolean dispatchKeyEvent(KeyEvent e) { return app.dispatchKeyEvent(e); }
    @Override public boolean dispatchKeyShortcutEvent(KeyEvent e) { return app.dispatchKeyShortcutEvent(e); }
    @Override public boolean dispatchTouchEvent(MotionEvent e) { return app.dispatchTouchEvent(e); }
    @Override public boolean dispatchTrackballEvent(MotionEvent e) { return app.dispatchTrackballEvent(e); }
    @Override public boolean dispatchGenericMotionEvent(MotionEvent e) { return app.dispatchGenericMotionEvent(e); }
    @Override public boolean dispatchPopulateAccessibilityEvent(AccessibilityEvent e) {
        return app.dispatchPopulateAccessibilityEvent(e);
    }
    @Override public View onCreatePanelView(int id) { return app.onCreatePanelView(id); }
    @Override public boolean onCreatePanelMenu(int id, Menu menu) { return app.onCreatePanelMenu(id, menu); }
    @Override public boolean onPreparePanel(int id, View view, Menu menu) { return app.onPreparePanel(id, view, menu); }
    @Override public boolean onMenuOpened(int id, Menu menu) { return app.onMenuOpened(id, menu); }
    @Override public boolean onMenuItemSelected(int id, MenuItem item) { return app.onMenuItemSelected(id, item); }
    @Override public void onWindowAttributesChanged(WindowManager.LayoutParams p) { app.onWindowAttributesChanged(p); }
    @Override public void onContentChanged() { app.onContentChanged(); }
    @Override public void onWindowFocusChanged(boolean hasFocus) { app.onWindowFocusChanged(hasFocus); }
    @Override public void onAttachedToWindow() { app.onAttachedToWindow(); }
    @Override public void onDetachedFromWindow() { app.onDetachedFromWindow(); }
    @Override public void onPanelClosed(int id, Menu menu) { app.onPanelClosed(id, menu); }
    @Override public boolean onSearchRequested() { return app.onSearchRequested(); }
    @Override public boolean onSearchRequested(SearchEvent e) { return app.onSearchRequested(e); }
    @Override public ActionMode onWindowStartingActionMode(ActionMode.Callback callback) {
        return app.onWindowStartingActionMode(callback);
    }
    @Override public ActionMode onWindowStartingActionMode(ActionMode.Callback callback, int type) {
        return app.onWindowStartingActionMode(callback, type);
    }
    @Override public void onActionModeStarted(ActionMode mode) { app.onActionModeStarted(mode); }
    @Override public void onActionModeFinished(ActionMode mode) { app.onActionModeFinished(mode); }
    @Override public void onProvideKeyboardShortcuts(List<KeyboardShortcutGroup> groups, Menu menu, int device) {
        app.onProvideKeyboardShortcuts(groups, menu, device);
    }
    @Override public void onPointerCaptureChanged(boolean hasCapture) { app.onPointerCaptureChanged(hasCapture); }
}
