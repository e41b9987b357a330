import type { ReactNode } from "react";
import { api, bodyOf } from "@/api/client";
import { formatNumber, plural } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { Unmatched } from "./list/Unmatched";
import { UploadResult } from "./list/UploadResult";
import { useUpload } from "./list/upload";
import { useUserList } from "./list/useUserList";

const TEXTS = {
  add: {
    verb: "Add",
    done: "Added",
    unchanged: "already on the list",
    failed: "could not be added",
    stopped: "The upload was stopped. Added users stay on the list.",
  },
  remove: {
    verb: "Remove",
    done: "Removed",
    unchanged: "not on the list",
    failed: "could not be removed",
    stopped: "The upload was stopped. Removed users stay off the list.",
  },
};

interface ChangeListProps {
  campaignId: string;
  change: keyof typeof TEXTS;
  onClose: () => void;
}

/** Adds users to a campaign's list, or removes them. */
export function ChangeListDialog({ campaignId, change, onClose }: ChangeListProps): ReactNode {
  const texts = TEXTS[change];
  const isRemoval = change === "remove";
  const { fields, users, isReady, warning, note, lookup } = useUserList("ids");
  const { upload, progress, stop } = useUpload(users, (batch) => {
    // During an upgrade, an older node rejects the field `undo`.
    const body = isRemoval ? { users: batch, undo: true } : { users: batch };
    return bodyOf(api.POST("/v1/campaigns/{id}/users", { params: { path: { id: campaignId } }, body }));
  });
  const isDone = upload.isSuccess && progress?.failed.length === 0;
  const label = progress && !upload.isPending ? "Try again" : `${texts.verb} ${plural(users.length, "user")}`;
  return (
    <Dialog
      title={`${texts.verb} users`}
      isWide
      onClose={onClose}
      mutation={upload}
      buttons={upload.isPending && <Button onClick={() => stop(texts.stopped)}>Stop</Button>}
      action={isDone ? undefined : { label, run: upload.mutate, isDisabled: !isReady }}
    >
      {progress ? (
        <>
          <UploadResult {...progress} total={users.length} warning={warning} note={isRemoval ? undefined : note}>
            {texts.done} {formatNumber(progress.changed)} of {plural(users.length, "user")}.
            {progress.unchanged > 0 && ` ${plural(progress.unchanged, "was", "were")} ${texts.unchanged}.`}
            {progress.failed.length > 0 && ` ${formatNumber(progress.failed.length)} ${texts.failed}.`}
          </UploadResult>
          <Unmatched lookup={lookup} />
        </>
      ) : (
        <>
          {isRemoval && <p>Users who have already seen the campaign can still finish it. Their responses are kept.</p>}
          {fields}
        </>
      )}
    </Dialog>
  );
}
