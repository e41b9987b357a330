import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useMemo, useState } from "react";
import { readTextFile } from "@/lib/files";
import { Checkbox, Field, Segmented, TextArea } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { ListPreview } from "./ListPreview";
import type { Lookup } from "./lookup";
import { type Layout, readList, type UserList } from "./parse";
import { Unmatched } from "./Unmatched";
import { useListCheck } from "./useListCheck";

const FILE_MAX_BYTES = 20_000_000;

interface UserListForm {
  fields: ReactNode;
  list: UserList;
  users: string[];
  /** False while the list is empty or invalid, or is being checked. */
  isReady: boolean;
  /** Why the list may reach nobody. The dialog repeats it with its result. */
  warning?: string;
  lookup?: Lookup;
}

/** Returns the fields for a pasted or uploaded list, and the users that it has. */
export function useUserList(): UserListForm {
  const [source, setSource] = useState("paste");
  const [text, setText] = useState("");
  const [choices, setChoices] = useState<Partial<Layout>>({});
  const [skipsFlagged, setSkipsFlagged] = useState(false);
  const list = useMemo(() => readList(text, choices), [text, choices]);
  const entries = useMemo(() => {
    const skipped = new Set(skipsFlagged ? list.warnings.flatMap(({ ids }) => ids) : []);
    return list.error ? [] : list.ids.filter((id) => !skipped.has(id));
  }, [list, skipsFlagged]);
  const { notice, isPending, warning, lookup } = useListCheck(entries);
  const users = useMemo(() => (lookup ? [...lookup.entries.keys()] : entries), [lookup, entries]);
  function changeText(next: string): void {
    if (next.split("\n", 1)[0] !== text.split("\n", 1)[0]) setChoices({});
    setText(next);
  }
  const fields = (
    <>
      <ListSource source={source} text={text} onSource={setSource} onChange={changeText} />
      {text.trim() !== "" && !lookup && (
        <ListPreview list={list} onChoose={(choice) => setChoices({ ...choices, ...choice })} />
      )}
      {list.warnings.length > 0 && !lookup && (
        <Checkbox label="Leave out IDs with a warning" value={skipsFlagged} onChange={setSkipsFlagged} />
      )}
      {notice}
      <Unmatched lookup={lookup} />
    </>
  );
  return { fields, list, users, isReady: users.length > 0 && !isPending, warning, lookup };
}

interface ListSourceProps {
  source: string;
  text: string;
  onSource: (source: string) => void;
  onChange: (text: string) => void;
}

function ListSource({ source, text, onSource, onChange }: ListSourceProps): ReactNode {
  const read = useMutation({ mutationFn: (file: File) => readTextFile(file, FILE_MAX_BYTES), gcTime: 0 });
  function load(file?: File): void {
    onChange("");
    read.reset();
    if (file) read.mutate(file, { onSuccess: onChange });
  }
  function changeSource(next: string): void {
    onSource(next);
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
