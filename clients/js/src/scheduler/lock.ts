/**
 * An urgent view opens while the user types or taps in the app, and that input must not answer it. So the view opens
 * *locked*, with its controls disabled, and is unlocked after a pause in the input. Text that is typed elsewhere locks
 * it again, because that user has not noticed it.
 */
import type { Facts } from "./facts.ts";

const PAUSE_MS = 1000;

/** A user who keeps tapping has probably seen the view and wants to answer it. A user who keeps typing has not. */
const TAPS_MAX_MS = 5000;

/** Returns when a view that was locked at `lockedSince` is unlocked, unless there is more input. */
export function unlockTime(lockedSince: number, { lastKeyAt, lastTapAt }: Facts): number {
  const afterKeys = Math.max(lockedSince, lastKeyAt) + PAUSE_MS;
  const afterTaps = Math.min(lastTapAt + PAUSE_MS, lockedSince + TAPS_MAX_MS);
  return Math.max(afterKeys, afterTaps);
}
