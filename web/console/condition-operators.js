// The operators of the rule builder, and their conversion to and from the tests in a condition.

import { list } from "./format.js";
import { describeDuration, parseDuration } from "./parse-duration.js";
import { attempt, InputError, normalize } from "./parse-input.js";
import { parseDecimal } from "./parse-number.js";
import { isObject } from "./targeting-text.js";
import { DURATION } from "./value-types.js";
import { formatList, parseList, unquote } from "./word-list.js";

/**
 * @typedef {object} Input The value field of an operator.
 * @property {import("./value-types.js").ValueType<unknown>} type Parses the field's text into the operand.
 * @property {(operand: unknown) => string | null} format Returns null for an operand that the field cannot show.
 * @property {string} example
 */
/**
 * @typedef {object} Operator
 * @property {string} label
 * @property {string} group
 * @property {string} [wire] The API's operator. Without it, the operand is sent as a bare value.
 * @property {Input} [input]
 * @property {unknown} [operand] The fixed operand of an operator without an input.
 */

/** Matches a value such as `>5`, which is almost certainly meant as a comparison. */
export const COMPARISON = /^(?:(?:[<>]=?|[≤≥]|=[<>=]?)\s*[-+.]?\d|!=)/;

/**
 * `$in` compares stored attributes by type, and the author cannot know whether the app sends 5 or "5".
 * @param {string} text
 * @returns {unknown[]}
 */
function withTypedTwin(text) {
  if (text === "true" || text === "false") return [text, text === "true"];
  const number = Number(text);
  return String(number) === text && Math.abs(number) <= Number.MAX_SAFE_INTEGER ? [text, number] : [text];
}

/** @param {unknown} operand */
function textsOf(operand) {
  const isScalar = (/** @type {unknown} */ value) => ["string", "number", "boolean"].includes(typeof value);
  return Array.isArray(operand) && operand.every(isScalar) ? [...new Set(operand.map(String))] : [];
}

/**
 * Formats a duration of the API as a text that parses back to the same duration.
 * @param {string} duration
 */
export function editableDuration(duration) {
  return attempt(() => describeDuration(parseDuration(duration)).replaceAll(",", "")).value ?? duration;
}

/** @type {Input} */
const TEXT = {
  type: (text) => {
    if (COMPARISON.test(text)) throw new InputError("choose an operator such as “is more than”, and enter only the value");
    return { value: withTypedTwin(unquote(text)), description: `“${unquote(text)}”` };
  },
  format: (operand) => {
    const texts = textsOf(operand);
    if (texts.length !== 1) return null;
    return /^[^\s"](.*\S)?$/.test(texts[0]) ? texts[0] : JSON.stringify(texts[0]);
  },
  example: "pro",
};

/** @type {Input} */
const LIST = {
  type: (text) => {
    const values = parseList(text);
    const quoted = values.map((value) => `“${value}”`);
    return { value: values.flatMap(withTypedTwin), description: list(quoted, 6, "or") };
  },
  format: (operand) => formatList(textsOf(operand)) || null,
  example: "pro, team",
};

/** @type {Input} */
const NUMBER = {
  type: (text) => {
    const value = parseDecimal(text);
    return { value, description: value.toLocaleString("en", { maximumFractionDigits: 20 }) };
  },
  // Three decimals would be ambiguous with a group of thousands.
  format: (operand) => (typeof operand === "number" ? String(operand).replace(/\.\d{3}$/, "$&0") : null),
  example: "5",
};

/** @type {Input} */
const AGE = {
  type: (text) => {
    const { value, description } = DURATION(text.replace(/\s+ago$/i, ""));
    return { value, description: `${description} ago` };
  },
  format: (operand) => (typeof operand === "string" ? editableDuration(operand) : null),
  example: "30 days",
};

/** @type {Input} */
const VERSION = {
  type: (text) => {
    const value = normalize(text).replace(/^V/, "v");
    if (!/^v?\d+(\.\w+)*([-+][\w.+-]+)?$/.test(value)) throw new InputError(`“${text}” is not a version; try 2.10.0`);
    return { value, description: `version ${value}` };
  },
  format: (operand) => (typeof operand === "string" ? operand : null),
  example: "2.10.0",
};

/**
 * Text operators use `$in`, because it also matches one value of a list or of a tag with several values.
 * @type {Record<string, Operator>}
 */
export const OPERATORS = {
  is: { group: "Text", label: "is", wire: "$in", input: TEXT },
  isNot: { group: "Text", label: "is not", wire: "$nin", input: TEXT },
  oneOf: { group: "Text", label: "is one of", wire: "$in", input: LIST },
  noneOf: { group: "Text", label: "is none of", wire: "$nin", input: LIST },
  equals: { group: "Number", label: "equals", input: NUMBER },
  moreThan: { group: "Number", label: "is more than", wire: "$gt", input: NUMBER },
  atLeast: { group: "Number", label: "is at least", wire: "$gte", input: NUMBER },
  lessThan: { group: "Number", label: "is less than", wire: "$lt", input: NUMBER },
  atMost: { group: "Number", label: "is at most", wire: "$lte", input: NUMBER },
  yes: { group: "Yes or no", label: "is yes", wire: "$in", operand: [true, "true", "yes"] },
  no: { group: "Yes or no", label: "is no", wire: "$in", operand: [false, "false", "no"] },
  olderThan: { group: "Date", label: "is older than", wire: "$olderThan", input: AGE },
  newerThan: { group: "Date", label: "is newer than", wire: "$newerThan", input: AGE },
  version: { group: "Version", label: "is version", wire: "$veq", input: VERSION },
  notVersion: { group: "Version", label: "is not version", wire: "$vne", input: VERSION },
  aboveVersion: { group: "Version", label: "is above version", wire: "$vgt", input: VERSION },
  minVersion: { group: "Version", label: "is at least version", wire: "$vgte", input: VERSION },
  belowVersion: { group: "Version", label: "is below version", wire: "$vlt", input: VERSION },
  maxVersion: { group: "Version", label: "is at most version", wire: "$vlte", input: VERSION },
  set: { group: "Any type", label: "is set", wire: "$exists", operand: true },
  notSet: { group: "Any type", label: "is not set", wire: "$exists", operand: false },
};

/**
 * Returns the operator and the value text that show a test, or null if the builder has none.
 * @param {unknown} test A bare value, or an object with one operator.
 * @returns {{operator: string, value: string} | null}
 */
export function readTest(test) {
  const [wire, operand] = canonical(test);
  const candidates = Object.entries(OPERATORS).filter(([, one]) => one.wire === wire);
  const fixed = candidates.find(([, one]) => !one.input && JSON.stringify(one.operand) === JSON.stringify(operand));
  if (fixed) return { operator: fixed[0], value: "" };
  for (const [operator, { input }] of candidates) {
    const value = input?.format(operand);
    if (value && attempt(() => input?.type(value)).error === undefined) return { operator, value };
  }
  return null;
}

/**
 * Converts the other ways to write an equality to the one that the builder uses.
 * @param {unknown} test
 * @returns {[string | undefined, unknown]}
 */
function canonical(test) {
  const [wire, operand] = isObject(test) ? Object.entries(test)[0] : ["$eq", test];
  if (wire === "$ne") return ["$nin", [operand]];
  if (wire !== "$eq") return [wire, operand];
  if (typeof operand === "boolean") return ["$in", OPERATORS[operand ? "yes" : "no"].operand];
  return typeof operand === "number" ? [undefined, operand] : ["$in", [operand]];
}
