package engage.android;

import android.view.KeyEvent;
import android.view.MotionEvent;
import android.view.Window;

/** Reports that a key or tap has occurred in a window, without its content. It consumes and changes no event. */
final class InputCallback extends ForwardingCallback {
    private Runnable onKey;
    private Runnable onTap;

    private InputCallback(Window.Callback app, Runnable onKey, Runnable onTap) {
        super(app);
        this.onKey = onKey;
        this.onTap = onTap;
    }

    static InputCallback install(Window window, Runnable onKey, Runnable onTap) {
        InputCallback callback = new InputCallback(window.getCallback(), onKey, onTap);
        window.setCallback(callback);
        return callback;
    }

    void remove(Window window) {
        onKey = null;
        onTap = null;
        unwrap(window);
    }

    @Override public boolean dispatchKeyEvent(KeyEvent e) {
        if (onKey != null && e.getAction() == KeyEvent.ACTION_DOWN) onKey.run();
        return super.dispatchKeyEvent(e);
    }

    @Override public boolean dispatchTouchEvent(MotionEvent e) {
        if (onTap != null && e.getActionMasked() == MotionEvent.ACTION_DOWN) onTap.run();
        return super.dispatchTouchEvent(e);
    }

    /** A turn of the mouse wheel counts as a tap. */
    @Override public boolean dispatchGenericMotionEvent(MotionEvent e) {
        if (onTap != null && e.getActionMasked() == MotionEvent.ACTION_SCROLL) onTap.run();
        return super.dispatchGenericMotionEvent(e);
    }
}
