import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useEffect, useState } from "react";
import { Link, useNavigate } from "react-router";
import { useCaller } from "@/api/caller";
import { refreshCampaigns } from "@/api/campaigns";
import { api } from "@/api/client";
import type { Campaign } from "@/api/types";
import { TestDialog } from "@/features/editor/TestDialog";
import { downloadCampaign } from "@/features/history/campaignFile";
import { isEditable } from "@/features/history/stored";
import { UploadDialog } from "@/features/history/UploadDialog";
import { isFilterable, pastOutcomesPath } from "@/features/outcomes/filter";
import { ShareDialog } from "@/features/sharing/ShareDialog";
import { ChangeListDialog } from "@/features/targeting/ChangeListDialog";
import { MarkFinishedDialog } from "@/features/targeting/MarkFinishedDialog";
import { campaignPath } from "@/lib/paths";
import { Button } from "@/ui/Button";
import { Menu } from "@/ui/Menu";
import { ErrorNotice } from "@/ui/Notice";
import { ArchiveDialog, DeleteDialog, EndDialog } from "./RemovalDialogs";

export function CampaignActions({ campaign }: { campaign: Campaign }): ReactNode {
  const { id, state, audience, archived_at, deleted_at } = campaign;
  const navigate = useNavigate();
  const [dialog, setDialog] = useState<
    "test" | "share" | "add" | "remove" | "finished" | "upload" | "end" | "archive" | "delete" | null
  >(null);
  const close = (): void => setDialog(null);
  const download = useMutation({ mutationFn: () => downloadCampaign(id) });
  const caller = useCaller();
  const canManage = caller.canEdit && !deleted_at;
  const canEdit = canManage && isEditable(campaign);
  const isDraft = state === "draft";
  const canShare = canEdit && !isDraft && campaign.kind === "survey";
  const canChangeList = canManage && audience === "listed" && state !== "ended";
  const items = [
    canManage && !archived_at && { label: "Send a test", run: () => setDialog("test") },
    canChangeList && { label: "Add users", run: () => setDialog("add") },
    canChangeList && { label: "Remove users", run: () => setDialog("remove") },
    canManage && state !== "ended" && { label: "Mark users as finished", run: () => setDialog("finished") },
    caller.canEdit && { label: "Duplicate", run: () => navigate(`/new?copy=${encodeURIComponent(id)}`) },
    !deleted_at && { label: "Download as file", run: () => download.mutate() },
    canEdit && { label: "Replace from file", run: () => setDialog("upload") },
    isFilterable(id) && { label: "View outcomes", run: () => navigate(pastOutcomesPath({ id })) },
    canEdit && !isDraft && { label: "End", run: () => setDialog("end"), isDangerous: true },
    canManage && !archived_at && !isDraft && { label: "Archive", run: () => setDialog("archive"), isDangerous: true },
    canManage && { label: "Delete", run: () => setDialog("delete"), isDangerous: true },
  ];
  return (
    <>
      <ErrorNotice error={download.error} />
      {canManage && !isDraft && state !== "ended" && <PauseButton id={id} isPaused={state === "paused"} />}
      {canShare && <Button onClick={() => setDialog("share")}>Share</Button>}
      {canEdit && (
        <Link className="button" to={`${campaignPath(id)}/edit`}>
          Edit
        </Link>
      )}
      {canEdit && isDraft && (
        <Link className="button primary" to={`${campaignPath(id)}/edit?step=review`}>
          Review and launch
        </Link>
      )}
      {items.some(Boolean) && <Menu label="More" items={items} />}
      {dialog === "test" && (
        <TestDialog campaignId={id} variants={campaign.variants} winner={campaign.winner} onClose={close} />
      )}
      {dialog === "share" && <ShareDialog campaign={campaign} onClose={close} />}
      {(dialog === "add" || dialog === "remove") && (
        <ChangeListDialog campaignId={id} change={dialog} onClose={close} />
      )}
      {dialog === "finished" && <MarkFinishedDialog campaignId={id} onClose={close} />}
      {dialog === "upload" && <UploadDialog campaignId={id} onClose={close} />}
      {dialog === "end" && <EndDialog campaign={campaign} onClose={close} />}
      {dialog === "archive" && <ArchiveDialog campaign={campaign} onClose={close} />}
      {dialog === "delete" && <DeleteDialog campaign={campaign} onClose={close} />}
    </>
  );
}

function PauseButton({ id, isPaused }: { id: string; isPaused: boolean }): ReactNode {
  const { mutate, reset, error, variables, isPending } = useMutation({
    mutationFn: (paused: boolean) => api.PATCH("/v1/campaigns/{id}", { params: { path: { id } }, body: { paused } }),
    onSuccess: refreshCampaigns,
  });
  // A failed request may have been applied anyway.
  useEffect(() => {
    if (variables === isPaused) reset();
  }, [variables, isPaused, reset]);
  return (
    <>
      <ErrorNotice error={error} isWrite />
      <Button disabled={isPending} onClick={() => mutate(!isPaused)}>
        {isPaused ? "Resume" : "Pause"}
      </Button>
    </>
  );
}
