package engage.android;

import android.view.KeyEvent;
import android.view.Window;

/** Takes the back key before an Activity gets it, and passes on everything else. */
final class BackKeyCallback extends ForwardingCallback {
    private Runnable onBack;

    private BackKeyCallback(Window.Callback app, Runnable onBack) {
        super(app);
        this.onBack = onBack;
    }

    static BackKeyCallback install(Window window, Runnable onBack) {
        BackKeyCallback callback = new BackKeyCallback(window.getCallback(), onBack);
        window.setCallback(callback);
        return callback;
    }

    /** A callback that must stay in place passes on the back key too. */
    void remove(Window window) {
        onBack = null;
        unwrap(window);
    }

    @Override public boolean dispatchKeyEvent(KeyEvent e) {
        if (onBack == null || e.getKeyCode() != KeyEvent.KEYCODE_BACK) return super.dispatchKeyEvent(e);
        if (e.getAction() == KeyEvent.ACTION_UP && !e.isCanceled()) onBack.run();
        return true;
    }
}
