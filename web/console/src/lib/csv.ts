// Writes all of the console's CSV, so that users' text never becomes a spreadsheet formula. The rules match those in
// src/util/export/table.rs. A cell that the node has already escaped does not change.

import Papa from "papaparse";

export interface CsvOptions {
  /** Defaults to a comma. */
  delimiter?: "," | ";";
  /** Quotes every cell, instead of only those that need it. */
  quotesAll?: boolean;
  /** The indexes of the columns that hold JSON. */
  jsonColumns?: number[];
  /** Selects the cells that keep their leading sign, because they are harmless numbers. */
  isSignedNumber?: (cell: string, column: number, row: string[]) => boolean;
}

const SIGN = "[=+\\-@\uff1d\uff0b\uff0d\uff20\ufe66\ufe62\ufe63\ufe6b]";
const PADDING = '[\\s"\\u200b-\\u200f\\u2060]*';
const FORMULA_START = new RegExp(`(?<=^|[;\\n])(?=${PADDING}${SIGN})|^(?=\\r)`, "g");
const AFTER_COMMA = new RegExp(`,(${PADDING})(${SIGN})`, "g");
const CONTROL = /(?!\r?\n)[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;
const JSON_STRING = /"(?:[^"\\]|\\.)*"/g;

const unicodeEscape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** Escapes control characters, and puts an apostrophe wherever a formula could start. */
const escapeText = (text: string): string => text.replace(CONTROL, unicodeEscape).replace(FORMULA_START, "'");

/**
 * Escapes a cell of a file with semicolons. If a spreadsheet splits that file at commas, quotes have no effect and every
 * comma starts a field. A JSON cell keeps its value.
 */
function escapeAfterCommas(cell: string, isJson: boolean): string {
  if (!isJson) return cell.replace(AFTER_COMMA, ",'$1$2");
  return cell.replace(JSON_STRING, (text) =>
    text.replace(AFTER_COMMA, (_, padding: string, sign: string) => `,${padding}${unicodeEscape(sign)}`),
  );
}

/** Returns the rows as CSV, without a line break after the last one. */
export function toCsv(rows: string[][], options: CsvOptions = {}): string {
  const { delimiter = ",", quotesAll = false, jsonColumns = [], isSignedNumber } = options;
  function protect(cell: string, column: number, row: string[]): string {
    if (isSignedNumber?.(cell, column, row)) return cell;
    const escaped = escapeText(cell);
    return delimiter === ";" ? escapeAfterCommas(escaped, jsonColumns.includes(column)) : escaped;
  }
  // Quoting both delimiters keeps the columns aligned in spreadsheets that split at either.
  const quotes = (cell: string): boolean => quotesAll || /[,;]/.test(cell);
  return Papa.unparse(
    rows.map((row) => row.map(protect)),
    { delimiter, quotes },
  );
}
