/**
 * Estimates the server's time, so that a message can be dated although it has waited in a socket during a sleep.
 */
import { createSteadyClock } from "../platform/clock.ts";
import type { Found } from "../platform/environment.ts";

export interface ServerClock {
  /** The server's time is `serverTime` now. */
  set(serverTime: number): void;
  /** The server's time in ms since the epoch, if it is known. */
  now(): number | undefined;
  /** How far the server is ahead of the wall clock, which all tabs share. */
  aheadMs(): number | undefined;
}

export function createServerClock(environment: Found): ServerClock {
  const steadyNow = createSteadyClock(environment);
  let offsetMs: number | undefined;
  const now = (): number | undefined => (offsetMs === undefined ? undefined : steadyNow() + offsetMs);
  return {
    set(serverTime) {
      offsetMs = serverTime - steadyNow();
    },
    now,
    aheadMs: () => (offsetMs === undefined ? undefined : steadyNow() + offsetMs - environment.now()),
  };
}
