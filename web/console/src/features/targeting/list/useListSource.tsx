import { type ReactNode, useState } from "react";
import { formatBytes } from "@/lib/format";
import { FileField, Segmented, TextArea } from "@/ui/Field";
import { Notice } from "@/ui/Notice";

const FILE_MAX_BYTES = 20_000_000;

/** Returns the fields in which a list is pasted or uploaded, and its bytes if there is one. */
export function useListSource(): { fields: ReactNode; file?: Blob } {
  const [file, setFile] = useState<Blob>();
  const [source, setSource] = useState("paste");
  const [text, setText] = useState("");
  const [error, setError] = useState<string>();
  function changeText(next: string): void {
    setText(next);
    setFile(next.trim() === "" ? undefined : new Blob([next]));
  }
  function changeFile(next?: File): void {
    const isTooLarge = next !== undefined && next.size > FILE_MAX_BYTES;
    setError(isTooLarge ? `${next.name} is larger than ${formatBytes(FILE_MAX_BYTES)}.` : undefined);
    setFile(isTooLarge ? undefined : next);
  }
  function changeSource(next: string): void {
    setSource(next);
    setText("");
    changeFile();
  }
  const fields = (
    <>
      <Segmented
        label="Source"
        options={{ paste: "Paste", file: "Upload a file" }}
        value={source}
        onChange={changeSource}
      />
      {source === "paste" ? (
        <TextArea
          label="User IDs"
          hint="One per line, or rows from a spreadsheet."
          rows={4}
          value={text}
          onChange={changeText}
        />
      ) : (
        <FileField
          label="File"
          hint="CSV or text, up to 20 MB. Save an Excel workbook as CSV first."
          onChange={changeFile}
        />
      )}
      {error && <Notice tone="danger">{error}</Notice>}
    </>
  );
  return { fields, file };
}
