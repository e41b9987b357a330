// Recognises the columns that may hold finish dates. The CLI has the same rules in src/cli/user_list/date_column.rs.
//
// Unreadable dates must be noticed too. If their column were ignored, its users would count as having finished today.

import type { Column } from "./columns";
import { readPastTime } from "./pastTime";

const SAMPLE_CELLS = 100;
/** A header that consists of these words names the finish date. */
const FINISH_HEADER =
  /^(completed|completion|finished|finish|submitted|answered|responded|response|tour|survey|last|timestamp|time|date|datum|at|on|utc)+$/;
/** The forms in which a spreadsheet saves a date that it has misread. */
const DAMAGED_DATES = [
  // 1.77270E+12: rounded Unix time in seconds, milliseconds or microseconds.
  /^1[.,]\d*E\+0*(9|12|15)$/,
  // 05:00.1: the minutes and seconds of a time that had a fraction.
  /^\d\d:\d\d[.,]\d+$/,
  // 46086.33: the days since 1900, for 2015 to 2036.
  /^4[2-9]\d{3}([.,]\d*)?$/,
  // The column was too narrow.
  /^####/,
];

const plainName = ({ name }: Column): string => name.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "");

/** Returns whether the header names the finish date, or the column is the second of a list without a header. */
export const isFinishColumn = (column: Column): boolean =>
  FINISH_HEADER.test(plainName(column)) || plainName(column) === "column2";

/** Returns whether the column seems to hold dates, readable or not. */
export function hasDates(column: Column, now: number): boolean {
  // An empty `completed_at` means that no user in this export has finished.
  if (column.cells.length === 0) return isFinishColumn(column) && /complet|finish/.test(plainName(column));
  const sample = column.cells.filter((cell) => /\d/.test(cell) && !cell.includes("@")).slice(0, SAMPLE_CELLS);
  if (isFinishColumn(column)) return sample.some((cell) => resemblesDate(cell, now) || isMoreThanACount(cell));
  return isMostly(sample, (cell) => resemblesDate(cell, now));
}

/** Returns an example if the column seems to hold dates that a spreadsheet has made unreadable. */
export function findDamagedDate({ cells }: Column): string | undefined {
  const sample = cells.slice(0, SAMPLE_CELLS);
  const isDamaged = (cell: string): boolean => DAMAGED_DATES.some((pattern) => pattern.test(cell));
  return isMostly(sample, isDamaged) ? sample.find(isDamaged) : undefined;
}

const isMostly = (sample: string[], predicate: (cell: string) => boolean): boolean =>
  sample.length > 0 && sample.filter(predicate).length * 2 >= sample.length;

/** Returns whether the cell is a readable date, or has a year and another number, as `3. Dez. 2026` does. */
function resemblesDate(cell: string, now: number): boolean {
  const numbers = cell.split(/\D+/).filter(Boolean);
  if (numbers.length > 1 && numbers.some((digits) => /^20\d\d$/.test(digits))) return true;
  return (["day-first", "month-first"] as const).some((order) => typeof readPastTime(cell, order, now) === "number");
}

/** Returns whether the cell is like `46359` or `2 days ago`. A column such as `completed` may also hold a count. */
const isMoreThanACount = (cell: string): boolean => cell.replace(/\D/g, "").length >= 5 || cell.endsWith(" ago");
