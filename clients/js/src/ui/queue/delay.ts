/**
 * Counts a payload's `delay`, on the web and in React Native.
 */
import type { Delivery } from "../../types.ts";
import type { Payload } from "../content/payload.ts";

const DELAY_MAX_SECONDS = 3600;

interface Wait {
  /** Infinity once the delay is over, so that a view waits only once. */
  elapsedMs: number;
  /** The time of the last call, if the wait was running then. */
  countedAt?: number | undefined;
}

const waits = new WeakMap<Delivery, Wait>();

/** Returns the payload's delay. An invalid value means none. */
export const delayMs = ({ delay }: Payload): number => (typeof delay === "number" && delay > 0 ? Math.min(delay, DELAY_MAX_SECONDS) * 1000 : 0);

/** Returns how much longer the view must wait, as of the last `countDelay`. A view that the user has started never waits. */
export function delayLeftMs(delivery: Delivery): number {
  // A tour with `record_stops` has data from its first showing on.
  const hasInput = delivery.resumed && (delivery.payload as Payload).kind !== "tour";
  if (delivery.requested || delivery.test || hasInput || delivery.nextStep > 1) return 0;
  return Math.max(delayMs(delivery.payload as Payload) - (waits.get(delivery)?.elapsedMs ?? 0), 0);
}

/** Advances the wait. It pauses on a hidden page, and restarts on a page that does not match. Call it when either changes. */
export function countDelay(delivery: Delivery, isMatching: boolean, isVisible: boolean): void {
  const now = performance.now();
  const { elapsedMs, countedAt = now } = waits.get(delivery) ?? { elapsedMs: 0 };
  if (elapsedMs === Infinity) return;
  const wait = { elapsedMs: isMatching ? elapsedMs + now - countedAt : 0, countedAt: isMatching && isVisible ? now : undefined };
  waits.set(delivery, wait);
  if (isMatching && !delayLeftMs(delivery)) wait.elapsedMs = Infinity;
}
