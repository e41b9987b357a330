/**
 * An urgent view opens while the user types or taps in the app, and that input must not answer it. So the view opens
 * *locked*, with its controls disabled, and is unlocked after a pause in the input.
 */
import type { Facts } from "./facts.ts";

const PAUSE_MS = 1000;

/** A user who keeps tapping has probably seen the view and wants to answer it. A user who keeps typing has not. */
const TAPS_MAX_MS = 5000;

/** Returns when a view that appeared at `visibleSince` is unlocked, unless there is more input. */
export function unlockTime(visibleSince: number, { lastKeyAt, lastTapAt }: Facts): number {
  const afterKeys = Math.max(visibleSince, lastKeyAt) + PAUSE_MS;
  const afterTaps = Math.min(lastTapAt + PAUSE_MS, visibleSince + TAPS_MAX_MS);
  return Math.max(afterKeys, afterTaps);
}
