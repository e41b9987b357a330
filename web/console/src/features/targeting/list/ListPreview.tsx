import type { ReactNode } from "react";
import { formatList, formatNumber, shorten } from "@/lib/format";
import { Notice } from "@/ui/Notice";
import { Table } from "@/ui/Table";
import type { UserList } from "./reader";
import { Statement } from "./Statement";

const PREVIEW_ROWS = 4;
const COLUMNS_MAX = 300;
const CELL_CHARACTERS_MAX = 40;

const preview = (text = ""): string => shorten(text, CELL_CHARACTERS_MAX);

function describeKnown({ known, total }: UserList["known"]): string {
  if (total === 1) return known === 1 ? "This user is known." : "This user is not known yet.";
  return `${formatNumber(known)} of ${formatNumber(total)} users are known.`;
}

function describeUnknown({ known, total, unknown }: UserList["known"]): string {
  const examples = formatList(unknown.map((id) => `“${preview(id)}”`));
  if (total - known === 1) return `${examples} has not connected yet or has another ID.`;
  const subject = known === 0 ? "These users" : "The others";
  return `${subject}, such as ${examples}, have not connected yet or have other IDs.`;
}

/** Shows the first rows of a list, what the node has left out, and how many of the users it knows. */
export function ListPreview({ list }: { list: UserList }): ReactNode {
  const { known, total } = list.known;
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
          <strong>{describeKnown(list.known)}</strong>
          {known < total && ` ${describeUnknown(list.known)}`}
        </Notice>
      )}
    </>
  );
}
