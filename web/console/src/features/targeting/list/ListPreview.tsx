import type { ReactNode } from "react";
import { formatList, formatNumber, plural } from "@/lib/format";
import { Notice } from "@/ui/Notice";
import { Table } from "@/ui/Table";
import type { UserList } from "./reader";
import { Statement } from "./Statement";

const PREVIEW_ROWS = 4;
const COLUMNS_MAX = 300;

const shorten = (text = ""): string => (text.length > 40 ? `${text.slice(0, 40)}…` : text);

/** Shows the first rows of a list, what the node has left out, and how many of the users it knows. */
export function ListPreview({ list }: { list: UserList }): ReactNode {
  const { known, total, unknown } = list.known;
  return (
    <>
      {list.rows.length > 0 && (
        <Table
          label="Preview"
          rows={list.rows.slice(0, PREVIEW_ROWS)}
          rowKey={(_, index) => index}
          columns={list.columns.slice(0, COLUMNS_MAX).map((name, index) => ({
            header: shorten(name),
            cell: (row: string[]) =>
              index === list.id_column ? <strong>{shorten(row[index])}</strong> : shorten(row[index]),
          }))}
        />
      )}
      <Notice>
        {list.notes.map((note) => (
          <Statement key={note} text={note} />
        ))}
      </Notice>
      {total > 0 && (
        <Notice tone={known < total ? "warning" : "good"}>
          <strong>
            {formatNumber(known)} of {plural(total, "user is", "users are")} known.
          </strong>
          {known < total &&
            ` The others have not connected yet, or have other IDs: ${formatList(unknown.map((id) => `“${shorten(id)}”`))}.`}
        </Notice>
      )}
    </>
  );
}
