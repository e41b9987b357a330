// Finds the period that a date range is compared with.

import { DAY_MS } from "./dates";
import type { Selection } from "./filter";

const HOUR_MS = 3_600_000;

/** Counts the months since the year 0, or returns null if no month starts at `ms`. */
function monthStartingAt(ms: number): number | null {
  const date = new Date(ms);
  return date.getUTCDate() === 1 ? 12 * date.getUTCFullYear() + date.getUTCMonth() : null;
}

/**
 * Returns as many days or calendar months before the range. If the range is not over, the result is shortened to the
 * time that has passed, so that counts can be compared. Without a start, there is no previous period.
 */
export function previousPeriod({ from, to }: Selection, now: number): { from: number; to: number } | null {
  if (from === undefined || from > now) return null;
  const end = to ?? (Math.floor(now / DAY_MS) + 1) * DAY_MS;
  const [first, next] = [monthStartingAt(from), monthStartingAt(end)];
  const start = first === null || next === null ? from - (end - from) : Date.UTC(2000, 2 * first - next - 12 * 2000);
  // Rounding keeps the request the same for an hour.
  const elapsedMs = (Math.floor(now / HOUR_MS) + 1) * HOUR_MS - from;
  return { from: start, to: now < end ? Math.min(from, start + elapsedMs) : from };
}
