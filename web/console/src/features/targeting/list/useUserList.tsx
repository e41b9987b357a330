import { skipToken, useQuery } from "@tanstack/react-query";
import { type ReactNode, useMemo, useState } from "react";
import { useDebounce } from "use-debounce";
import { TYPING_PAUSE_MS } from "@/lib/typing";
import { Notice } from "@/ui/Notice";
import { CheckError } from "./CheckError";
import { ListPreview } from "./ListPreview";
import type { Lookup } from "./lookup";
import { QuestionFields } from "./QuestionFields";
import {
  type Answer,
  keyOf,
  LIST_QUERY,
  type Purpose,
  readList,
  toParameters,
  type UserList,
  withAnswer,
} from "./reader";
import { Unmatched } from "./Unmatched";
import { useAddressCheck } from "./useAddressCheck";
import { useListSource } from "./useListSource";

const NO_USERS: string[] = [];
const NO_KNOWN_USER =
  "No user on this list is known yet, which is normal before they first connect. If they have connected, check the IDs.";

interface UserListForm {
  fields: ReactNode;
  /** Undefined until the node has read the list without a question. */
  list?: UserList;
  users: string[];
  /** False while the list is empty or unclear, or is being checked. */
  isReady: boolean;
  /** Why the list may reach nobody. The dialog repeats it with its result. */
  warning?: string;
  /** A remark for the result that does not indicate a mistake. */
  note?: string;
  lookup?: Lookup;
}

/** Returns the fields for a pasted or uploaded list, and the users that it has. */
export function useUserList(purpose: Purpose): UserListForm {
  const { fields: sourceFields, file } = useListSource();
  const [settledFile] = useDebounce(file, TYPING_PAUSE_MS);
  // The answers apply to one list and purpose, because the next file may have other columns.
  const [given, setGiven] = useState<{ file?: Blob; purpose: Purpose; answers: Answer[] }>();
  const answers = given && given.file === file && given.purpose === purpose ? given.answers : [];
  const isSettled = file instanceof File || file === settledFile;
  const reading = useQuery({
    ...LIST_QUERY,
    queryKey: ["list", file && keyOf(file), purpose, toParameters(answers)],
    queryFn: file && isSettled ? ({ signal }) => readList(file, purpose, answers, signal) : skipToken,
  });
  const list = reading.data?.list ?? undefined;
  const entries = list?.users ?? NO_USERS;
  const { notice, isPending, warning, lookup } = useAddressCheck(entries);
  const users = useMemo(() => (lookup ? [...lookup.entries.keys()] : entries), [lookup, entries]);
  const fields = (
    <>
      {sourceFields}
      {!lookup && (
        <QuestionFields
          answers={answers}
          open={reading.data?.question ?? undefined}
          assumptions={list?.assumptions ?? []}
          onAnswer={(answer) => setGiven({ file, purpose, answers: withAnswer(answers, answer) })}
        />
      )}
      {file && reading.isPending && <Notice>Checking the list…</Notice>}
      <CheckError query={reading} />
      {list && !lookup && <ListPreview list={list} />}
      {notice}
      <Unmatched lookup={lookup} />
    </>
  );
  const hasNoKnownUser = !lookup && list?.known.known === 0;
  return {
    fields,
    list,
    users,
    isReady: users.length > 0 && !isPending,
    warning,
    note: hasNoKnownUser && !warning ? NO_KNOWN_USER : undefined,
    lookup,
  };
}
