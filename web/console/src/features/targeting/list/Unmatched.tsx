import type { ReactNode } from "react";
import { toCsv } from "@/lib/csv";
import { saveFile } from "@/lib/files";
import { plural } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Notice } from "@/ui/Notice";
import { Table } from "@/ui/Table";
import type { Lookup } from "./lookup";

const ROWS_SHOWN = 5;

/** Lists the entries that a lookup left out. */
export function Unmatched({ lookup }: { lookup?: Lookup }): ReactNode {
  const rows = lookup?.unmatched ?? [];
  if (rows.length === 0) return null;
  function download(): void {
    const csv = toCsv([["entry", "reason"], ...rows.map(({ entry, reason }) => [entry, reason])], { quotesAll: true });
    saveFile("unmatched.csv", new Blob([csv], { type: "text/csv" }));
  }
  return (
    <>
      <Notice tone="warning">
        <div className="row">
          <span>{plural(rows.length, "entry is", "entries are")} left out.</span>
          <Button onClick={download}>Download unmatched entries</Button>
        </div>
      </Notice>
      <Table
        label="Unmatched entries"
        rows={rows.slice(0, ROWS_SHOWN)}
        rowKey={({ entry }) => entry}
        columns={[
          { header: "Entry", cell: ({ entry }) => entry },
          { header: "Matches", cell: ({ reason }) => reason },
        ]}
      />
    </>
  );
}
