// Converts between instants and the wall-clock time of a zone. A wall-clock time is stored as if it were in UTC.

import { InputError } from "./parse-input.js";

const DAY_MS = 86_400_000;
const MINUTE_MS = 60_000;
const WEEKDAYS = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];

/** The browser's zone. Some browsers report none, or `Etc/Unknown`, if the system's zone is not set. */
export const LOCAL_ZONE = (new Intl.DateTimeFormat().resolvedOptions().timeZone ?? "UTC").replace("Etc/Unknown", "UTC");

/** @type {{zone: string, format: Intl.DateTimeFormat} | null} Creating a formatter is slow. */
let cached = null;

/** @param {string} zone */
function formatOf(zone) {
  try {
    if (cached?.zone !== zone) {
      cached = { zone, format: new Intl.DateTimeFormat("en", { timeZone: zone, timeZoneName: "longOffset" }) };
    }
    return cached.format;
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new InputError(`unknown time zone “${zone}”; use UTC, an offset such as +01:00, or Europe/Berlin`);
  }
}

/**
 * Returns the zone's offset from UTC at an instant, in milliseconds.
 * @param {string} zone
 * @param {number} at
 */
export function offsetAt(zone, at) {
  const [, sign, hours = 0, minutes = 0] = /GMT([+\-−])(\d\d):(\d\d)/.exec(formatOf(zone).format(at)) ?? [];
  return (sign && sign !== "+" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * MINUTE_MS;
}

/**
 * Returns the offsets under which a wall-clock time occurs, earliest instant first. There is none if the clocks skip
 * that time, and there are two if they repeat it.
 * @param {string} zone
 * @param {number} wall
 */
export function offsetsOf(zone, wall) {
  const nearby = new Set([offsetAt(zone, wall - DAY_MS), offsetAt(zone, wall + DAY_MS)]);
  return [...nearby].filter((offset) => offsetAt(zone, wall - offset) === offset);
}

/** @type {(ms: number) => string} */
export const offsetText = (ms) => `${ms < 0 ? "-" : "+"}${new Date(Math.abs(ms)).toISOString().slice(11, 16)}`;

/**
 * Formats an instant for a text field, to the minute. A time that occurs twice gets its offset.
 * @param {number} at
 * @param {string} zone
 */
export function editableTime(at, zone = LOCAL_ZONE) {
  const offset = offsetAt(zone, at);
  const text = new Date(at + offset).toISOString().slice(0, 16).replace("T", " ");
  return offsetsOf(zone, at + offset).length > 1 ? `${text} ${offsetText(offset)}` : text;
}

/**
 * Formats an instant in a zone and in UTC: `Fri 15 Jan 2027, 10:00 Europe/Berlin (09:00 UTC)`.
 * @param {number} at
 * @param {string} zone
 */
export function describeTime(at, zone = LOCAL_ZONE) {
  const [local, utc] = [at + offsetAt(zone, at), at].map((wall) => {
    const [, day, month, year, clock] = new Date(wall).toUTCString().split(" ");
    const date = `${WEEKDAYS[new Date(wall).getUTCDay()]} ${Number(day)} ${month} ${year}`;
    return { date, clock: clock.replace(/:00$/, "") };
  });
  const text = `${local.date}, ${local.clock} ${zone.replaceAll("_", " ")}`;
  if (zone === "UTC") return text;
  return `${text} (${utc.date === local.date ? "" : `${utc.date}, `}${utc.clock} UTC)`;
}
