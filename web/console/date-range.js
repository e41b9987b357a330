// The date range of the results page. Dates and times without a zone are in UTC, like the periods of the summary.

import { attempt } from "./parse-input.js";
import { parseTime } from "./parse-time.js";
import { describeTime } from "./time-zone.js";

export const DAY_MS = 86_400_000;

/**
 * @typedef {object} DateRange
 * @property {string} preset A key of `PRESETS`.
 * @property {string} from The start as typed, or empty for no limit. Used only by the `custom` preset.
 * @property {string} to The end as typed. A date without a time includes that day.
 * @property {number} [typedAt] The time that `today` and `2 hours ago` refer to.
 *
 * @typedef {"from" | "to"} End
 */

/** @type {Record<string, {label: string, days?: number}>} */
export const PRESETS = {
  all: { label: "All time" },
  today: { label: "Today", days: 1 },
  week: { label: "Last 7 days", days: 7 },
  month: { label: "Last 30 days", days: 30 },
  quarter: { label: "Last 90 days", days: 90 },
  year: { label: "Last 365 days", days: 365 },
  custom: { label: "Custom" },
};

/** @type {(at: number) => string} */
const dayOf = (at) => new Date(at).toISOString().slice(0, 10);

/** @type {End[]} */
const ENDS = ["from", "to"];
const LABELS = { from: "From", to: "To" };

/** @type {(end: End, text: string, now?: number) => {at: number, isDay: boolean}} */
const parseEnd = (end, text, now = Date.now()) => parseTime(text, { zone: "UTC", now, isEnd: end === "to" });

/**
 * Returns the ends of a range as UTC days or, where a time or zone was typed, as ISO 8601 times. Invalid text is
 * returned unchanged. Presets end today.
 * @param {DateRange} range
 * @param {number} now
 */
export function daysOf(range, now) {
  if (range.preset !== "custom") {
    const { days } = PRESETS[range.preset];
    return days ? { from: dayOf(now - (days - 1) * DAY_MS), to: dayOf(now) } : { from: "", to: "" };
  }
  const [from, to] = ENDS.map((end) => {
    const { value } = attempt(() => parseEnd(end, range[end], range.typedAt));
    if (!value) return range[end].trim();
    const { at, isDay } = value;
    return isDay && at % DAY_MS === 0 ? dayOf(end === "to" ? at - DAY_MS : at) : new Date(at).toISOString();
  });
  return { from, to };
}

/**
 * Returns why the range is not valid, or an empty string.
 * @param {{from: string, to: string}} days
 * @param {End[]} ends The ends to check.
 */
export function rangeError(days, ends = ENDS) {
  for (const end of ends.filter((one) => days[one])) {
    const { error } = attempt(() => parseEnd(end, days[end]));
    if (error) return `${LABELS[end]}: ${error}.`;
  }
  const { from, to } = ends.length > 1 ? rangeQuery(days) : { from: "", to: "" };
  if (!from || !to || Number(from) < Number(to)) return "";
  return `The From date (${days.from}) is after the To date (${days.to}). Change one of them.`;
}

/**
 * Converts a valid range to the API's query parameters, where `to` is exclusive.
 * @param {{from: string, to: string}} days
 * @returns {Record<string, string>}
 */
export function rangeQuery(days) {
  return Object.fromEntries(ENDS.filter((end) => days[end]).map((end) => [end, String(parseEnd(end, days[end]).at)]));
}

/**
 * Describes a valid range in the user's zone and in UTC. Empty if the range has no limits.
 * @param {{from: string, to: string}} days
 */
export function describeRange(days) {
  const { from, to } = rangeQuery(days);
  const parts = [from && `from ${describeTime(Number(from))}`, to && `until ${describeTime(Number(to))}`];
  return from || to ? `Read as ${parts.filter(Boolean).join(" ")}` : "";
}
