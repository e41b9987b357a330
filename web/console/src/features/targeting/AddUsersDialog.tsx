import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { refreshCampaigns } from "@/api/campaigns";
import { plural } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { Unmatched } from "./list/Unmatched";
import { UploadResult } from "./list/UploadResult";
import { addUsers, type Progress } from "./list/upload";
import { useUserList } from "./list/useUserList";

export function AddUsersDialog({ campaignId, onClose }: { campaignId: string; onClose: () => void }): ReactNode {
  const { fields, users, isReady, warning, lookup } = useUserList();
  const [progress, setProgress] = useState<Progress>();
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
      action={isDone ? undefined : { label, run: upload.mutate, isDisabled: !isReady }}
    >
      {progress ? (
        <>
          <UploadResult {...progress} total={users.length} warning={warning} />
          <Unmatched lookup={lookup} />
        </>
      ) : (
        fields
      )}
    </Dialog>
  );
}
