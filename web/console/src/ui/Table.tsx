import { ArrowDown, ArrowUp } from "lucide-react";
import { type ReactNode, useState } from "react";
import { formatNumber } from "@/lib/format";

type SortValue = string | number | null | undefined;

export interface Column<Row> {
  header: string;
  cell: (row: Row) => ReactNode;
  /** Makes the column sortable. Rows without a value come last. */
  sortBy?: (row: Row) => SortValue;
  isNumeric?: boolean;
}

export function numberColumn<Row>(
  header: string,
  read: (row: Row) => number | null | undefined,
  format = formatNumber,
): Column<Row> {
  return { header, isNumeric: true, sortBy: read, cell: (row) => format(read(row)) };
}

interface TableProps<Row> {
  /** The table's name for screen readers. */
  label: string;
  /** Columns that are false are left out. */
  columns: (Column<Row> | false)[];
  rows: readonly Row[];
  rowKey: (row: Row, index: number) => string | number;
  /** Shown instead of a table without rows. */
  empty?: ReactNode;
}

const collator = new Intl.Collator(undefined, { numeric: true });

function compare(left: SortValue, right: SortValue, direction: number): number {
  if (left == null || right == null) return Number(left == null) - Number(right == null);
  if (typeof left === "number" && typeof right === "number") return (left - right) * direction;
  return collator.compare(String(left), String(right)) * direction;
}

export function Table<Row>({ label, columns, rows, rowKey, empty }: TableProps<Row>): ReactNode {
  const [sort, setSort] = useState({ index: -1, isAscending: true });
  if (rows.length === 0 && empty) return <p className="empty">{empty}</p>;
  const shown = columns.flatMap((column, index) => (column ? [{ ...column, index }] : []));
  const sortBy = shown.find(({ index }) => index === sort.index)?.sortBy;
  const sorted = sortBy ? rows.toSorted((a, b) => compare(sortBy(a), sortBy(b), sort.isAscending ? 1 : -1)) : rows;
  const order = sort.isAscending ? "ascending" : "descending";
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll a wide table
    <div className="table" tabIndex={0}>
      <table aria-label={label}>
        <thead>
          <tr>
            {shown.map(({ header, sortBy, isNumeric, index }) => {
              const isSorted = index === sort.index;
              const isAscending = isSorted ? !sort.isAscending : !isNumeric;
              return (
                <th
                  key={index}
                  scope="col"
                  className={isNumeric ? "numeric" : undefined}
                  aria-sort={isSorted ? order : undefined}
                >
                  {sortBy ? (
                    <button type="button" onClick={() => setSort({ index, isAscending })}>
                      {header} {isSorted && (sort.isAscending ? <ArrowUp /> : <ArrowDown />)}
                    </button>
                  ) : (
                    header
                  )}
                </th>
              );
            })}
          </tr>
        </thead>
        <tbody>
          {sorted.map((row, position) => (
            <tr key={rowKey(row, position)}>
              {shown.map(({ cell, isNumeric, index }) => (
                <td key={index} className={isNumeric ? "numeric" : undefined}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
