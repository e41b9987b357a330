// Reads when each user of a list finished a campaign. The CLI has the same rules in src/cli/user_list/dates.rs.

import { type Column, otherColumns } from "./columns";
import { findDamagedDate, hasDates, isFinishColumn } from "./dateColumn";
import { type DateOrder, detectOrder, findHalfConverted, withSlashes } from "./dateOrder";
import type { UserList } from "./parse";
import { readPastTime } from "./pastTime";
import type { Failure } from "./upload";

export interface DateChoices {
  /** The index of the date column, `none`, or empty until the user has chosen. */
  column?: string;
  order?: DateOrder;
}

export interface Dates extends DateChoices {
  column: string;
  /** A cell for which the user has to choose the order. */
  ambiguous?: string;
  /** A date with points in a column that a spreadsheet has half converted. `order` is then that of such dates. */
  halfConverted?: string;
  /** A column that was not used, because a spreadsheet seems to have made its dates unreadable. */
  damaged?: { name: string; cell: string };
  /** The first valid cell. */
  example?: { cell: string; at: number };
  /** The latest valid time of each user. */
  latest: Map<string, number>;
  rejected: Failure[];
}

/** Returns the only column of dates if its header names the finish date, `none` without dates, and else nothing. */
function findColumn(columns: Column[], now: number): string {
  const [first, ...others] = columns.filter((column) => hasDates(column, now));
  if (first === undefined) return "none";
  return others.length === 0 && isFinishColumn(first) ? String(first.index) : "";
}

function findDamaged(columns: Column[]): Dates["damaged"] {
  for (const column of columns) {
    const cell = findDamagedDate(column);
    if (cell) return { name: column.name, cell };
  }
  return undefined;
}

/** Reads the dates of the rows whose entry is in `userByEntry`. */
export function readDates(list: UserList, userByEntry: Map<string, string>, choices: DateChoices, now: number): Dates {
  const columns = otherColumns(list);
  const { column = findColumn(columns, now) } = choices;
  const dates: Dates = { column, latest: new Map(), rejected: [] };
  if (column === "none" && choices.column === undefined) return { ...dates, damaged: findDamaged(columns) };
  const cells = columns.find(({ index }) => String(index) === column)?.cells;
  if (!cells) return dates;

  const { order: proven, ambiguous } = detectOrder(cells);
  const order = choices.order ?? proven;
  if (!order) return { ...dates, ambiguous };
  const halfConverted = findHalfConverted(cells);
  const readCell = (cell: string): number | string => {
    if (!halfConverted) return readPastTime(cell, order, now);
    return readPastTime(order === "month-first" ? withSlashes(cell) : cell, "month-first", now);
  };
  for (const [index, row] of list.rows.entries()) {
    const entry = row[Number(list.layout.column)] ?? "";
    const user = userByEntry.get(entry);
    if (user === undefined) continue;
    const cell = row[Number(column)] ?? "";
    const at = readCell(cell);
    if (typeof at === "number") {
      dates.latest.set(user, Math.max(at, dates.latest.get(user) ?? 0));
      dates.example ??= { cell, at };
    } else {
      // Exports leave the cell empty for users who have not finished.
      const cause = cell ? `“${cell}” ${at}` : "The date is empty. To mark it too, import again with “No dates”.";
      dates.rejected.push({ user: entry, reason: `Row ${list.firstRow + index}: ${cause}` });
    }
  }
  return { ...dates, order, ambiguous, halfConverted };
}
