// Describes the columns beside the IDs. The CLI has the same rules in src/cli/user_list/columns.rs.
//
// An export of events also has rows for users who only started a tour. No rule can recognise those in every tool's
// export, so an import shows the values of each column that has only a few, and the author decides.

import type { UserList } from "./parse";

/** How many columns are examined. Only a broken row has more. */
const EXAMINED_COLUMNS_MAX = 1_000;
/** A column with more distinct values is unlikely to be a status. */
const FEW_VALUES_MAX = 10;

export interface Column {
  index: number;
  name: string;
  /** The cells that are not empty. */
  cells: string[];
}

export interface FewValues {
  column: Column;
  /** The number of rows with each value, in the order of the file. */
  counts: Map<string, number>;
}

/** Visits each cell once, whereas a search of all rows for each column would take minutes if one row is very wide. */
export function otherColumns({ columns: names, rows, layout }: UserList): Column[] {
  if (["", "all"].includes(layout.column)) return [];
  const columns = names.slice(0, EXAMINED_COLUMNS_MAX).map((name, index): Column => ({ index, name, cells: [] }));
  for (const row of rows) {
    for (const [index, cell] of row.entries()) if (cell) columns[index]?.cells.push(cell);
  }
  return columns.filter(({ index }) => String(index) !== layout.column);
}

/** Returns the columns with few values. Those with a single value come last, because they tell the least. */
export function withFewValues(columns: Column[]): FewValues[] {
  const found = columns.flatMap((column) => {
    const counts = countFewValues(column.cells);
    return counts ? [{ column, counts }] : [];
  });
  return [...found.filter(({ counts }) => counts.size > 1), ...found.filter(({ counts }) => counts.size === 1)];
}

function countFewValues(cells: string[]): Map<string, number> | undefined {
  const counts = new Map<string, number>();
  for (const cell of cells) {
    counts.set(cell, (counts.get(cell) ?? 0) + 1);
    if (counts.size > FEW_VALUES_MAX) return undefined;
  }
  return counts;
}
