// Reads when each user of a list finished a campaign. The CLI has the same rules in src/cli/user_list/dates.rs.

import type { UserList } from "./parse";
import { type DateOrder, detectOrder, readPastTime } from "./pastTime";
import type { Failure } from "./upload";

const SAMPLE_CELLS = 100;
/** A header that consists of these words names the finish date. A list without a header has it in `Column 2`. */
const FINISH_HEADER =
  /^(completed|completion|finished|finish|submitted|answered|responded|response|tour|survey|last|timestamp|time|date|datum|at|on|utc|column2)+$/;

export interface DateChoices {
  /** The index of the date column, `none`, or empty until the user has chosen. */
  column?: string;
  order?: DateOrder;
}

export interface Dates extends DateChoices {
  column: string;
  /** A cell for which the user has to choose the order. */
  ambiguous?: string;
  /** The first valid cell. */
  example?: { cell: string; at: number };
  /** The latest valid time of each user. */
  latest: Map<string, number>;
  rejected: Failure[];
}

const namesFinish = (header = ""): boolean => FINISH_HEADER.test(header.toLowerCase().replace(/[^\p{L}\p{N}]/gu, ""));
const cellsOf = ({ rows }: UserList, column: number): string[] => rows.map((row) => row[column] ?? "");

/** Returns the columns that can have dates. */
export const otherColumns = ({ columns, layout }: UserList): number[] =>
  ["", "all"].includes(layout.column) ? [] : [...columns.keys()].filter((index) => String(index) !== layout.column);

/** Returns whether a column seems to hold dates. Unreadable ones count, so that they are rejected and not ignored. */
function hasDates(list: UserList, column: number, now: number): boolean {
  const isNamed = namesFinish(list.columns[column]);
  // Nobody in such an export has finished.
  if (!cellsOf(list, column).some(Boolean)) return isNamed && /complet|finish/i.test(list.columns[column] ?? "");
  function resemblesDate(cell: string): boolean {
    const numbers = cell.split(/\D+/).filter(Boolean);
    return (
      (isNamed && (numbers.join("").length >= 5 || cell.endsWith(" ago"))) ||
      (numbers.length > 1 && numbers.some((digits) => /^20\d\d$/.test(digits))) ||
      (["day-first", "month-first"] as const).some((order) => typeof readPastTime(cell, order, now) === "number")
    );
  }
  const sample = cellsOf(list, column)
    .filter((cell) => /\d/.test(cell) && !cell.includes("@"))
    .slice(0, SAMPLE_CELLS);
  const count = sample.filter(resemblesDate).length;
  return count > 0 && (isNamed || count * 2 >= sample.length);
}

function findColumn(list: UserList, now: number): string {
  const [first, ...others] = otherColumns(list).filter((column) => hasDates(list, column, now));
  if (first === undefined) return "none";
  return others.length === 0 && namesFinish(list.columns[first]) ? String(first) : "";
}

/** Reads the dates of the rows whose entry is in `userByEntry`. */
export function readDates(list: UserList, userByEntry: Map<string, string>, choices: DateChoices, now: number): Dates {
  const { column = findColumn(list, now) } = choices;
  const dates: Dates = { column, latest: new Map(), rejected: [] };
  if (column === "" || column === "none") return dates;
  const cells = cellsOf(list, Number(column));
  const { order: proven, ambiguous } = detectOrder(cells);
  const order = choices.order ?? proven;
  if (!order) return { ...dates, ambiguous };
  for (const [index, entry] of cellsOf(list, Number(list.layout.column)).entries()) {
    const user = userByEntry.get(entry);
    if (user === undefined) continue;
    const cell = cells[index] ?? "";
    const at = readPastTime(cell, order, now);
    if (typeof at === "number") {
      dates.latest.set(user, Math.max(at, dates.latest.get(user) ?? 0));
      dates.example ??= { cell, at };
    } else {
      // Exports leave the cell empty for users who have not finished.
      const cause = cell ? `“${cell}” ${at}` : "The date is empty. To mark it too, import again with “No dates”.";
      dates.rejected.push({ user: entry, reason: `Row ${list.firstRow + index}: ${cause}` });
    }
  }
  return { ...dates, order, ambiguous };
}
