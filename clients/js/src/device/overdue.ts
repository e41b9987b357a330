/**
 * The deadline for responses to acks, dismissals and events. A connection can be dead long before its heartbeat fails.
 */
import type { Found } from "../platform/environment.ts";

/** The deadline doubles after each miss, so that clients add little load to an overloaded server. */
const FIRST_MS = 4_000;
const MAX_MS = 64_000;

export interface ResponseDeadline {
  /** Runs the timer while a message is waiting. A new message gets the first deadline, but never extends a deadline. */
  update(hasNew?: boolean): void;
  /** Call this for each response. A connection that delivers one response also delivers the others. */
  restart(): void;
}

export function createResponseDeadline(
  { setTimeout, clearTimeout }: Found,
  isWaiting: () => unknown,
  onOverdue: () => void,
): ResponseDeadline {
  let timer: unknown;
  let delayMs = FIRST_MS;

  const start = (ms: number): void => {
    clearTimeout(timer as never);
    delayMs = ms;
    timer = isWaiting() && setTimeout(miss, ms);
  };

  const miss = (): void => {
    start(Math.min(delayMs * 2, MAX_MS));
    if (timer) onOverdue();
  };

  return {
    update(hasNew) {
      if (!timer || !isWaiting() || (hasNew && delayMs > FIRST_MS)) start(FIRST_MS);
    },
    restart: () => start(FIRST_MS),
  };
}
