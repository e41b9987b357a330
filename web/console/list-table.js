// Splits a pasted or uploaded list into rows and cells.

import { unescapeText } from "./csv-escape.js";

/**
 * @typedef {object} Table
 * @property {string[][]} rows The rows that are not empty.
 * @property {number[]} numbers The number of each of these rows, as a spreadsheet shows it.
 * @property {string | null} broken Why the text is not a valid table.
 */

const SEPARATOR_LINE = /^"?sep=(.)"?[,;\t]*\n/i;
/** The decimal comma of a number in scientific notation, which does not separate cells. */
const DECIMAL_COMMA = /(?<=\b\d),(?=\d+E\+\d)/g;
/** Exports write `="007"` to keep leading zeros. */
const TEXT_FORMULA = /^="(.*)"$/;
const OTHER_FORMAT = /^\s*(<(\?xml|!doctype|html|table)|\{\\rtf|\[\s*("|\{|\d+\s*,)|\{\s*")/i;
/** The start or the end of a Markdown code block. */
const FENCE = /^ *(```|~~~).*/gm;
const SAMPLE_CHARS = 10_000;

/**
 * @param {string} input
 * @param {(cells: string[]) => boolean} isHeader Helps to choose the separator.
 * @returns {Table}
 */
export function readTable(input, isHeader) {
  const whole = input.replace(/^\ufeff/, "").replace(/\r\n?/g, "\n").replace(FENCE, "");
  if (OTHER_FORMAT.test(whole)) {
    return { rows: [], numbers: [], broken: "this is JSON, XML, HTML or RTF; use CSV, or one ID per line" };
  }
  const declared = SEPARATOR_LINE.exec(whole);
  const text = whole.slice(declared?.[0].length).replace(DECIMAL_COMMA, ".");
  return split(text, declared?.[1] ?? separatorOf(text, isHeader));
}

/**
 * Prefers a separator that reveals a header, and then the one that splits the most lines. A bar is common inside IDs,
 * so it counts only with a header.
 * @param {string} text
 * @param {(cells: string[]) => boolean} isHeader
 */
function separatorOf(text, isHeader) {
  const sample = text.slice(0, SAMPLE_CHARS);
  const candidates = ["\t", ";", ",", "|"].map((separator) => {
    const rows = split(sample, separator).rows.filter((row) => row.length > 1);
    const hasHeader = isHeader(rows[0] ?? []) || (separator !== "|" && rows.slice(0, 5).some(isHeader));
    const count = separator === "|" && !hasHeader ? 0 : rows.length;
    return { separator, score: hasHeader ? count * 2 : count };
  });
  return candidates.reduce((best, one) => (one.score > best.score ? one : best)).separator;
}

/**
 * @param {string} text
 * @param {string} separator
 * @returns {Table}
 */
function split(text, separator) {
  const code = separator.charCodeAt(0).toString(16).padStart(4, "0");
  const quotedCell = new RegExp(` *"([^"]*(?:""[^"]*)*)" *(?=[\\u${code}\\n]|$)`, "y");
  /** @type {Table} */
  const table = { rows: [], numbers: [], broken: null };
  let row = [];
  let number = 1;
  for (let index = 0; index <= text.length; ) {
    quotedCell.lastIndex = index;
    const quoted = quotedCell.exec(text);
    let end = index + (quoted?.[0].length ?? 0);
    if (!quoted) while (end < text.length && text[end] !== separator && text[end] !== "\n") end += 1;
    const cell = (quoted ? quoted[1].replaceAll('""', '"') : text.slice(index, end)).trim();
    if (!quoted && cell.startsWith('"')) table.broken ??= `unclosed quote in row ${number}: ${cell.slice(0, 40)}`;
    row.push(cell.startsWith("=") ? cell.replace(TEXT_FORMULA, "$1") : unescapeText(cell));
    index = end + 1;
    if (text[end] === separator) continue;
    if (row.some(Boolean)) {
      table.rows.push(row);
      table.numbers.push(number);
    }
    row = [];
    number += 1;
  }
  return table;
}
