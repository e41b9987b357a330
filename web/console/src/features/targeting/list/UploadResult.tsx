import type { ReactNode } from "react";
import { toCsv } from "@/lib/csv";
import { saveFile } from "@/lib/files";
import { Button } from "@/ui/Button";
import { Notice, Warnings } from "@/ui/Notice";
import { Table } from "@/ui/Table";
import type { Failure, Progress } from "./upload";

const ERRORS_SHOWN = 10;

type UploadResultProps = Progress & { total: number; warning?: string; note?: string; children: ReactNode };

/** Shows the state of an upload. `children` is its summary. */
export function UploadResult(props: UploadResultProps): ReactNode {
  const { changed, unchanged, failed, warnings, total, warning, note, children } = props;
  const done = changed + unchanged + failed.length;
  return (
    <>
      <Notice tone={warning ? "warning" : changed + unchanged === total ? "good" : "info"}>
        {children}
        {warning && ` ${warning}`}
      </Notice>
      {note && <Notice>{note}</Notice>}
      {done < total && <progress aria-label="Progress" value={done} max={total} />}
      <Warnings warnings={warnings} />
      <Failures failed={failed} />
    </>
  );
}

export function Failures({ failed }: { failed: Failure[] }): ReactNode {
  function download(): void {
    const csv = toCsv([["user", "reason"], ...failed.map(({ user, reason }) => [user, reason])], { quotesAll: true });
    saveFile("errors.csv", new Blob([csv], { type: "text/csv" }));
  }
  if (failed.length === 0) return null;
  return (
    <>
      <Table
        label="Errors"
        rows={failed.slice(0, ERRORS_SHOWN)}
        rowKey={(_, index) => index}
        columns={[
          { header: "User", cell: ({ user }) => user },
          { header: "Reason", cell: ({ reason }) => reason },
        ]}
      />
      <Button onClick={download}>Download all errors</Button>
    </>
  );
}
