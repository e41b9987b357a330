// Keeps users' text from becoming a spreadsheet formula. The rules match those in src/util/export/table.rs.

const SIGN = "[=+\\-@\uff1d\uff0b\uff0d\uff20\ufe66\ufe62\ufe63\ufe6b]";
const PADDING = '[\\s"\\u200b-\\u200f\\u2060]*';
const FORMULA_START = new RegExp(`(?<=^|[;\\n])(?=${PADDING}${SIGN})|^(?=\\r)`, "g");
const AFTER_COMMA = new RegExp(`,(${PADDING})(${SIGN})`, "g");
const CONTROL = /(?!\r?\n)[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;
const JSON_STRING = /"(?:[^"\\]|\\.)*"/g;

const unicodeEscape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** Escapes control characters, and puts an apostrophe wherever a formula could start. */
export const escapeText = (text: string): string => text.replace(CONTROL, unicodeEscape).replace(FORMULA_START, "'");

/**
 * Escapes a cell of a file with semicolons. If a spreadsheet splits that file at commas, quotes have no effect and every
 * comma starts a field. A JSON cell keeps its value.
 */
export function escapeAfterCommas(cell: string, isJson: boolean): string {
  if (!isJson) return cell.replace(AFTER_COMMA, ",'$1$2");
  return cell.replace(JSON_STRING, (text) =>
    text.replace(AFTER_COMMA, (_, padding: string, sign: string) => `,${padding}${unicodeEscape(sign)}`),
  );
}
