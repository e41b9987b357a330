import Papa from "papaparse";
import type { ReactNode } from "react";
import { saveFile } from "@/lib/files";
import { formatNumber, plural } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Notice } from "@/ui/Notice";
import { Table } from "@/ui/Table";
import type { Progress } from "./upload";

const ERRORS_SHOWN = 10;

type UploadResultProps = Progress & { total: number; warning?: string };

export function UploadResult({ listed, duplicate, failed, total, warning }: UploadResultProps): ReactNode {
  const done = listed + duplicate + failed.length;
  function download(): void {
    saveFile(
      "errors.csv",
      new Blob([Papa.unparse(failed, { escapeFormulae: true, quotes: true })], { type: "text/csv" }),
    );
  }
  return (
    <>
      <Notice tone={warning ? "warning" : listed + duplicate === total ? "good" : "info"}>
        Added {formatNumber(listed)} of {plural(total, "user")}.
        {duplicate > 0 && ` ${plural(duplicate, "was", "were")} already on the list.`}
        {failed.length > 0 && ` ${formatNumber(failed.length)} could not be added.`}
        {warning && ` ${warning}`}
      </Notice>
      {done < total && <progress aria-label="Progress" value={done} max={total} />}
      {failed.length > 0 && (
        <>
          <Table
            label="Errors"
            rows={failed.slice(0, ERRORS_SHOWN)}
            rowKey={({ user }) => user}
            columns={[
              { header: "User", cell: ({ user }) => user },
              { header: "Reason", cell: ({ reason }) => reason },
            ]}
          />
          <Button onClick={download}>Download all errors</Button>
        </>
      )}
    </>
  );
}
