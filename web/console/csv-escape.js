// Keeps respondents' text from becoming a formula in the parts of a CSV file that the console writes itself. The rules
// match the node's, in `src/http/export/table.rs`.

const SIGN = "[=+\\-@\uff1d\uff0b\uff0d\uff20\ufe66\ufe62\ufe63\ufe6b]";
const PADDING = '[\\s"\\u200b-\\u200f\\u2060]*';
const FIELD_START = new RegExp(`(?<=^|[;\\n])(?=${PADDING}${SIGN})|^(?=\\r)`, "g");
const AFTER_COMMA = new RegExp(`,(${PADDING})(${SIGN})`, "g");
const ESCAPE = new RegExp(`(?<=^|[,;\\n])'(?=${PADDING}${SIGN})|^'(?=\\t)`, "g");
const CONTROL = /(?!\r?\n)[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;
const JSON_STRING = /"(?:[^"\\]|\\.)*"/g;

/** @type {(character: string) => string} */
const unicodeEscape = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/**
 * Escapes control characters, and puts an apostrophe wherever a spreadsheet could start a field with a formula.
 * @param {string} text
 */
export function escapeText(text) {
  return text.replace(CONTROL, unicodeEscape).replace(FIELD_START, "'");
}

/**
 * Removes the apostrophes that an export added, so that its user IDs can be read back.
 * @param {string} text
 */
export function unescapeText(text) {
  return text.includes("'") ? text.replace(ESCAPE, "") : text;
}

/**
 * Escapes a cell for a file that is separated by semicolons. If a spreadsheet splits such a file at commas, the quotes
 * have no effect and every comma starts a new field. A JSON cell keeps its value.
 * @param {string} cell
 * @param {boolean} isJson
 */
export function escapeAfterCommas(cell, isJson) {
  if (!isJson) return cell.replace(AFTER_COMMA, ",'$1$2");
  return cell.replace(JSON_STRING, (string) =>
    string.replace(AFTER_COMMA, (_, padding, sign) => `,${padding}${unicodeEscape(sign)}`),
  );
}
