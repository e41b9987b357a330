/**
 * Decides when a tab takes the lead from another (S6).
 *
 * Browsers throttle or freeze hidden tabs, and such a leader can still respond to other tabs while its connection is
 * dead. So a tab in use does not test a hidden leader: it replaces it. Each takeover opens a connection, so the tab
 * first waits to see whether the user stays.
 */
import type { Found } from "../platform/environment.ts";

/** Leaves two of S6's five seconds for the new connection. */
const WAIT_MS = 3_000;

export interface TakeoverTimer {
  /** Calls `takeOver` once `isWanted` has been true for the whole wait. */
  update(isWanted: boolean): void;
}

export function createTakeoverTimer({ setTimeout, clearTimeout }: Found, takeOver: () => void): TakeoverTimer {
  let timer: unknown;
  return {
    update(isWanted) {
      if (isWanted) {
        timer ??= setTimeout(takeOver, WAIT_MS);
      } else {
        clearTimeout(timer as never);
        timer = undefined;
      }
    },
  };
}
