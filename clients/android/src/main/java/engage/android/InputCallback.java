package engage.android;

import android.view.KeyEvent;
import android.view.MotionEvent;
import android.view.Window;
import java.util.function.Consumer;

/** Reports that a key or tap has occurred in a window, without its content. It consumes and changes no event. */
final class InputCallback extends ForwardingCallback {
    /** Gets whether the key types text. */
    private Consumer<Boolean> onKey;
    private Runnable onTap;

    private InputCallback(Window.Callback app, Consumer<Boolean> onKey, Runnable onTap) {
        super(app);
        this.onKey = onKey;
        this.onTap = onTap;
    }

    static InputCallback install(Window window, Consumer<Boolean> onKey, Runnable onTap) {
        InputCallback callback = new InputCallback(window.getCallback(), onKey, onTap);
        window.setCallback(callback);
        return callback;
    }

    /** Returns whether the key types or deletes text. */
    static boolean isText(KeyEvent e) {
        if (e.isCtrlPressed() || e.isMetaPressed()) return false;
        return e.isPrintingKey() || e.getKeyCode() == KeyEvent.KEYCODE_SPACE || e.getKeyCode() == KeyEvent.KEYCODE_DEL;
    }

    void remove(Window window) {
        onKey = null;
        onTap = null;
        unwrap(window);
    }

    @Override public boolean dispatchKeyEvent(KeyEvent e) {
        if (onKey != null && e.getAction() == KeyEvent.ACTION_DOWN) onKey.accept(isText(e));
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
