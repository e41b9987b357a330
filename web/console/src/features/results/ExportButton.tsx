import { useMutation } from "@tanstack/react-query";
import { Download, X } from "lucide-react";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { toSentences } from "@/api/errors";
import { saveFile } from "@/lib/files";
import { formatBytes } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Notice } from "@/ui/Notice";
import { toSpreadsheet } from "./export/spreadsheet";
import { questionsOf, type ResultQuestion, stopTitlesOf } from "./questions/model";

interface ExportButtonProps {
  fileName: string;
  /** Adds columns with the texts of choices and stops. */
  payload?: unknown;
  /** Replaces the payload's questions, to include removed ones. */
  questions?: ResultQuestion[];
  /** The request asks for `columns=words`. */
  isInWords?: boolean;
  request: (signal: AbortSignal) => Promise<Response>;
}

/** Downloads a CSV export for spreadsheets, with progress, Cancel and errors. */
export function ExportButton({
  fileName,
  payload,
  questions = questionsOf(payload),
  isInWords,
  request,
}: ExportButtonProps): ReactNode {
  const [bytes, setBytes] = useState(0);
  const abort = useRef<AbortController>(null);
  useEffect(() => () => abort.current?.abort(), []);
  const { mutate, reset, isPending, error } = useMutation({
    mutationFn: async (signal: AbortSignal) => {
      const options = { questions, stops: stopTitlesOf(payload), isInWords };
      const file = await toSpreadsheet(await request(signal), options, setBytes);
      signal.throwIfAborted();
      saveFile(fileName, file);
    },
  });
  function start(): void {
    abort.current = new AbortController();
    setBytes(0);
    mutate(abort.current.signal);
  }
  function cancel(): void {
    abort.current?.abort();
    reset();
  }
  const label = isInWords ? "Download spreadsheet" : "Export CSV";
  return (
    <div className="row">
      {error && <Notice tone="danger">The export failed, and no file was saved. {toSentences(error.message)}</Notice>}
      {isPending && <span className="muted">{formatBytes(bytes)} so far…</span>}
      <Button onClick={isPending ? cancel : start}>
        {isPending ? <X /> : <Download />} {isPending ? "Cancel export" : label}
      </Button>
    </div>
  );
}
