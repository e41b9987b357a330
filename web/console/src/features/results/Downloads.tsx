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

export interface CsvFile {
  label: string;
  fileName: string;
  sheet?: Partial<SheetOptions>;
  request: (signal: AbortSignal) => Promise<Response>;
}

/** Returns the file of an experiment's assignments, if the campaign has any. */
export function assignmentsOf(campaign: Campaign): CsvFile[] {
  const { id, archived_at, deleted_at } = campaign;
  if (!hasExperiment(campaign) || archived_at || deleted_at) return [];
  const options = { params: { path: { id } }, headers: { accept: "text/csv" }, parseAs: "stream" } as const;
  const request = async (signal: AbortSignal): Promise<Response> =>
    (await api.GET("/v1/campaigns/{id}/assignments", { ...options, signal })).response;
  return [
    { label: "Export assignments", fileName: `assignments-${safeName(id)}.csv`, sheet: { isInWords: true }, request },
  ];
}

/** A menu of CSV files for spreadsheets, or a button for a single file. Shows progress, Cancel and errors. */
export function Downloads({ files }: { files: CsvFile[] }): ReactNode {
  const [bytes, setBytes] = useState(0);
  const abort = useRef<AbortController>(null);
  useEffect(() => () => abort.current?.abort(), []);
  const { mutate, reset, isPending, error } = useMutation({
    mutationFn: async ({ fileName, sheet, request, signal }: CsvFile & { signal: AbortSignal }) => {
      const options = { questions: [], stops: [], ...sheet };
      const file = await toSpreadsheet(await request(signal), options, setBytes);
      signal.throwIfAborted();
      saveFile(fileName, file);
    },
  });
  function start(file: CsvFile): void {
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
