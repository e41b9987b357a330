import type { ReactNode } from "react";
import { formatDateTime, plural } from "@/lib/format";
import { Select } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { type DateChoices, type Dates, otherColumns } from "./dates";
import type { UserList } from "./parse";
import type { DateOrder } from "./pastTime";
import { Failures } from "./UploadResult";

const ORDERS = { "": "Choose an order", "day-first": "Day first", "month-first": "Month first" };

interface DateFieldsProps {
  list: UserList;
  dates: Dates;
  onChoose: (choices: DateChoices) => void;
}

export function DateFields({ list, dates, onChoose }: DateFieldsProps): ReactNode {
  const { column, order, ambiguous, example, rejected } = dates;
  const columns = otherColumns(list).map((index) => [String(index), list.columns[index] ?? ""] as const);
  return (
    <>
      {columns.length > 0 && (
        <div className="fields">
          <Select
            label="Column with finish dates"
            options={[["", "Choose a column"], ["none", "No dates"], ...columns]}
            value={column}
            onChange={(next) => onChoose({ column: next })}
          />
          {ambiguous && (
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
