// Reads the time at which a user finished, from a cell of another tool's export.
//
// Each tool writes times in its own way, and `Date.parse` guesses, and differs between browsers. So the cell is read
// from left to right in three parts, each of which returns the text after it. For example, `Dec 3, 2026 at 2:05 pm CET`
// has the date `dec 3, 2026`, the time of day `at 2:05 pm` and the zone `cet`. The CLI has the same rules in
// src/cli/input/past_time.rs.

import { type DateOrder, normalize, withYearFirst } from "./dateOrder";
import { readZone } from "./exportZone";

const MONTHS = "january february march april may june july august september october november december".split(" ");
/** How far the clocks of any time zone are ahead of UTC. */
const ZONE_AHEAD_MAX_MS = 14 * 3_600_000;

const INVALID = "is not a valid date. Write it like 2026-12-03 or 2026-12-03 14:05 +01:00.";
const UNKNOWN_ZONE = "has an unknown time zone. Use a name like Europe/Berlin, or an offset like +01:00.";
const FUTURE = "is in the future.";

/** Seconds, milliseconds or microseconds. */
const UNIX_TIME = /^(?<whole>\d{10}|\d{13}|\d{16})(?:[.,](?<fraction>\d*))?$/;
/** The extra words in `3rd of December`. */
const ORDINAL = /(?<=\d)(st|nd|rd|th)\b( of)?/g;
const DATES = [
  // 20261203
  /^(?<year>\d{4})(?<month>\d\d)(?<day>\d\d)(?!\d)/,
  // 2026-12-03 or 2026 Dec 3
  /^(?<year>\d{4})[-/. ]+(?<month>\d\d?|[a-z]{3,})[-/. ]+(?<day>\d\d?)(?![\d:])/,
  // 3 December 2026
  /^(?<day>\d\d?)[-/. ]*(?<month>[a-z]{3,})[-/., ]*(?<year>\d{4})(?![\d:])/,
  // Dec 3, 2026
  /^(?<month>[a-z]{3,})[-/. ]*(?<day>\d\d?)[-/., ]+(?<year>\d{4})(?![\d:])/,
];
/** `14:05`, `t140500`, `at 2:05:00.25 pm` or `2 pm`. */
const CLOCK =
  /^(?:at |t)?(?<hour>\d\d?)(?:[:.]?(?<minute>\d\d)(?::?(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?)?(?: ?(?<half>[ap])\.?m\b\.?)?/;

/** Milliseconds that were read from the start of a text, and the text after them. */
interface Part {
  ms: number;
  rest: string;
}

/** Returns the time in a cell, or the reason why it has none. A time without a zone is in UTC. */
export function readPastTime(cell: string, order: DateOrder, now: number): number | string {
  const text = normalize(cell);
  const unixMs = readUnixTimeMs(text);
  if (unixMs !== undefined) return unixMs <= now ? unixMs : FUTURE;

  const date = readDate(withYearFirst(text, order).replace(ORDINAL, ""));
  const clock = date && readClock(date.rest);
  if (!date || !clock) return INVALID;
  const zone = readZone(clock.rest);
  if (!zone) return /^[[(]?\p{L}/u.test(clock.rest) ? UNKNOWN_ZONE : INVALID;

  const local = date.ms + clock.ms;
  const at = local - zone.offsetMs(local);
  if (Number.isNaN(at) || at < 0) return INVALID;
  if (at <= now) return at;
  // A recent local time in Tokyo is in the future if it is read as UTC.
  return zone.isGuessed && at <= now + ZONE_AHEAD_MAX_MS ? now : FUTURE;
}

function readUnixTimeMs(text: string): number | undefined {
  const { whole, fraction = "" } = UNIX_TIME.exec(text)?.groups ?? {};
  return whole === undefined ? undefined : Number(`${whole}${fraction}000`.slice(0, 13));
}

const textAfter = (match: RegExpExecArray): string => match.input.slice(match[0].length).replace(/^[, ]+/, "");

/** Reads the start of a day in UTC. */
function readDate(text: string): Part | undefined {
  const match = DATES.find((pattern) => pattern.test(text))?.exec(text);
  if (!match) return undefined;
  const { year, month = "", day } = match.groups ?? {};
  const monthIndex = /\d/.test(month) ? Number(month) - 1 : MONTHS.findIndex((name) => name.startsWith(month));
  const ms = new Date(0).setUTCFullYear(Number(year), monthIndex, Number(day));
  // A date that does not exist, such as 30 February, ends up in another month.
  return new Date(ms).getUTCMonth() === monthIndex ? { ms, rest: textAfter(match) } : undefined;
}

/** Reads the time since midnight, which is 0 if the text has none. */
function readClock(text: string): Part | undefined {
  const match = CLOCK.exec(text);
  if (!match) return { ms: 0, rest: text };
  const { hour, minute, second = "0", fraction = "", half } = match.groups ?? {};
  let hours = Number(hour);
  if (half) {
    if (hours < 1 || hours > 12) return undefined;
    hours = (hours % 12) + (half === "p" ? 12 : 0);
  } else if (minute === undefined) {
    return undefined;
  }
  const minutes = Number(minute ?? 0);
  if (hours > 23 || minutes > 59 || Number(second) > 60) return undefined;
  // Unix time has no leap seconds.
  const seconds = Math.min(Number(second), 59);
  const milliseconds = Number(`${fraction}000`.slice(0, 3));
  return { ms: Date.UTC(1970, 0, 1, hours, minutes, seconds, milliseconds), rest: textAfter(match) };
}
