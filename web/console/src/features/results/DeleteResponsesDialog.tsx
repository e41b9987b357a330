import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { refreshCampaigns } from "@/api/campaigns";
import { api } from "@/api/client";
import { hasStatus, NetworkError, toSentences } from "@/api/errors";
import { queryClient } from "@/api/queryClient";
import { UserLink } from "@/features/users/UserLink";
import { refreshUsers } from "@/features/users/queries";
import { plural } from "@/lib/format";
import { Dialog } from "@/ui/Dialog";
import { Notice } from "@/ui/Notice";
import type { ResponseLine } from "./queries";

interface Props {
  id: string;
  lines: ResponseLine[];
  /** Receives the number of deleted responses. */
  onClose: (deleted: number) => void;
}

export function DeleteResponsesDialog({ id, lines, onClose }: Props): ReactNode {
  const [remaining, setRemaining] = useState(lines);
  /** Returns the last error, if any response remains. */
  async function deleteRemaining(): Promise<Error | null> {
    let failure: Error | null = null;
    for (const line of remaining) {
      const params = { path: { id, user: line.user }, query: { window: line.window } };
      const error = await api.DELETE("/v1/campaigns/{id}/responses/{user}", { params }).then(
        () => null,
        // A colleague, or an earlier attempt, has deleted it already.
        (error: Error) => (hasStatus(error, 404) ? null : error),
      );
      if (error) failure = error;
      else setRemaining((rest) => rest.filter((other) => other !== line));
      if (error instanceof NetworkError) break;
    }
    void refreshCampaigns();
    void refreshUsers();
    // The dialog stays open until the list no longer shows the deleted responses.
    const reload = queryClient.invalidateQueries({ queryKey: ["results", id] });
    if (!failure) await reload;
    return failure;
  }
  const deletion = useMutation({
    mutationFn: deleteRemaining,
    onSuccess: (failure) => failure || onClose(lines.length),
  });
  const deleted = lines.length - remaining.length;
  const progress = `Deleted ${deleted} of ${lines.length}.`;
  return (
    <Dialog
      title={`Delete ${plural(lines.length, "response")}?`}
      onClose={() => onClose(deleted)}
      mutation={deletion}
      action={{ label: deletion.data ? "Try again" : "Delete", run: deletion.mutate, isDangerous: true }}
    >
      {lines.length === 1 && lines[0] && (
        <p>
          From <UserLink user={lines[0].user} />
        </p>
      )}
      <p>
        The answers are removed from scores and downloads. <strong>This is permanent.</strong>
      </p>
      <p>
        The users, their other responses, the campaign's totals and copies in other systems stay. Nobody is asked again.
        Deleted responses still count towards a quota.
      </p>
      {deletion.isPending && <Notice>{progress}</Notice>}
      {deletion.data && (
        <Notice tone="danger">
          {progress} Could not delete {plural(remaining.length, "response")}. {toSentences(deletion.data.message)}
        </Notice>
      )}
    </Dialog>
  );
}
