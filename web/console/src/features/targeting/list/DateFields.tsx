import type { ReactNode } from "react";
import { formatDateTime, plural } from "@/lib/format";
import { Select } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import type { Column } from "./columns";
import type { DateOrder } from "./dateOrder";
import type { DateChoices, Dates } from "./dates";
import { Failures } from "./UploadResult";

const ORDERS = { "": "Choose an order", "day-first": "Day first", "month-first": "Month first" };

interface DateFieldsProps {
  /** The columns beside the IDs. */
  columns: Column[];
  dates: Dates;
  onChoose: (choices: DateChoices) => void;
}

export function DateFields({ columns, dates, onChoose }: DateFieldsProps): ReactNode {
  const { column, order, ambiguous, halfConverted, damaged, example, rejected } = dates;
  const options = columns.map(({ index, name }) => [String(index), name] as const);
  return (
    <>
      {columns.length > 0 && (
        <div className="fields">
          <Select
            label="Column with finish dates"
            options={[["", "Choose a column"], ["none", "No dates"], ...options]}
            value={column}
            onChange={(next) => onChoose({ column: next })}
          />
          {(ambiguous || halfConverted) && (
            <Select<DateOrder | "">
              label="Date order"
              options={ORDERS}
              value={order ?? ""}
              onChange={(next) => onChoose({ column, order: next || undefined })}
            />
          )}
        </div>
      )}
      {column === "" && (
        <Notice tone="warning">Choose the column that shows when each user finished, or “No dates”.</Notice>
      )}
      {column === "none" && (
        <p className="muted small">Without dates, users count as finished now, or at the time of an earlier import.</p>
      )}
      {ambiguous && !order && (
        <Notice tone="warning">
          The dates are ambiguous. Choose whether the day or the month comes first in dates like “{ambiguous}”.
        </Notice>
      )}
      {halfConverted && (
        <Notice tone="warning">
          A spreadsheet seems to have changed the slashes of some dates to points, and the other dates start with the
          month. Check the date order for dates like “{halfConverted}”.
        </Notice>
      )}
      {damaged && (
        <Notice tone="warning">
          The column “{damaged.name}” may hold dates that a spreadsheet has made unreadable, such as “{damaged.cell}”.
          To keep the dates, upload the original export without saving it in a spreadsheet.
        </Notice>
      )}
      {example && (
        <p className="muted small">
          “{example.cell}” is {formatDateTime(example.at)} in your time zone. Dates without a zone are read as UTC.
        </p>
      )}
      {rejected.length > 0 && (
        <Notice tone="warning">{plural(rejected.length, "row")} without a valid date will be left out.</Notice>
      )}
      <Failures failed={rejected} />
    </>
  );
}
