// The error type and the text cleanup that the number, duration and time parsers share. The CLI follows the same rules:
// both are tested with `tests/inputs/cases.json`.

/** The text is not a valid value. The message names the cause and the fix. */
export class InputError extends Error {}

/** The text has more than one meaning. */
export class AmbiguousInput extends InputError {}

const INPUT_MAX_CHARS = 200;
const FULL_WIDTH_OFFSET = 0xfee0;

/**
 * Converts full-width characters, minus signs and spaces to ASCII, and removes invisible marks.
 * @param {string} text
 */
export function normalize(text) {
  if (text.length > INPUT_MAX_CHARS) throw new InputError(`enter at most ${INPUT_MAX_CHARS} characters`);
  return text
    .replace(/[\uff01-\uff5e]/g, (wide) => String.fromCharCode(wide.charCodeAt(0) - FULL_WIDTH_OFFSET))
    .replace(/[\u2010-\u2013\u2212]/g, "-")
    .replace(/\p{Cf}/gu, "")
    .replace(/\s+/g, " ")
    .trim();
}

/**
 * Runs a parser, and returns its value or its error message.
 * @template T
 * @param {() => T} parse
 * @returns {{value: T, error?: undefined} | {value?: undefined, error: string}}
 */
export function attempt(parse) {
  try {
    return { value: parse() };
  } catch (error) {
    if (error instanceof InputError) return { error: error.message };
    throw error;
  }
}
