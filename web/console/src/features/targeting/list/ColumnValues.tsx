import { type ReactNode, useMemo } from "react";
import { formatNumber, plural } from "@/lib/format";
import { Notice } from "@/ui/Notice";
import { type Column, type FewValues, withFewValues } from "./columns";
import { shorten } from "./ListPreview";

const SHOWN_COLUMNS_MAX = 20;

interface ColumnValuesProps {
  /** The columns beside the IDs. */
  columns: Column[];
  dateColumn: string;
  rowCount: number;
}

/** States that the other columns do not select rows, and shows the values of those that have only a few. */
export function ColumnValues({ columns, dateColumn, rowCount }: ColumnValuesProps): ReactNode {
  const unused = useMemo(() => columns.filter(({ index }) => String(index) !== dateColumn), [columns, dateColumn]);
  const found = useMemo(() => withFewValues(unused), [unused]);
  if (unused.length === 0) return null;
  return (
    <Notice>
      <strong>Every row counts as finished,</strong> whatever its other columns say. The list must have only users who
      finished.
      {found.slice(0, SHOWN_COLUMNS_MAX).map((few) => (
        <p key={few.column.index}>
          <strong>{shorten(few.column.name)}:</strong> {describeValues(few, rowCount)}
        </p>
      ))}
      {found.length > SHOWN_COLUMNS_MAX && <p>And {plural(found.length - SHOWN_COLUMNS_MAX, "more column")}.</p>}
    </Notice>
  );
}

function describeValues({ column, counts }: FewValues, rowCount: number): string {
  const values = [...counts].map(([value, count]) => `“${shorten(value)}” (${formatNumber(count)})`);
  if (column.cells.length < rowCount) values.push(`empty (${formatNumber(rowCount - column.cells.length)})`);
  return values.join(", ");
}
