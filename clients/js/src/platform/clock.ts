/**
 * Time on a device that sleeps, and whose user can set the clock.
 *
 * The wall clock runs during sleep, but can be set back. `performance.now()` cannot be set, but stops during sleep.
 * Comparing the two reveals both.
 */
import type { Found } from "./environment.ts";

/** A smaller difference between the two clocks is noise. */
const NOISE_MS = 1000;

/** A timer that is off by this much means that the device has slept. */
const SLEEP_MS = 3000;

const WATCH_EVERY_MS = 1000;

interface Reading {
  readonly wallMs: number;
  readonly uptimeMs: number | undefined;
}

const read = ({ now, uptime }: Found): Reading => ({ wallMs: now(), uptimeMs: uptime?.() });

/** Returns how much further the wall clock has moved than the uptime. Without an uptime, only a step back is noticed. */
function driftBetween(before: Reading, after: Reading): number {
  const wallMs = after.wallMs - before.wallMs;
  if (before.uptimeMs === undefined || after.uptimeMs === undefined) return Math.min(wallMs, 0);
  return wallMs - (after.uptimeMs - before.uptimeMs);
}

/** Returns a function that reads the wall clock, and the sum of its steps back so far. */
function watchStepsBack(environment: Found): () => { readonly wallMs: number; readonly correctionMs: number } {
  let last = read(environment);
  let correctionMs = 0;
  return () => {
    const next = read(environment);
    const driftMs = driftBetween(last, next);
    if (driftMs < -NOISE_MS) correctionMs -= driftMs;
    last = next;
    return { wallMs: next.wallMs, correctionMs };
  };
}

/** Returns a clock in milliseconds that counts sleep, and continues if the wall clock is set back. */
export function createSteadyClock(environment: Found): () => number {
  const readClock = watchStepsBack(environment);
  return () => {
    const { wallMs, correctionMs } = readClock();
    return wallMs + correctionMs;
  };
}

/** The latest of several past times on the wall clock, or 0 for none. It keeps its age if the clock is set back. */
export interface LatestTime {
  record(wallMs: number): void;
  get(): number;
}

export function createLatestTime(environment: Found): LatestTime {
  const readClock = watchStepsBack(environment);
  let steadyMs = 0;
  return {
    record(wallMs) {
      const clock = readClock();
      // A stored time is in the future if the clock was set back since.
      if (wallMs) steadyMs = Math.max(steadyMs, Math.min(wallMs, clock.wallMs) + clock.correctionMs);
    },
    get: () => steadyMs && steadyMs - readClock().correctionMs,
  };
}

export interface SleepWatch {
  /** Calls `onSleep` now if the device has slept since the last check. */
  check(): void;
  /** Starts or stops the timer. Without it, a sleep is noticed only at a check, and only if the uptime has stopped. */
  setWatching(isWatching: boolean): void;
}

/** A sleep can come without any event, so a timer compares the clocks. */
export function createSleepWatch(environment: Found, onSleep: () => void): SleepWatch {
  const { now, setTimeout, clearTimeout } = environment;
  let last = read(environment);
  let timer: unknown;
  let dueAt: number | undefined;

  const startTimer = (): void => {
    clearTimeout(timer as never);
    dueAt = now() + WATCH_EVERY_MS;
    timer = setTimeout(() => check(true), WATCH_EVERY_MS);
  };

  const check = (hasFired = false): void => {
    const next = read(environment);
    const isLate = dueAt !== undefined && next.wallMs - dueAt >= SLEEP_MS;
    const hasSlept = isLate || Math.abs(driftBetween(last, next)) >= SLEEP_MS;
    last = next;
    if (hasFired || isLate) startTimer();
    if (hasSlept) onSleep();
  };

  return {
    check: () => check(),
    setWatching(isWatching) {
      if (isWatching && dueAt === undefined) startTimer();
      if (isWatching) return;
      clearTimeout(timer as never);
      dueAt = undefined;
    },
  };
}
