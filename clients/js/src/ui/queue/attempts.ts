/**
 * Follows each click that opens a campaign until its view is on screen, so that the click always has a visible result.
 */
import type { RequestOutcome } from "./request-notice.ts";

/** A failure is reported after this time without a response, or without the view that the response promised. */
const PATIENCE_MS = 4000;

/** Gets the outcome of a click, and each later change of that outcome. */
export type Report = (outcome: RequestOutcome) => void;

export interface Attempts {
  /** Starts to wait for the campaign's view, in place of an earlier attempt. */
  start(id: string, response: Promise<RequestOutcome>, report: Report): void;
  /** Whether the user has asked for the campaign's view, and has not seen it since. */
  isWaiting(id: string): boolean;
  /** Records that the campaign's view is on screen, or that the app draws it. */
  appeared(id: string): void;
}

interface Attempt {
  readonly report: Report;
  isWaiting: boolean;
  response?: RequestOutcome;
  reported?: RequestOutcome;
}

/** `isVisible` returns whether the page can show views. */
export function createAttempts(isVisible: () => boolean): Attempts {
  const latest = new Map<string, Attempt>();

  const update = (attempt: Attempt, outcome: RequestOutcome): void => {
    if (attempt.reported === outcome) return;
    attempt.reported = outcome;
    attempt.report(outcome);
  };

  return {
    async start(id, response, report) {
      const attempt: Attempt = { report, isWaiting: true };
      latest.set(id, attempt);
      const isLatest = (): boolean => latest.get(id) === attempt;
      const isOverdue = (): boolean => attempt.isWaiting && isVisible();
      const timer = setTimeout(() => isOverdue() && update(attempt, "error"), PATIENCE_MS);
      attempt.response = await response;
      clearTimeout(timer);
      attempt.isWaiting &&= attempt.response === "offered";
      // A replaced attempt still gets its first outcome, because its element stays busy until then.
      if (isLatest() || !attempt.reported) update(attempt, attempt.response);
      setTimeout(() => isLatest() && isOverdue() && update(attempt, "unavailable"), PATIENCE_MS);
    },
    isWaiting: (id) => !!latest.get(id)?.isWaiting,
    appeared(id) {
      const attempt = latest.get(id);
      if (!attempt?.isWaiting) return;
      attempt.isWaiting = false;
      // The caller is in the middle of placing the views.
      if (attempt.response) queueMicrotask(() => update(attempt, "offered"));
    },
  };
}
