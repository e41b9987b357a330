import { useMutation } from "@tanstack/react-query";
import { Download, X } from "lucide-react";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { api } from "@/api/client";
import { toSentences } from "@/api/errors";
import type { Campaign } from "@/api/types";
import { hasExperiment } from "@/features/experiments/queries";
import { safeName, saveFile } from "@/lib/files";
import { formatBytes } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Menu } from "@/ui/Menu";
import { Notice } from "@/ui/Notice";
import { type SheetOptions, toSpreadsheet } from "./export/spreadsheet";
import { readWorkbook, WORKBOOK } from "./export/workbook";

export interface ExportFile {
  label: string;
  /** The extension selects the format: `.xlsx` or `.csv`. */
  fileName: string;
  /** How to adapt a CSV file. */
  sheet?: Partial<SheetOptions>;
  request: (signal: AbortSignal, accept: string) => Promise<Response>;
}

/** Returns the files of an experiment's assignments, if the campaign has any. */
export function assignmentsOf(campaign: Campaign): ExportFile[] {
  const { id, archived_at, deleted_at } = campaign;
  if (!hasExperiment(campaign) || archived_at || deleted_at) return [];
  return filesOf(id, "assignments", "assignments");
}

/** Returns the files of a campaign's list, unless it has none, or ending the campaign has freed it. */
export function listOf({ id, audience, ended_by, archived_at, deleted_at }: Campaign): ExportFile[] {
  if (audience !== "listed" || ended_by === "publisher" || archived_at || deleted_at) return [];
  return filesOf(id, "users", "the list");
}

/** Returns the workbook and the CSV file of one of a campaign's tables. */
function filesOf(id: string, table: "assignments" | "users", title: string): ExportFile[] {
  const options = { params: { path: { id } }, parseAs: "stream" } as const;
  const request = async (signal: AbortSignal, accept: string): Promise<Response> =>
    (await api.GET(`/v1/campaigns/{id}/${table}`, { ...options, headers: { accept }, signal })).response;
  const name = `${table}-${safeName(id)}`;
  return [
    { label: `Download ${title}`, fileName: `${name}.xlsx`, request },
    { label: `Export ${title} as CSV`, fileName: `${name}.csv`, sheet: { keepsColumns: true }, request },
  ];
}

/** A menu of workbooks and CSV files, or a button for a single file. Shows progress, Cancel and errors. */
export function Downloads({ files }: { files: ExportFile[] }): ReactNode {
  const [bytes, setBytes] = useState(0);
  const abort = useRef<AbortController>(null);
  useEffect(() => () => abort.current?.abort(), []);
  const { mutate, reset, isPending, error } = useMutation({
    mutationFn: async ({ fileName, sheet, request, signal }: ExportFile & { signal: AbortSignal }) => {
      const options = { questions: [], stops: [], ...sheet };
      const file = fileName.endsWith(".xlsx")
        ? await readWorkbook(await request(signal, WORKBOOK), setBytes)
        : await toSpreadsheet(await request(signal, "text/csv"), options, setBytes);
      signal.throwIfAborted();
      saveFile(fileName, file);
    },
  });
  function start(file: ExportFile): void {
    abort.current?.abort();
    abort.current = new AbortController();
    setBytes(0);
    mutate({ ...file, signal: abort.current.signal });
  }
  function cancel(): void {
    abort.current?.abort();
    reset();
  }
  const items = files.map((file) => ({ label: file.label, run: () => start(file) }));
  return (
    <div className="row">
      {error && <Notice tone="danger">The export failed, and no file was saved. {toSentences(error.message)}</Notice>}
      {isPending && <span className="muted">{formatBytes(bytes)} so far…</span>}
      {isPending && (
        <Button onClick={cancel}>
          <X /> Cancel export
        </Button>
      )}
      {items.length > 1 ? (
        <Menu
          label={
            <>
              <Download /> Download
            </>
          }
          items={items}
        />
      ) : (
        <Button disabled={isPending} onClick={items[0]?.run}>
          <Download /> {items[0]?.label}
        </Button>
      )}
    </div>
  );
}
