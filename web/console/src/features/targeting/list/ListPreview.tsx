import type { ReactNode } from "react";
import { formatList, formatNumber, plural, shorten } from "@/lib/format";
import { Notice } from "@/ui/Notice";
import { Table } from "@/ui/Table";
import type { UserList } from "./reader";
import { Statement } from "./Statement";

const PREVIEW_ROWS = 4;
const COLUMNS_MAX = 300;
const CELL_CHARACTERS_MAX = 40;

const preview = (text = ""): string => shorten(text, CELL_CHARACTERS_MAX);

/** Shows the first rows of a list, what the node has left out, and how many of the users it knows. */
export function ListPreview({ list }: { list: UserList }): ReactNode {
  const { known, total, unknown } = list.known;
  const examples = formatList(unknown.map((id) => `“${preview(id)}”`));
  return (
    <>
      {list.rows.length > 0 && (
        <Table
          label="Preview"
          rows={list.rows.slice(0, PREVIEW_ROWS)}
          rowKey={(_, index) => index}
          columns={list.columns.slice(0, COLUMNS_MAX).map((name, index) => ({
            header: preview(name),
            cell: (row: string[]) =>
              index === list.id_column ? <strong>{preview(row[index])}</strong> : preview(row[index]),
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
          {known < total && ` The others, such as ${examples}, have not connected yet or have other IDs.`}
        </Notice>
      )}
    </>
  );
}
