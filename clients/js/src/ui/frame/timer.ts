/**
 * A timer for short waits on which a view's controls depend.
 *
 * On Android, any library can call `WebView.pauseTimers()`. That stops `setTimeout` and message channels in all
 * WebViews of the app, but not animation frames. A hidden page has no frames, so this timer uses both.
 */

/** Calls `action` once, after the current task and at least `ms`. Returns a function that cancels the call. */
export function startTimer(ms: number, action: () => void): () => void {
  const endsAt = performance.now() + ms;
  const timeout = setTimeout(finish, ms);
  let frame = requestAnimationFrame(check);

  function cancel(): void {
    clearTimeout(timeout);
    cancelAnimationFrame(frame);
  }

  function finish(): void {
    cancel();
    action();
  }

  function check(): void {
    if (performance.now() >= endsAt) finish();
    else frame = requestAnimationFrame(check);
  }

  return cancel;
}
