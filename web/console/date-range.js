// The date range of the results page. All days are UTC days, like the periods of the summary.

export const DAY_MS = 86_400_000;
export const FIRST_DAY = "1970-01-01";
export const LAST_DAY = "9999-12-31";

/**
 * @typedef {object} DateRange
 * @property {string} preset A key of `PRESETS`.
 * @property {string} from The first day as `YYYY-MM-DD`, or empty for no limit. Used only by the `custom` preset.
 * @property {string} to The last day, inclusive, in the same form.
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

/**
 * Returns the first and last day of a range. Presets end today.
 * @param {DateRange} range
 * @param {number} now
 */
export function daysOf({ preset, from, to }, now) {
  if (preset === "custom") return { from, to };
  const { days } = PRESETS[preset];
  return days ? { from: dayOf(now - (days - 1) * DAY_MS), to: dayOf(now) } : { from: "", to: "" };
}

/**
 * Returns why the days are not a valid range, or an empty string.
 * @param {{from: string, to: string}} days
 */
export function rangeError({ from, to }) {
  const isInvalid = (/** @type {string} */ day) => day !== "" && (day.length !== LAST_DAY.length || day < FIRST_DAY);
  if (isInvalid(from) || isInvalid(to)) return "Enter a four-digit year, 1970 or later.";
  if (from && to && from > to) return `The From date (${from}) is after the To date (${to}). Change one of them.`;
  return "";
}

/**
 * Converts valid days to the API's query parameters, where `to` is exclusive.
 * @param {{from: string, to: string}} days
 * @returns {Record<string, string>}
 */
export function rangeQuery({ from, to }) {
  return {
    ...(from ? { from: String(Date.parse(from)) } : {}),
    ...(to ? { to: String(Date.parse(to) + DAY_MS) } : {}),
  };
}
