import type { ReactNode } from "react";
import { formatList, formatNumber, plural } from "@/lib/format";
import { Checkbox, Select, TextField } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { Table } from "@/ui/Table";
import { type Layout, SEPARATORS, type UserList } from "./parse";

const PREVIEW_ROWS = 4;
/** A line of IDs has one column per ID. */
const COLUMNS_MAX = 300;

export const shorten = (text = ""): string => (text.length > 40 ? `${text.slice(0, 40)}…` : text);
const examples = (ids: string[]): string => formatList(ids.map((id) => `“${shorten(id)}”`));

export function ListPreview({
  list,
  onChoose,
}: {
  list: UserList;
  onChoose: (choice: Partial<Layout>) => void;
}): ReactNode {
  const { layout, invalid } = list;
  const columns = list.columns.slice(0, COLUMNS_MAX).map((name, index) => [String(index), shorten(name)] as const);
  return (
    <>
      <div className="fields">
        {columns.length > 1 && (
          <Select
            label="Column with user IDs"
            options={[["", "Choose a column"], ...columns, ["all", "Every column"]]}
            value={layout.column}
            onChange={(column) => onChoose({ column })}
          />
        )}
        <Select
          label="Separator"
          options={SEPARATORS}
          value={layout.separator}
          onChange={(separator) => onChoose({ separator, column: undefined })}
        />
        <TextField
          label="Title rows to skip"
          type="number"
          min={0}
          placeholder="0"
          value={String(layout.skip || "")}
          onChange={(skip) => onChoose({ skip: Number(skip) })}
        />
      </div>
      <Checkbox
        label="First row is a header"
        value={layout.hasHeader}
        onChange={(hasHeader) => onChoose({ hasHeader })}
      />
      <Table
        label="Preview"
        rows={list.rows.slice(0, PREVIEW_ROWS)}
        rowKey={(_, index) => index}
        columns={columns.map(([column, header], index) => ({
          header,
          cell: (row: string[]) =>
            [column, "all"].includes(layout.column) ? <strong>{shorten(row[index])}</strong> : shorten(row[index]),
        }))}
      />
      {list.error && <Notice tone="danger">{list.error}</Notice>}
      {layout.column !== "" && !list.error && (
        <Notice>
          <strong>{plural(list.ids.length, "entry", "entries")} found.</strong> Left out:{" "}
          {formatNumber(list.blankCount)} blank, {formatNumber(list.duplicateCount)} duplicate,{" "}
          {formatNumber(invalid.length)} invalid.
          {invalid.length > 0 && (
            <p>These IDs are too long or have characters that are not allowed: {examples(invalid)}.</p>
          )}
        </Notice>
      )}
      {list.warnings.map(({ message, ids }) => (
        <Notice key={message} tone="warning">
          {message}: {examples(ids)}.
        </Notice>
      ))}
    </>
  );
}
