// Describes conditions and triggers in plain English. The functions are pure.

import { list } from "./format.js";
import { describeDuration, parseDuration } from "./parse-duration.js";
import { attempt } from "./parse-input.js";

/** @typedef {Record<string, unknown>} Condition A condition in the format of the HTTP API. */
/** @typedef {{event: string, match?: Condition | null, count?: number, delay?: string, expires?: string}} Trigger */
/** @typedef {{text: string, joiner?: string}} Phrase `joiner` is set if the text joins several phrases. */

/** @type {Record<string, string>} */
const COMPARISONS = {
  $eq: "is",
  $ne: "is not",
  $gt: "is more than",
  $gte: "is at least",
  $lt: "is less than",
  $lte: "is at most",
  $veq: "is version",
  $vne: "is not version",
  $vgt: "is above version",
  $vgte: "is at least version",
  $vlt: "is below version",
  $vlte: "is at most version",
};
/** @type {Record<string, string>} */
const ORDINAL_SUFFIXES = { one: "st", two: "nd", few: "rd", other: "th" };
const ORDINALS = new Intl.PluralRules("en", { type: "ordinal" });

/**
 * @param {unknown} value
 * @returns {value is Record<string, unknown>}
 */
export const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

/**
 * Returns a sentence without a capital or a full stop: `plan is pro and seats is more than 5`.
 * @param {Condition | null | undefined} condition
 */
export function describeCondition(condition) {
  return conditionPhrase(condition ?? {}).text;
}

/**
 * Returns a phrase that can follow “Shown”: `10 seconds after the 3rd checkout event where total is more than 50`.
 * @param {Trigger} trigger
 */
export function describeTrigger({ event, match, count = 1, delay = "0s" }) {
  const wait = /^0\D*$/.test(delay) ? "right" : durationText(delay);
  const nth = count === 1 ? "first" : `${count}${ORDINAL_SUFFIXES[ORDINALS.select(count)]}`;
  const where = match && Object.keys(match).length > 0 ? ` where ${describeCondition(match)}` : "";
  return `${wait} after the ${nth} ${event} event${where}`;
}

/**
 * @param {Condition} condition
 * @returns {Phrase}
 */
function conditionPhrase(condition) {
  const phrases = Object.entries(condition).map(([name, test]) => {
    if (name === "$not" && isObject(test)) return negate(conditionPhrase(test));
    if ((name === "$and" || name === "$or") && Array.isArray(test) && test.every(isObject)) {
      return join(test.map(conditionPhrase), name.slice(1));
    }
    return attributePhrase(name, test);
  });
  return join(phrases, "and");
}

/**
 * @param {string} name
 * @param {unknown} test
 * @returns {Phrase}
 */
function attributePhrase(name, test) {
  if (!isObject(test)) return { text: `${name} ${predicate("$eq", test)}` };
  const phrases = Object.entries(test).map(([operator, operand]) =>
    operator === "$not" ? negate(attributePhrase(name, operand)) : { text: `${name} ${predicate(operator, operand)}` },
  );
  return join(phrases, "and");
}

/**
 * @param {string} operator
 * @param {unknown} operand
 */
function predicate(operator, operand) {
  if (operand === null && operator === "$eq") return "is not set";
  if (operator === "$exists") return operand ? "is set" : "is not set";
  if (operator === "$olderThan") return `is more than ${durationText(operand)} ago`;
  if (operator === "$newerThan") return `is less than ${durationText(operand)} ago`;
  if ((operator === "$in" || operator === "$nin") && Array.isArray(operand)) {
    const values = [...new Set(withoutTextTwins(operand).map(valueText))];
    const verb = operator === "$in" ? "is" : "is not";
    return `${verb} ${values.length === 0 ? "in an empty list" : list(values, 10, "or")}`;
  }
  return `${Object.hasOwn(COMPARISONS, operator) ? COMPARISONS[operator] : operator} ${valueText(operand)}`;
}

/**
 * The rule builder lists a number or a boolean together with its text, so that both types match.
 * @param {unknown[]} values
 */
function withoutTextTwins(values) {
  const typed = new Set(values.filter((value) => typeof value !== "string").map(String));
  return values.filter((value) => typeof value !== "string" || !typed.has(value));
}

/** @param {unknown} value */
function valueText(value) {
  if (typeof value === "boolean") return value ? "yes" : "no";
  if (typeof value !== "string") return JSON.stringify(value);
  return /^[^\s,()]+$/.test(value) ? value : `“${value}”`;
}

/** @param {unknown} duration */
function durationText(duration) {
  return attempt(() => describeDuration(parseDuration(String(duration)))).value ?? String(duration);
}

/** @type {(phrase: Phrase) => Phrase} */
const negate = ({ text }) => ({ text: `not (${text})` });

/**
 * @param {Phrase[]} phrases
 * @param {string} joiner
 * @returns {Phrase}
 */
function join(phrases, joiner) {
  if (phrases.length <= 1) return phrases[0] ?? { text: "anything matches" };
  const texts = phrases.map((one) => (one.joiner && one.joiner !== joiner ? `(${one.text})` : one.text));
  return { text: texts.join(` ${joiner} `), joiner };
}
