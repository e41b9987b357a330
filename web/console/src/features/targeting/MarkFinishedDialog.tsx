import { type ReactNode, useMemo, useState } from "react";
import { api, bodyOf } from "@/api/client";
import { formatNumber, plural } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { Checkbox } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import type { Lookup } from "./list/lookup";
import type { UserList } from "./list/reader";
import { Unmatched } from "./list/Unmatched";
import { Failures, UploadResult } from "./list/UploadResult";
import { type Progress, useUpload } from "./list/upload";
import { type Item, useImportCheck } from "./list/useImportCheck";
import { useUserList } from "./list/useUserList";

export function MarkFinishedDialog({ campaignId, onClose }: { campaignId: string; onClose: () => void }): ReactNode {
  const [undo, setUndo] = useState(false);
  const { fields, list, users, isReady, warning, note, lookup } = useUserList(undo ? "ids" : "finished");
  const times = useMemo(() => latestTimes(list, lookup), [list, lookup]);
  const items = useMemo(() => toItems(users, times), [users, times]);
  const check = useImportCheck(campaignId, isReady && !undo ? items : undefined);
  const { upload, progress, stop } = useUpload(users, (batch) => {
    const body = { users: toItems(batch, times), undo, keep_later: check.keepsLaterDates };
    return bodyOf(api.POST("/v1/campaigns/{id}/finished", { params: { path: { id: campaignId } }, body }));
  });
  const rejected = useMemo(() => list?.rejected.map(({ user, detail }) => ({ user, reason: detail })) ?? [], [list]);
  const isDone = upload.isSuccess && progress?.failed.length === 0;
  const isDisabled = !isReady || !(undo || check.isSettled);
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
            failed={[...progress.failed, ...rejected]}
            total={users.length + rejected.length}
            warning={warning}
            note={note}
          >
            {summarize(progress, users.length, undo)}
            {rejected.length > 0 && ` ${plural(rejected.length, "row")} had no valid date.`}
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
          {rejected.length > 0 && (
            <Notice tone="warning">
              {plural(rejected.length, "row")} without a valid date will be left out. To mark every row, choose “No
              dates”.
            </Notice>
          )}
          <Failures failed={rejected} />
          {check.fields}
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

/** Returns the latest time of each user. After a lookup, several entries can belong to one user. */
function latestTimes(list?: UserList, lookup?: Lookup): Map<string, number> {
  const times = new Map<string, number>();
  for (const [index, at] of list?.times.entries() ?? []) {
    const entry = list?.users[index] ?? "";
    const user = lookup ? lookup.userByEntry.get(entry) : entry;
    if (user !== undefined) times.set(user, Math.max(at, times.get(user) ?? 0));
  }
  return times;
}

function toItems(users: string[], times: Map<string, number>): Item[] {
  return users.map((user) => {
    const at = times.get(user);
    return at === undefined ? user : { user, at };
  });
}

function summarize({ changed, unchanged, failed }: Progress, total: number, undo: boolean): string {
  const sentences = [
    `${undo ? "Unmarked" : "Marked"} ${formatNumber(changed)} of ${plural(total, "user")}.`,
    unchanged > 0 &&
      `${plural(unchanged, "was", "were")} ${undo ? "not marked" : "already marked with the same or a later date, or had seen it here"}.`,
    failed.length > 0 && `${formatNumber(failed.length)} failed.`,
  ];
  return sentences.filter(Boolean).join(" ");
}
