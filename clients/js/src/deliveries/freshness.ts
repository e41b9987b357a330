/**
 * Tracks whether a page's deliveries are known to be still due (S3).
 *
 * After a sleep, the socket may be dead, and the user may have finished a survey on their phone. So the page raises a
 * *doubt*, which is a random number in its presence. The device then asks the server, and lists the doubt in its status.
 * A status that does not list it was sent before the sleep, and confirms nothing.
 */
import { createSleepWatch } from "../platform/clock.ts";
import type { Found } from "../platform/environment.ts";
import type { Status } from "../protocol/hub.ts";
import type { Freshness } from "./for-views.ts";

/** A hidden page cannot watch its clock, so a longer absence counts as a sleep. */
const AWAY_MAX_MS = 10_000;

export interface FreshnessWatch {
  /** Checks the clock first. */
  current(): Freshness;
  sleepCount(): number;
  /** The latest doubt, if there has been one. */
  doubt(): number | undefined;
  hide(): void;
  /** The page may enter the back/forward cache. The app's listeners can run before the client's when it is restored. */
  unload(): void;
  /** The page is visible again, or was restored. */
  return(): void;
  /** Returns whether the status was sent after the device learned of the latest doubt. */
  update(status: Status): boolean;
  setWatching(isWatching: boolean): void;
}

/** `onSleep` is called when the clock reveals a sleep. */
export function createFreshnessWatch(environment: Found, onSleep: () => void): FreshnessWatch {
  const { now, random } = environment;
  let freshness: Freshness = "confirmed";
  let doubt: number | undefined;
  let sleepCount = 0;
  let leftAt: number | undefined;

  const raise = (cause: Freshness): void => {
    doubt = random();
    if (freshness !== "slept") freshness = cause;
  };

  const sleepWatch = createSleepWatch(environment, () => {
    sleepCount++;
    raise("slept");
    onSleep();
  });

  return {
    current() {
      sleepWatch.check();
      return freshness;
    },
    sleepCount: () => sleepCount,
    doubt: () => doubt,
    hide() {
      leftAt ??= now();
    },
    unload() {
      leftAt ??= now();
      raise("returned");
    },
    return() {
      // A page that was loaded in the background has not been away, but its connection may be just as old.
      const awayMs = now() - (leftAt ?? 0);
      leftAt = undefined;
      raise(awayMs > AWAY_MAX_MS ? "slept" : "returned");
    },
    update({ state, isResting, doubts }) {
      const isAware = doubt === undefined || doubts.includes(doubt);
      if (isAware && state.name === "open" && !isResting) freshness = "confirmed";
      return isAware;
    },
    setWatching: sleepWatch.setWatching,
  };
}
