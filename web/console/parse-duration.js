// Parses durations such as `90 days`, `1.5h`, `1h 30m`, `1:30:00` and `PT90M`, and formats them.

import { exact } from "./format.js";
import { AmbiguousInput, InputError, normalize } from "./parse-input.js";
import { parseDecimal, parseWhole } from "./parse-number.js";

const DAY_MS = 86_400_000;
/** Largest first. `wire` is set for the units that the API accepts. */
const UNITS = [
  { name: "year", ms: 365 * DAY_MS, spelling: /^(y|yrs?|years?)$/i },
  { name: "month", ms: 30 * DAY_MS, spelling: /^(mos?|mths?|months?)$/i },
  { name: "week", ms: 7 * DAY_MS, spelling: /^(w|wks?|weeks?)$/i },
  { name: "day", ms: DAY_MS, spelling: /^(d|days?)$/i, wire: "d" },
  { name: "hour", ms: 3_600_000, spelling: /^(h|hrs?|hours?)$/i, wire: "h" },
  { name: "minute", ms: 60_000, spelling: /^(m|mins?|minutes?)$/i, wire: "m" },
  { name: "second", ms: 1_000, spelling: /^(s|secs?|seconds?)$/i, wire: "s" },
  { name: "millisecond", ms: 1, spelling: /^(ms|msecs?|millis|milliseconds?)$/i, wire: "ms" },
];
const WIRE_UNITS = UNITS.filter(({ wire }) => wire);
const PART = /(?:(an?|one) |([.,]?\d(?:[\d.,'’_ ]*\d)?)[ -]?)([a-z]+)\.?(?:,? and |, | |$|(?=\d))/giy;
const ISO = /^P(?=.)(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)W)?(?:(\d+)D)?(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:([\d.]+)S)?)?$/i;
const CLOCK = /^(\d+):([0-5]\d)(?::([0-5]\d))?$/;

/**
 * Returns the duration in milliseconds. A month is 30 days and a year is 365 days.
 * @param {string} text
 */
export function parseDuration(text) {
  const clean = normalize(text);
  const sum = sumOf(clean);
  const ms = Math.round(sum);
  if (ms > Number.MAX_SAFE_INTEGER) throw new InputError(`“${clean}” is too long`);
  if (Number.isNaN(ms)) throw notDuration(clean);
  if (Math.abs(sum - ms) > 0.001) throw new InputError(`“${clean}” is not a whole number of milliseconds`);
  return ms;
}

/** @param {string} text */
const notDuration = (text) => new InputError(`“${text}” is not a duration; try 90 days, 1.5h or 1h 30m`);

/** @param {string} text */
function sumOf(text) {
  if (/^0+$/.test(text)) return 0;
  if (/^\d[\d.,]*$/.test(text)) throw new AmbiguousInput(`add a unit, such as ${text} days or ${text} minutes`);
  const iso = ISO.exec(text);
  if (iso) return iso.slice(1).reduce((sum, amount, index) => sum + Number(amount ?? 0) * UNITS[index].ms, 0);
  const [, first, second, third] = CLOCK.exec(text) ?? [];
  if (third) return ((Number(first) * 60 + Number(second)) * 60 + Number(third)) * 1_000;
  if (first) {
    throw new AmbiguousInput(`“${text}” can be hours or minutes; write ${first}h ${second}m or ${first}m ${second}s`);
  }
  return sumOfParts(text);
}

/** @param {string} text */
function sumOfParts(text) {
  const parts = [...text.matchAll(PART)];
  if (parts.length === 0 || parts.map(([part]) => part).join("") !== text) throw notDuration(text);
  let sum = 0;
  let previous = null;
  for (const [, article, digits = "1", word] of parts) {
    const unit = UNITS.find(({ spelling }) => spelling.test(word));
    if (!unit) throw new InputError(`“${word}” is not a unit; use minutes, hours, days, weeks, months or years`);
    if ((word === "M" && !previous) || (/^m$/i.test(word) && previous?.name === "year")) {
      throw new AmbiguousInput(`“${word}” can be minutes or months; write ${digits} min or ${digits} months`);
    }
    if (previous && unit.ms >= previous.ms) throw new InputError("use each unit once, largest first, as in 1h 30m");
    const amount = article ? 1 : unit.ms === 1 ? parseWhole(digits) : parseDecimal(digits);
    sum += amount * unit.ms;
    previous = unit;
  }
  return sum;
}

/**
 * Formats a duration exactly: `1 hour 30 minutes`.
 * @param {number} ms
 */
export function describeDuration(ms) {
  let left = ms;
  const parts = WIRE_UNITS.flatMap((unit) => {
    const amount = Math.floor(left / unit.ms);
    left %= unit.ms;
    return amount === 0 ? [] : [`${exact(amount)} ${unit.name}${amount === 1 ? "" : "s"}`];
  });
  return parts.join(" ") || "0 seconds";
}

/**
 * Formats a duration for the API: `90m`.
 * @param {number} ms
 */
export function wireDuration(ms) {
  const unit = ms === 0 ? undefined : WIRE_UNITS.find((one) => ms % one.ms === 0);
  return unit ? `${ms / unit.ms}${unit.wire}` : "0s";
}
