/**
 * Schedules the device's `defer` messages. The server can lose a request or its grant in a failover, so a request for a
 * delivery with a group or a missing target is repeated until its grant arrives.
 */
import type { Found } from "../platform/environment.ts";
import { type DeferMessage, type GrantMessage, type Key, keyOf, type OfferMessage } from "../protocol/wire.ts";

/** The delay before a request is repeated. It doubles each time, because a grant can take days. */
const REPEAT_FIRST_MS = 2_000;
const REPEAT_MAX_MS = 15 * 60_000;
/** The delay before another attempt to send a request that had to wait. */
const BLOCKED_MS = 100;

interface Schedule {
  readonly request: number;
  /** An update can change the mode, and the request then starts to be repeated. */
  readonly resume: OfferMessage["resume"];
  dueAt: number;
  delayMs: number;
}

export interface Deferrals {
  /** Calls `send` for each request that is due. `send` returns false if the request must wait. */
  sendDue(requests: readonly [DeferMessage, OfferMessage][], send: (request: DeferMessage) => boolean): void;
  granted(grant: GrantMessage): void;
  /** Sends the delivery's request again, because the server has cleared its deferral. */
  repeat(key: Key): void;
  /** Stops the timer. The next `sendDue` sends every request. */
  reset(): void;
}

/** `wake` is called when `sendDue` should run again. */
export function createDeferrals({ now, setTimeout, clearTimeout }: Found, wake: () => void): Deferrals {
  let schedules = new Map<string, Schedule>();
  let timer: unknown;

  const wakeIn = (ms: number): void => {
    clearTimeout(timer as never);
    if (ms < Infinity) timer = setTimeout(wake, ms);
  };

  return {
    sendDue(requests, send) {
      const previous = schedules;
      schedules = new Map();
      let nextAt = Infinity;
      for (const [message, { resume }] of requests) {
        const { request } = message;
        const known = previous.get(keyOf(message));
        const schedule: Schedule = known?.request === request && known.resume === resume ? known : { request, resume, dueAt: 0, delayMs: REPEAT_FIRST_MS };
        schedules.set(keyOf(message), schedule);
        if (schedule.dueAt <= now() && send(message)) {
          schedule.dueAt = resume === "after_grant" || message.missing ? now() + schedule.delayMs : Infinity;
          schedule.delayMs = Math.min(schedule.delayMs * 2, REPEAT_MAX_MS);
        }
        nextAt = Math.min(nextAt, schedule.dueAt);
      }
      wakeIn(Math.max(nextAt - now(), BLOCKED_MS));
    },
    granted(grant) {
      const schedule = schedules.get(keyOf(grant));
      if (schedule?.request === grant.request) schedule.dueAt = Infinity;
    },
    repeat(key) {
      if (schedules.delete(keyOf(key))) wakeIn(0);
    },
    reset() {
      schedules.clear();
      wakeIn(Infinity);
    },
  };
}
