import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useEffect, useMemo, useRef, useState } from "react";
import { refreshCampaigns } from "@/api/campaigns";
import { readTextFile } from "@/lib/files";
import { plural } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { Checkbox, Field, Segmented, TextArea } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { ListPreview } from "./list/ListPreview";
import { type Layout, readList } from "./list/parse";
import { UploadResult } from "./list/UploadResult";
import { addUsers, type Progress } from "./list/upload";

const FILE_MAX_BYTES = 20_000_000;

export function AddUsersDialog({ campaignId, onClose }: { campaignId: string; onClose: () => void }): ReactNode {
  const [text, setText] = useState("");
  const [choices, setChoices] = useState<Partial<Layout>>({});
  const [skipsFlagged, setSkipsFlagged] = useState(false);
  const [progress, setProgress] = useState<Progress>();
  const list = useMemo(() => readList(text, choices), [text, choices]);
  const flagged = new Set(list.warnings.flatMap(({ ids }) => ids));
  const users = skipsFlagged ? list.ids.filter((id) => !flagged.has(id)) : list.ids;
  const abort = useRef<AbortController>(null);
  useEffect(() => () => abort.current?.abort(), []);
  const upload = useMutation({
    mutationFn: async () => {
      abort.current = new AbortController();
      setProgress({ listed: 0, duplicate: 0, failed: [] });
      for await (const next of addUsers(campaignId, users, abort.current.signal)) setProgress(next);
    },
    onSettled: () => void refreshCampaigns(),
  });
  function changeText(next: string): void {
    if (next.split("\n", 1)[0] !== text.split("\n", 1)[0]) setChoices({});
    setText(next);
  }
  const stop = (): void => abort.current?.abort(new Error("The upload was stopped. Added users stay on the list."));
  const isDone = upload.isSuccess && progress?.failed.length === 0;
  const label = progress && !upload.isPending ? "Try again" : `Add ${plural(users.length, "user")}`;
  return (
    <Dialog
      title="Add users"
      isWide
      onClose={onClose}
      mutation={upload}
      buttons={upload.isPending && <Button onClick={stop}>Stop</Button>}
      action={isDone ? undefined : { label, run: upload.mutate, isDisabled: users.length === 0 || !!list.error }}
    >
      {progress ? (
        <UploadResult {...progress} total={users.length} />
      ) : (
        <>
          <ListSource text={text} onChange={changeText} />
          {text.trim() !== "" && (
            <ListPreview list={list} onChoose={(choice) => setChoices({ ...choices, ...choice })} />
          )}
          {flagged.size > 0 && (
            <Checkbox label="Leave out IDs with a warning" value={skipsFlagged} onChange={setSkipsFlagged} />
          )}
        </>
      )}
    </Dialog>
  );
}

function ListSource({ text, onChange }: { text: string; onChange: (text: string) => void }): ReactNode {
  const [source, setSource] = useState("paste");
  const read = useMutation({ mutationFn: (file: File) => readTextFile(file, FILE_MAX_BYTES), gcTime: 0 });
  function load(file?: File): void {
    onChange("");
    read.reset();
    if (file) read.mutate(file, { onSuccess: onChange });
  }
  function changeSource(next: string): void {
    setSource(next);
    load();
  }
  return (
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
          onChange={onChange}
        />
      ) : (
        <Field label="File" hint="CSV or text, up to 20 MB. Save an Excel workbook as CSV first.">
          {(control) => <input {...control} type="file" onChange={(event) => load(event.target.files?.[0])} />}
        </Field>
      )}
      {read.error && <Notice tone="danger">{read.error.message}</Notice>}
    </>
  );
}
