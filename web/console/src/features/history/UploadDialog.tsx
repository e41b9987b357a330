import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { useNavigate } from "react-router";
import { campaignPath } from "@/lib/paths";
import { useDebounced } from "@/lib/useDebounced";
import { Field, TextField } from "@/ui/Field";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { ApplyDialog } from "./ApplyDialog";
import { idFromFileName, readCampaignFile } from "./campaignFile";

/** Creates or updates a campaign from a file. Without `campaignId`, the ID comes from the file's name. */
export function UploadDialog({ campaignId, onClose }: { campaignId?: string; onClose: () => void }): ReactNode {
  const navigate = useNavigate();
  const [typedId, setTypedId] = useState("");
  const id = campaignId ?? typedId.trim();
  const isTyping = useDebounced(id) !== id;
  const read = useMutation({ mutationFn: readCampaignFile });
  function selectFile(file: File | undefined): void {
    setTypedId(idFromFileName(file?.name ?? ""));
    if (file) read.mutate(file);
    else read.reset();
  }
  function finish(): void {
    onClose();
    if (campaignId === undefined) void navigate(campaignPath(id));
  }
  return (
    <ApplyDialog
      title="Upload a campaign"
      actionLabel="Upload"
      id={id}
      definition={isTyping ? undefined : read.data}
      onApplied={finish}
      onClose={onClose}
    >
      <Field label="Campaign file" hint="A file from “Download as file”. It contains no user lists or responses.">
        {(control) => (
          <input type="file" accept=".json" onChange={(event) => selectFile(event.target.files?.[0])} {...control} />
        )}
      </Field>
      <ErrorNotice error={read.error} />
      {read.data && campaignId === undefined && (
        <TextField label="ID" hint="An unused ID creates a new campaign." value={typedId} onChange={setTypedId} />
      )}
      {read.data?.again && (
        <Notice tone="warning">The file's “again” setting is ignored. No one is asked again.</Notice>
      )}
    </ApplyDialog>
  );
}
