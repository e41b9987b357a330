import type { ReactNode } from "react";
import { api, bodyOf } from "@/api/client";
import { formatNumber, plural } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { Unmatched } from "./list/Unmatched";
import { UploadResult } from "./list/UploadResult";
import { useUpload } from "./list/upload";
import { useUserList } from "./list/useUserList";

export function AddUsersDialog({ campaignId, onClose }: { campaignId: string; onClose: () => void }): ReactNode {
  const { fields, users, isReady, warning, note, lookup } = useUserList("ids");
  const { upload, progress, stop } = useUpload(users, (batch) =>
    bodyOf(api.POST("/v1/campaigns/{id}/users", { params: { path: { id: campaignId } }, body: { users: batch } })),
  );
  const isDone = upload.isSuccess && progress?.failed.length === 0;
  const label = progress && !upload.isPending ? "Try again" : `Add ${plural(users.length, "user")}`;
  return (
    <Dialog
      title="Add users"
      isWide
      onClose={onClose}
      mutation={upload}
      buttons={
        upload.isPending && (
          <Button onClick={() => stop("The upload was stopped. Added users stay on the list.")}>Stop</Button>
        )
      }
      action={isDone ? undefined : { label, run: upload.mutate, isDisabled: !isReady }}
    >
      {progress ? (
        <>
          <UploadResult {...progress} total={users.length} warning={warning} note={note}>
            Added {formatNumber(progress.changed)} of {plural(users.length, "user")}.
            {progress.unchanged > 0 && ` ${plural(progress.unchanged, "was", "were")} already on the list.`}
            {progress.failed.length > 0 && ` ${formatNumber(progress.failed.length)} could not be added.`}
          </UploadResult>
          <Unmatched lookup={lookup} />
        </>
      ) : (
        fields
      )}
    </Dialog>
  );
}
