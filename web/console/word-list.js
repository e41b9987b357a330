// Comma-separated lists. A value that contains a comma is quoted, as in JSON.

import { InputError } from "./parse-input.js";

export const QUOTED = /^"(?:[^"\\]|\\.)*"$/;
const PLAIN = /^[^\s",;]([^,;\r\n]*[^\s,;])?$/;

/**
 * Splits a text at the commas outside quotes. The words keep their quotes.
 * @param {string} text
 */
export function splitWords(text) {
  const words = [];
  for (const [, word, separator] of text.matchAll(/\s*("(?:[^"\\]|\\.)*"|[^,]*?)\s*(,|$)/gy)) {
    words.push(word);
    if (separator === "") break;
  }
  return words;
}

/**
 * @param {string} word
 * @returns {string}
 */
export function unquote(word) {
  if (!QUOTED.test(word)) return word;
  try {
    return JSON.parse(word);
  } catch {
    // A typed backslash is rarely meant as an escape.
    return word.slice(1, -1);
  }
}

/** @param {string} word */
export const quoteIfNeeded = (word) => (PLAIN.test(word) ? word : JSON.stringify(word));

/** @param {string[]} values */
export const formatList = (values) => values.map(quoteIfNeeded).join(", ");

/**
 * Returns the distinct values of a list.
 * @param {string} text
 */
export function parseList(text) {
  const words = splitWords(text).filter((word) => word !== "");
  if (words.length === 0) throw new InputError("enter at least one value");
  if (words.some((word) => word.includes(";") && !QUOTED.test(word))) {
    throw new InputError("separate the values with commas; quote any value that contains a semicolon");
  }
  return [...new Set(words.map(unquote))];
}
