// Reads user IDs from a pasted or uploaded table.

import Papa from "papaparse";

export const SEPARATORS: Record<string, string> = { "\t": "Tab", ";": "Semicolon", ",": "Comma", "|": "Vertical bar" };

export interface Layout {
  separator: string;
  /** The number of rows above the table, such as a title. */
  skip: number;
  hasHeader: boolean;
  /** The index of the ID column, `all`, or empty until the user has chosen. */
  column: string;
}

export interface UserList {
  layout: Layout;
  /** The header's cells, or column numbers. */
  columns: string[];
  rows: string[][];
  /** The number that a spreadsheet shows for the first of `rows`. */
  firstRow: number;
  /** Valid and distinct. */
  ids: string[];
  blankCount: number;
  duplicateCount: number;
  invalid: string[];
  warnings: { message: string; ids: string[] }[];
  error?: string;
}

/** Excel's way to declare the separator. */
const SEPARATOR_LINE = /^"?sep=([,;\t|])"?[,;\t]*\n/i;
const OTHER_FORMAT = /^\s*(<(?![^\s<>]+@)[?!a-z]|\{\\rtf|[[{]\s*["{]|\[\s*\d+\s*,|%PDF-)/i;
/** The apostrophe that our exports put before a possible formula. See src/util/export/table.rs. */
const FORMULA_GUARD = /(?<=^|[,;])'(?=[\s"\u200b-\u200f\u2060]*[=+\-@＝＋－＠﹦﹢﹣﹫])/g;
const ID_HEADER = /^user([ _-]?id)?$/i;
const EMAIL_HEADER = /^e-?mail([ _-]?address)?$/i;
/** The name in `"Lee, Ann" <ann@example.com>`, whose quotes are not valid in CSV. */
const QUOTED_NAME = /(?<=^|>[,;] ?)"[^"\n]+" (?=<[^\s<>]+@)/gm;
const SUSPICIOUS_IDS: [RegExp, string][] = [
  [
    /^(\d+([.,]\d+)?E\+\d+|\d+[.,]0+|\d{1,3}([,.'’\s]\d{3})+|\d{15}0{3,}|'\d+|\d\d?-[a-z]{3}|\d\d?[./]\d\d?[./]\d{4})$/i,
    "A spreadsheet may have reformatted these IDs",
  ],
  [
    /[\s;"\ufffd]|^(#.*|[-=`|+]+|null|none|nan|n\/a|undefined|total:?|sum|id|e-?mail|user[_-]?id)$/i,
    "These values may not be user IDs",
  ],
];

/** Returns the separator that splits the most rows. A vertical bar must be chosen, because many IDs have one. */
function detectSeparator(text: string): string {
  const countSplitRows = (delimiter: string): number =>
    Papa.parse<string[]>(text.slice(0, 50_000), { delimiter }).data.filter((row) => row.length > 1).length;
  return ["\t", ";", ","].reduce((best, next) => (countSplitRows(next) > countSplitRows(best) ? next : best));
}

/** Removes padding, and the wrappers that protect a cell in a spreadsheet, such as `="007"`. */
function cleanCell(cell: string): string {
  return cell
    .replace(/^(?:=| +)"(.*)" *$/, "$1")
    .replace(FORMULA_GUARD, "")
    .trim();
}

const encoder = new TextEncoder();
const isValidId = (id: string): boolean => !/\p{Cc}|^\.\.?$/u.test(id) && encoder.encode(id).length <= 128;

/** Returns the column named `user` or `user_id`, or else `email` if no other column may have IDs, or else -1. */
function findNamedColumn(header: string[]): number {
  const pattern = header.some((cell) => ID_HEADER.test(cell) || /id$/i.test(cell)) ? ID_HEADER : EMAIL_HEADER;
  return header.findIndex((cell) => pattern.test(cell));
}

/** Reads a list with the user's choices. */
export function readList(input: string, choices: Partial<Layout> = {}): UserList {
  const text = input
    .replace(/^\ufeff/, "")
    .replace(/\r\n?/g, "\n")
    .replace(QUOTED_NAME, "");
  const { separator = SEPARATOR_LINE.exec(text)?.[1] ?? detectSeparator(text), skip = 0 } = choices;
  const { data, errors } = Papa.parse<string[]>(text.replace(SEPARATOR_LINE, ""), {
    delimiter: separator,
    transform: cleanCell,
  });
  const start = data.findIndex((row, index) => index >= skip && row.some(Boolean));
  const table = start < 0 ? [] : data.slice(start, data.findLastIndex((row) => row.some(Boolean)) + 1);
  const [first = []] = table;
  const width = table.reduce((max, row) => Math.max(max, row.findLastIndex(Boolean) + 1), 0);
  const named = findNamedColumn(first);
  const { hasHeader = named >= 0 } = choices;
  const column = width === 1 ? "0" : (choices.column ?? (hasHeader && named >= 0 ? String(named) : ""));
  const rows = table.slice(hasHeader ? 1 : 0);
  const pick = (row: string[]): string[] => (column === "all" ? row : [row[Number(column)] ?? ""]);
  const cells = column === "" ? [] : rows.flatMap(pick);
  const filled = cells.filter(Boolean);
  const distinct = [...new Set(filled)];
  const ids = distinct.filter(isValidId);
  const shifted = hasHeader && column !== "" ? rows.filter((row) => row.findLastIndex(Boolean) >= first.length) : [];
  const quoteError = errors[0] && `Row ${(errors[0].row ?? 0) + 1} has a missing or misplaced quote.`;
  return {
    layout: { separator, skip, hasHeader, column },
    columns: Array.from({ length: width }, (_, index) => (hasHeader && first[index]) || `Column ${index + 1}`),
    rows,
    firstRow: start + (hasHeader ? 2 : 1),
    ids,
    blankCount: cells.length - filled.length,
    duplicateCount: filled.length - distinct.length,
    invalid: distinct.filter((id) => !isValidId(id)),
    warnings: [
      ...SUSPICIOUS_IDS.map(([pattern, message]) => ({ message, ids: ids.filter((id) => pattern.test(id)) })),
      { message: "These IDs are in rows with more cells than the header", ids: shifted.flatMap(pick) },
    ].filter((warning) => warning.ids.length > 0),
    error: OTHER_FORMAT.test(text) ? "This format is not supported. Use CSV, or one ID per line." : quoteError,
  };
}
