// Finds out whether the dates of a column start with the day or the month. The CLI has the same rules in
// src/cli/input/date_order.rs.

export type DateOrder = "day-first" | "month-first";

/** A date like `3/12/26`, `03.12.2026`, `3. 12. 2026` or `3-Dec-26`, and the text after it. */
interface YearLast {
  first: string;
  separator: string;
  second: string;
  year: string;
  rest: string;
}

const YEAR_LAST =
  /^(?<first>\d\d?)(?<separator>[-/.]) ?(?<second>\d\d?|[a-z]{3})\k<separator> ?(?<year>\d{4}|\d\d)(?![\d:])(?<rest>.*)$/;
const WEEKDAY = /^(mon|tue|wed|thu|fri|sat|sun)[a-z]*[,. ]+/;
const SLASH_OR_DASH = ["/", "-"];
const POINT = ["."];

/** Returns a cell in lower case, with plain spaces and dashes, and without the weekday that it may start with. */
export const normalize = (cell: string): string =>
  cell
    .normalize("NFKC")
    .replace(/[\u2010-\u2013\u2212]/g, "-")
    .replace(/\s+/g, " ")
    .trim()
    .toLowerCase()
    .replace(WEEKDAY, "");

const splitYearLast = (text: string): YearLast | undefined => YEAR_LAST.exec(text)?.groups as YearLast | undefined;

/** The first cell that proves each order, and the first one that gives different dates in the two orders. */
type Evidence = Partial<Record<DateOrder | "ambiguous", string>>;

function evidenceOf(date: YearLast): keyof Evidence | undefined {
  const first = Number(date.first);
  const second = Number(date.second);
  const isMonth = (number: number): boolean => number >= 1 && number <= 12;
  const isDay = (number: number): boolean => number >= 1 && number <= 31;
  if (isMonth(first) && isDay(second) && !isMonth(second)) return "month-first";
  if (!isDay(first) || !isMonth(second) || first === second) return undefined;
  // `26/12/03` proves nothing, because it may start with the year.
  const endsWithYear = date.year.length === 4 || date.separator === ".";
  return !isMonth(first) && endsWithYear ? "day-first" : "ambiguous";
}

function findEvidence(cells: string[], separators: string[]): Evidence {
  const evidence: Evidence = {};
  for (const cell of cells) {
    const date = splitYearLast(normalize(cell));
    const kind = date && separators.includes(date.separator) && evidenceOf(date);
    if (kind) evidence[kind] ??= cell;
  }
  return evidence;
}

/** Returns the order that the cells prove, or any order if it does not matter. Otherwise returns an ambiguous cell. */
export function detectOrder(cells: string[]): { order?: DateOrder; ambiguous?: string } {
  const { "day-first": dayFirst, "month-first": monthFirst, ambiguous } = findEvidence(cells, SLASH_OR_DASH);
  if (dayFirst && monthFirst) return { ambiguous: ambiguous ?? monthFirst };
  if (monthFirst) return { order: "month-first" };
  return ambiguous && !dayFirst ? { ambiguous } : { order: "day-first" };
}

/**
 * Returns a date with points if the column seems to be half converted.
 *
 * A German spreadsheet reads the American `03/05/2026` as 3 May, and saves it as `03.05.2026`. It cannot read
 * `03/25/2026`, which stays as it is. So the slashes prove that the month comes first, and no date with points
 * contradicts that.
 */
export function findHalfConverted(cells: string[]): string | undefined {
  const { "day-first": contradiction, ambiguous } = findEvidence(cells, POINT);
  return ambiguous && !contradiction && detectOrder(cells).order === "month-first" ? ambiguous : undefined;
}

/** Changes `03.05.2026` back to `03/05/2026`. Other cells keep their meaning. */
export function withSlashes(cell: string): string {
  const date = splitYearLast(normalize(cell));
  return date?.separator === "." ? `${date.first}/${date.second}/${date.year}${date.rest}` : cell;
}

/** Rewrites a date that ends with its year like `2026-12-03`. With points or a month's name, the day comes first. */
export function withYearFirst(text: string, order: DateOrder): string {
  const date = splitYearLast(text);
  if (!date) return text;
  const isMonthFirst = order === "month-first" && date.separator !== "." && /\d/.test(date.second);
  const month = isMonthFirst ? date.first : date.second;
  const day = isMonthFirst ? date.second : date.first;
  return `${date.year.padStart(4, "20")}-${month}-${day}${date.rest}`;
}
