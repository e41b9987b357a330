// Finds the period that a date range is compared with. All dates are in UTC.

import { DAY_MS } from "./dates";
import type { Selection } from "./filter";

const HOUR_MS = 3_600_000;

/** A period in milliseconds since the Unix epoch. It includes `from` and excludes `to`. */
interface Period {
  from: number;
  to: number;
}

/**
 * Returns the period of the same length that precedes the selected range. A range without a start, or with a start in
 * the future, has no previous period.
 *
 * If the range is not over, the previous period is shortened to the time that has passed, so that counts can be
 * compared. For example, on 10 March "this month" is compared with 1 to 10 February.
 */
export function previousPeriod({ from, to }: Selection, now: number): Period | null {
  if (from === undefined || from > now) return null;
  const endOfToday = nextMultiple(now, DAY_MS);
  const range = { from, to: to ?? endOfToday };
  const previousFrom = previousStart(range);

  const isOver = now >= range.to;
  if (isOver) return { from: previousFrom, to: range.from };

  // Rounding keeps the request the same for an hour.
  const elapsedMs = nextMultiple(now, HOUR_MS) - range.from;
  // A previous month can be shorter than the elapsed time, and must not overlap the range.
  return {
    from: previousFrom,
    to: Math.min(previousFrom + elapsedMs, range.from),
  };
}

/** Returns the start of the previous period. Months differ in length, so whole months are counted as months. */
function previousStart(range: Period): number {
  const start = new Date(range.from);
  const end = new Date(range.to);
  const isWholeMonths = start.getUTCDate() === 1 && end.getUTCDate() === 1;
  if (!isWholeMonths) {
    const lengthMs = range.to - range.from;
    return range.from - lengthMs;
  }
  const monthCount = 12 * (end.getUTCFullYear() - start.getUTCFullYear()) + end.getUTCMonth() - start.getUTCMonth();
  return startOfMonth(start.getUTCFullYear(), start.getUTCMonth() - monthCount);
}

/** Returns the first millisecond of a month. January is 0, and a negative month is in an earlier year. */
function startOfMonth(year: number, month: number): number {
  // `Date.UTC` would read the years 0 to 99 as 1900 to 1999.
  return new Date(0).setUTCFullYear(year, month, 1);
}

/** Returns the first multiple of `stepMs` after `ms`. */
function nextMultiple(ms: number, stepMs: number): number {
  return (Math.floor(ms / stepMs) + 1) * stepMs;
}
