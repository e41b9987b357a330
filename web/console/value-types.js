// The types of the numbers, durations and times in the console's forms. A field and the request that it feeds use the
// same type, so the value that is shown is the value that is sent.

import { exact } from "./format.js";
import { describeDuration, parseDuration, wireDuration } from "./parse-duration.js";
import { InputError } from "./parse-input.js";
import { parseWhole } from "./parse-number.js";
import { parseTime } from "./parse-time.js";
import { describeTime, LOCAL_ZONE } from "./time-zone.js";

/**
 * Parses a text into the value for the API and its description for the user. Throws an `InputError`.
 * @template T
 * @typedef {(text: string) => {value: T, description: string}} ValueType
 */

/** The window of a campaign that asks each user once. */
export const FOREVER = "forever";
const EARLIEST_SCHEDULE = Date.UTC(2001, 0, 1);

/**
 * @param {number} min
 * @param {number} max
 * @param {string} [unit] In the singular.
 * @returns {ValueType<number>}
 */
export function wholeNumber(min, max, unit) {
  return (text) => {
    const value = parseWhole(text);
    if (value < min || value > max) {
      const range = max === Infinity ? `at least ${exact(min)}` : `from ${exact(min)} to ${exact(max)}`;
      throw new InputError(`must be ${range}, not ${exact(value)}`);
    }
    return { value, description: unit ? `${exact(value)} ${unit}${value === 1 ? "" : "s"}` : exact(value) };
  };
}

export const PRIORITY = wholeNumber(-100, 100);
export const STEPS = wholeNumber(1, 100, "step");
export const USER_COUNT = wholeNumber(1, Infinity, "user");
export const TEXT_LENGTH = wholeNumber(1, 1_000, "character");
export const BATCH_SIZE = wholeNumber(1, 1_000, "outcome");

/** @type {(question: {choices: unknown[], other: boolean}) => ValueType<number>} */
export const selectionCount = ({ choices, other }) => wholeNumber(0, choices.length + Number(other), "choice");

/** @type {ValueType<string>} */
export const DURATION = (text) => {
  const ms = parseDuration(text);
  const value = /^[1-9]\d*(d|h|m|s|ms)$/.test(text) ? text : wireDuration(ms);
  return { value, description: describeDuration(ms) };
};

/** @type {ValueType<string>} */
export const REPEAT_INTERVAL = (text) =>
  /^(forever|never|once)$/i.test(text) ? { value: FOREVER, description: "never repeat" } : DURATION(text);

/** @type {ValueType<number>} */
export const SCHEDULE_TIME = (text) => {
  const { at, isDay } = parseTime(text, { zone: LOCAL_ZONE, now: Date.now() });
  if (at < EARLIEST_SCHEDULE) throw new InputError("the year must be 2001 or later");
  return { value: at, description: `${describeTime(at)}${isDay ? ", the start of the day" : ""}` };
};
