// The operators of the rule builder. A test is the part of a condition that follows an attribute's name.

import { isObject, parseExactJson } from "@/lib/json";
import { BAD_INPUT, parseDuration, parseList, quote, unquote } from "../values";

interface ValueType {
  /** Returns the operand, or undefined if the text is incomplete. Throws if it is invalid. */
  parse: (text: string) => unknown;
  /** Returns null for an operand that this input cannot show. */
  format: (operand: unknown) => string | null;
}

const LITERAL = /^(true|false|null|-?(0|[1-9]\d*)(\.\d+)?)$/;
const VERSION = /^v?\d+(\.\w+)*([-+][\w.+-]+| \(\w+\))?$/i;

const isScalar = (value: unknown): boolean => ["string", "number", "boolean"].includes(typeof value);
const textsOf = (list: unknown): string[] =>
  Array.isArray(list) && list.every(isScalar) ? [...new Set(list.map(String))].map(quote) : [];
const ifMatches =
  (pattern: RegExp) =>
  (operand: unknown): string | null =>
    typeof operand === "string" && pattern.test(operand) ? operand : null;

function parseNumber(text: string): number {
  if (Math.abs(Number(text)) <= Number.MAX_SAFE_INTEGER) return Number(text);
  throw new Error(text === BAD_INPUT ? "Enter a number." : "This number is too large for a rule. Enter it as JSON.");
}

const VALUE_TYPES = {
  text: { parse: unquote, format: (operand) => (typeof operand === "string" ? quote(operand) : null) },
  listOfOne: {
    parse: (text) => [unquote(text)],
    format: (operand) => (textsOf(operand).length === 1 ? textsOf(operand).join() : null),
  },
  list: { parse: parseList, format: (operand) => textsOf(operand).join(", ") || null },
  number: { parse: parseNumber, format: (operand) => (typeof operand === "number" ? String(operand) : null) },
  date: { parse: (text) => (text === BAD_INPUT ? undefined : text), format: ifMatches(/^\d{4}-\d\d-\d\d$/) },
  duration: {
    parse: (text) => parseDuration(text, { min: "0s", max: "36500d" }),
    format: ifMatches(/^\d+(d|h|m|s|ms)$/),
  },
  version: {
    parse: (text) => {
      if (!VERSION.test(text)) throw new Error("Enter a version, such as 2.10.0.");
      return text.replace(/^V/, "v");
    },
    format: ifMatches(VERSION),
  },
  literal: {
    parse: (text) => (LITERAL.test(text) ? parseExactJson(text) : unquote(text)),
    format: (operand) => (operand === null || isScalar(operand) ? JSON.stringify(operand) : null),
  },
} satisfies Record<string, ValueType>;

export interface Operator {
  label: string;
  /** The nested API operators around the operand. Plain equality has none. */
  keys: string[];
  /** The type of the value input, or the fixed operand of an operator without an input. */
  operand: keyof typeof VALUE_TYPES | boolean;
}

const IS: Operator = { label: "is", keys: [], operand: "text" };

export const OPERATOR_GROUPS: Record<string, Operator[]> = {
  Text: [
    IS,
    { label: "is not", keys: ["$nin"], operand: "listOfOne" },
    { label: "is one of", keys: ["$in"], operand: "list" },
    { label: "is none of", keys: ["$nin"], operand: "list" },
    { label: "contains", keys: ["$contains"], operand: "text" },
    { label: "does not contain", keys: ["$not", "$contains"], operand: "text" },
    { label: "starts with", keys: ["$startsWith"], operand: "text" },
    { label: "ends with", keys: ["$endsWith"], operand: "text" },
  ],
  Number: [
    { label: "equals", keys: [], operand: "number" },
    { label: "is more than", keys: ["$gt"], operand: "number" },
    { label: "is at least", keys: ["$gte"], operand: "number" },
    { label: "is less than", keys: ["$lt"], operand: "number" },
    { label: "is at most", keys: ["$lte"], operand: "number" },
  ],
  "Yes or no": [
    { label: "is yes", keys: [], operand: true },
    { label: "is no", keys: [], operand: false },
  ],
  Date: [
    { label: "is older than", keys: ["$olderThan"], operand: "duration" },
    { label: "is newer than", keys: ["$newerThan"], operand: "duration" },
    { label: "is before", keys: ["$lt"], operand: "date" },
    { label: "is on or after", keys: ["$gte"], operand: "date" },
  ],
  Version: [
    { label: "is version", keys: ["$veq"], operand: "version" },
    { label: "is not version", keys: ["$vne"], operand: "version" },
    { label: "is above version", keys: ["$vgt"], operand: "version" },
    { label: "is at least version", keys: ["$vgte"], operand: "version" },
    { label: "is below version", keys: ["$vlt"], operand: "version" },
    { label: "is at most version", keys: ["$vlte"], operand: "version" },
  ],
  "Any type": [
    { label: "is set", keys: ["$exists"], operand: true },
    { label: "is not set", keys: ["$exists"], operand: false },
    { label: "is exactly", keys: ["$eq"], operand: "literal" },
    { label: "is not exactly", keys: ["$ne"], operand: "literal" },
  ],
};

export const OPERATORS = Object.values(OPERATOR_GROUPS).flat();

export const findOperator = (label: string): Operator => OPERATORS.find((operator) => operator.label === label) ?? IS;

/** Throws if the value is missing or invalid. */
export function buildTest({ keys, operand }: Operator, text: string): unknown {
  let value: unknown = operand;
  if (typeof operand === "string") value = text.trim() === "" ? undefined : VALUE_TYPES[operand].parse(text.trim());
  if (value === undefined) throw new Error(operand === "date" ? "Enter a complete date." : "Enter a value.");
  return keys.reduceRight((inner, key) => ({ [key]: inner }), value);
}

/** Returns the operator and the value that show a test, or null if the builder has none. */
export function readTest(test: unknown): { operator: string; value: string } | null {
  for (const { label, keys, operand } of OPERATORS) {
    const inner = keys.reduce(
      (outer, key) => (isObject(outer) && Object.keys(outer).length === 1 ? outer[key] : undefined),
      test,
    );
    if (typeof operand === "boolean" && inner === operand) return { operator: label, value: "" };
    const value = typeof operand === "string" ? VALUE_TYPES[operand].format(inner) : null;
    if (value !== null) return { operator: label, value };
  }
  return null;
}

/** Returns whether the input of an operator can show a text that was typed for another one. */
export function canShow({ operand }: Operator, text: string): boolean {
  if (operand === "number") return /^-?\d*\.?\d+$/.test(text);
  if (operand === "duration") return /^[\d.]+(d|h|m|s|ms)?$/.test(text);
  return operand === "date" ? VALUE_TYPES.date.format(text) !== null : !text.startsWith(BAD_INPUT);
}
