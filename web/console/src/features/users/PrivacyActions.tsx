import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { api, bodyOf } from "@/api/client";
import { queryClient } from "@/api/queryClient";
import { saveFile } from "@/lib/files";
import { Button } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { TextField } from "@/ui/Field";
import { ErrorNotice, Notice, Warnings } from "@/ui/Notice";
import { refreshUsers } from "./queries";

interface EraseProps {
  user: string;
  mergedInto?: string | null;
  onClose: () => void;
}

/** The JSON is not parsed, so large numbers stay exact. */
async function exportUser(user: string): Promise<void> {
  const file = await bodyOf(api.GET("/v1/users/{user}/export", { params: { path: { user } }, parseAs: "blob" }));
  saveFile(`user-${user}.json`, file);
}

/** Erases the user, and returns the node's warnings. */
async function eraseUser(user: string): Promise<string[]> {
  const { response } = await api.DELETE("/v1/users/{user}", { params: { path: { user } } });
  const warning = response.headers.get("engage-warning");
  // The node percent-encodes only non-ASCII characters, so `decodeURIComponent` could fail on a literal `%`.
  const decode = (escapes: string): string => new URLSearchParams(`text=${escapes}`).get("text") ?? escapes;
  return warning ? [warning.replace(/(%[89A-F][0-9A-F])+/g, decode)] : [];
}

/** Any page that the console has shown may have the user's data. */
function dropErasedData(): Promise<void> {
  queryClient.removeQueries({ type: "inactive" });
  return refreshUsers();
}

export function ExportButton({ user }: { user: string }): ReactNode {
  const download = useMutation({ mutationFn: exportUser });
  return (
    <>
      <Button disabled={download.isPending} onClick={() => download.mutate(user)}>
        Export
      </Button>
      <ErrorNotice error={download.error} />
    </>
  );
}

export function EraseDialog({ user, mergedInto, onClose }: EraseProps): ReactNode {
  const [typedId, setTypedId] = useState("");
  const erase = useMutation({ mutationFn: () => eraseUser(user), onSuccess: dropErasedData });
  const action = { label: "Erase user", run: erase.mutate, isDangerous: true, isDisabled: typedId !== user };
  if (erase.isSuccess) {
    return (
      <Dialog title="User erased" onClose={onClose}>
        <Notice tone="good">Erased {user}.</Notice>
        <Warnings warnings={erase.data} />
      </Dialog>
    );
  }
  return (
    <Dialog title={`Erase ${user}?`} onClose={onClose} mutation={erase} action={action}>
      {mergedInto ? (
        <p>This ID was merged into another user, whose data stays. To erase it, erase {mergedInto} instead.</p>
      ) : (
        <p>
          This permanently deletes the user's responses, attributes, deliveries and history, and closes their
          connections. Campaigns that they have already seen may be shown again.
        </p>
      )}
      <p>
        Nodes remove the data from their files within <code>privacy.erase_within</code> (24 hours by default). Delete
        the copies in earlier backups, exported files and webhook receivers separately.
      </p>
      <TextField label={`Type ${user} to confirm`} value={typedId} onChange={setTypedId} />
    </Dialog>
  );
}
