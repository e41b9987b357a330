/**
 * Keeps views that depend on tags closed between a navigation and the end of its token check, because the user may have
 * switched workspaces. The wait has a limit of its own: a check can be in backoff, and an app can navigate without end.
 */
import { usesCap } from "../deliveries/view-gate.ts";
import type { Delivery } from "../types.ts";

const HOLD_MAX_MS = 10_000;

export interface HeldViews {
  /** Whether the views must wait. If so, `recheck` is called when the wait ends. */
  hold(recheck: () => void): boolean;
  /** Ends the wait for the first `count` changes. */
  release(count: number): void;
  stop(): void;
}

/** `countChanges` returns the number of navigations and other signs of a switch so far. */
export function createHeldViews(countChanges: () => number): HeldViews {
  const rechecks = new Set<() => void>();
  let releasedCount = 0;
  let timer: ReturnType<typeof setTimeout> | undefined;

  const isHolding = (): boolean => countChanges() > releasedCount;

  const stop = (): void => {
    clearTimeout(timer);
    timer = undefined;
    rechecks.clear();
  };

  const release = (count: number): void => {
    releasedCount = Math.max(releasedCount, count);
    if (isHolding()) return;
    const waiting = [...rechecks];
    stop();
    for (const recheck of waiting) recheck();
  };

  return {
    hold(recheck) {
      if (!isHolding()) return false;
      rechecks.add(recheck);
      timer ??= setTimeout(() => release(countChanges()), HOLD_MAX_MS);
      return true;
    },
    release,
    stop,
  };
}

/** Whether an offer would take the last place of `show`, or the cap, from a held one of a higher priority. */
export function yieldsToHeld(delivery: Delivery, held: readonly Delivery[], freePlaces: number): boolean {
  const higher = held.filter(({ priority }) => priority > delivery.priority);
  return higher.length >= freePlaces || (usesCap(delivery) && higher.some(usesCap));
}
