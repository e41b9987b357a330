import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { useDebounce } from "use-debounce";
import { useNavigate } from "react-router";
import { campaignPath } from "@/lib/paths";
import { TYPING_PAUSE_MS } from "@/lib/typing";
import { Button } from "@/ui/Button";
import { FileField, TextField } from "@/ui/Field";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { ApplyDialog } from "./ApplyDialog";
import { readCampaignFile, toFileName } from "./campaignFile";
import { findTarget } from "./uploadTarget";

/** Creates or updates a campaign from a file. Without `campaignId`, the ID comes from the file's name. */
export function UploadDialog({ campaignId, onClose }: { campaignId?: string; onClose: () => void }): ReactNode {
  const navigate = useNavigate();
  const [typedId, setTypedId] = useState<string>();
  const read = useMutation({
    mutationFn: async (file: File) => ({
      definition: await readCampaignFile(file),
      target: campaignId === undefined ? await findTarget(file.name) : null,
    }),
  });
  const target = read.data?.target;
  const original = target?.original;
  const id = campaignId ?? typedId?.trim() ?? target?.id ?? "";
  const [debouncedId] = useDebounce(id, TYPING_PAUSE_MS);
  const isTyping = debouncedId !== id;
  function selectFile(file: File | undefined): void {
    setTypedId(undefined);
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
      definition={isTyping ? undefined : read.data?.definition}
      onApplied={finish}
      onClose={onClose}
    >
      <FileField
        label="Campaign file"
        hint="A file from “Download as file”. It contains no user lists or responses."
        accept=".json"
        onChange={selectFile}
      />
      <ErrorNotice error={read.error} />
      {target && (
        <TextField
          label="ID"
          hint="An unused ID creates a new campaign."
          value={typedId ?? target.id}
          onChange={setTypedId}
        />
      )}
      {original && (
        <Notice>
          <div className="heading">
            The file's name looks like a copy of {toFileName(original)}.
            <Button onClick={() => setTypedId(id === original ? target.newId : original)}>
              {id === original ? "Create a new campaign instead" : `Update ${original} instead`}
            </Button>
          </div>
        </Notice>
      )}
      {read.data?.definition.again && (
        <Notice tone="warning">The file's “again” setting is ignored. No one is asked again.</Notice>
      )}
    </ApplyDialog>
  );
}
