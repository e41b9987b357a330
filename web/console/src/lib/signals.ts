/** Replaces `AbortSignal.any`, which some supported browsers do not have. Pass only short-lived signals. */
export function anySignal(...signals: AbortSignal[]): AbortSignal {
  const controller = new AbortController();
  for (const signal of signals) {
    if (signal.aborted) controller.abort(signal.reason);
    else signal.addEventListener("abort", () => controller.abort(signal.reason));
  }
  return controller.signal;
}
