import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useMemo, useState } from "react";
import { api, bodyOf } from "@/api/client";
import { formatNumber, plural } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { Checkbox } from "@/ui/Field";
import { ErrorNotice, Warnings } from "@/ui/Notice";
import { ColumnValues } from "./list/ColumnValues";
import { otherColumns } from "./list/columns";
import { DateFields } from "./list/DateFields";
import { type DateChoices, readDates } from "./list/dates";
import type { UserList } from "./list/parse";
import { Unmatched } from "./list/Unmatched";
import { UploadResult } from "./list/UploadResult";
import { type Progress, useUpload } from "./list/upload";
import { useUserList } from "./list/useUserList";

/** The start of the node's warning about the backdated users of one batch. */
const BATCH_BACKDATED_WARNING = "`at` ";

export function MarkFinishedDialog({ campaignId, onClose }: { campaignId: string; onClose: () => void }): ReactNode {
  const { fields, list, users: listed, isReady, warning, lookup } = useUserList();
  const [undo, setUndo] = useState(false);
  // The choices apply to one list, because the next file may have another date order.
  const [chosen, setChosen] = useState<DateChoices & { list?: UserList }>({});
  const params = { path: { id: campaignId } };
  // An empty list changes nothing, and gets the warnings about follow-ups.
  const preview = useQuery({
    queryKey: ["importWarnings", campaignId],
    queryFn: ({ signal }) => bodyOf(api.POST("/v1/campaigns/{id}/finished", { params, body: { users: [] }, signal })),
    retry: false,
    refetchOnWindowFocus: false,
    gcTime: 0,
  });
  const columns = useMemo(() => otherColumns(list), [list]);
  const dates = useMemo(() => {
    const userByEntry = lookup?.userByEntry ?? new Map(listed.map((user) => [user, user]));
    const choices = chosen.list === list ? chosen : {};
    return readDates(list, userByEntry, undo ? { column: "none" } : choices, Date.now());
  }, [list, listed, lookup, chosen, undo]);
  const users = dates.column === "none" ? listed : [...dates.latest.keys()];
  const { upload, progress, stop } = useUpload(users, (batch) => {
    const items = batch.map((user) => (dates.latest.has(user) ? { user, at: dates.latest.get(user) } : user));
    return bodyOf(api.POST("/v1/campaigns/{id}/finished", { params, body: { users: items, undo } }));
  });
  const isDone = upload.isSuccess && progress?.failed.length === 0;
  const isDisabled = !isReady || users.length === 0 || preview.isPending;
  const label =
    progress && !upload.isPending ? "Try again" : `${undo ? "Unmark" : "Mark"} ${plural(users.length, "user")}`;
  return (
    <Dialog
      title="Mark users as finished"
      isWide
      onClose={onClose}
      mutation={upload}
      buttons={
        upload.isPending && (
          <Button onClick={() => stop("The upload was stopped. The changes so far are kept.")}>Stop</Button>
        )
      }
      action={isDone ? undefined : { label, run: upload.mutate, isDisabled }}
    >
      {progress ? (
        <>
          <UploadResult
            {...progress}
            warnings={warningsOf(progress)}
            failed={[...progress.failed, ...dates.rejected]}
            total={users.length + dates.rejected.length}
            warning={warning}
          >
            {summarize(progress, users.length, undo)}
            {dates.rejected.length > 0 && ` ${plural(dates.rejected.length, "row")} had no valid date.`}
          </UploadResult>
          <Unmatched lookup={lookup} />
        </>
      ) : (
        <>
          <p>
            List the users who finished this in another tool, with an optional column of dates. They do not get the
            campaign until it repeats, and do not count in its results.
          </p>
          {fields}
          {!undo && listed.length > 0 && (
            <>
              <DateFields columns={columns} dates={dates} onChoose={(choices) => setChosen({ ...choices, list })} />
              <ColumnValues columns={columns} dateColumn={dates.column} rowCount={list.rows.length} />
            </>
          )}
          {!undo && <Warnings warnings={preview.data?.warnings} />}
          <ErrorNotice error={preview.error} />
          <Checkbox
            label="Undo an earlier import"
            hint="These users can then get the campaign, unless they finished it here."
            value={undo}
            onChange={setUndo}
          />
        </>
      )}
    </Dialog>
  );
}

/** Returns the node's warnings, with one about the backdated users of all batches. */
function warningsOf({ warnings, backdated }: Progress): string[] {
  if (backdated === 0) return warnings;
  return [
    ...warnings.filter((warning) => !warning.startsWith(BATCH_BACKDATED_WARNING)),
    `The finish date of ${plural(backdated, "user")} became earlier. Unless this is a correction, import the file with the later dates again.`,
  ];
}

function summarize({ changed, unchanged, failed }: Progress, total: number, undo: boolean): string {
  const sentences = [
    `${undo ? "Unmarked" : "Marked"} ${formatNumber(changed)} of ${plural(total, "user")}.`,
    unchanged > 0 &&
      `${plural(unchanged, "was", "were")} ${undo ? "not marked" : "already marked, or had seen it here"}.`,
    failed.length > 0 && `${formatNumber(failed.length)} failed.`,
  ];
  return sentences.filter(Boolean).join(" ");
}
