import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { useCaller } from "@/api/caller";
import { api } from "@/api/client";
import type { Schemas } from "@/api/types";
import { Button } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import type { Column } from "@/ui/Table";
import { refreshUsers } from "./queries";

type Campaign = Schemas["ExplainedCampaign"];

interface Reset {
  /** The buttons, or false if the caller can reset nothing. */
  column: Column<Campaign> | false;
  /** Belongs outside the table, whose rows are replaced when the screen's width changes. */
  dialog: ReactNode;
}

const isFinished = ({ reason }: Campaign): boolean => reason === "settled";

/** Lets an editor offer a finished campaign to the user again. */
export function useReset(user: string, campaigns: Campaign[]): Reset {
  const { canEdit } = useCaller();
  const [chosen, setChosen] = useState<Campaign | null>(null);
  const cell = (campaign: Campaign): ReactNode =>
    isFinished(campaign) && (
      <Button aria-label={`Reset ${campaign.name ?? campaign.id}`} onClick={() => setChosen(campaign)}>
        Reset
      </Button>
    );
  return {
    column: canEdit && campaigns.some(isFinished) && { header: "Actions", cell },
    dialog: chosen && <ResetDialog user={user} campaign={chosen} onClose={() => setChosen(null)} />,
  };
}

interface DialogProps {
  user: string;
  campaign: Campaign;
  onClose: () => void;
}

function ResetDialog({ user, campaign: { id, name }, onClose }: DialogProps): ReactNode {
  const reset = useMutation({
    mutationFn: () => api.POST("/v1/users/{user}/engagements/{id}/reset", { params: { path: { user, id } } }),
    onSuccess: () => refreshUsers().then(onClose),
  });
  const action = { label: "Reset campaign", run: () => reset.mutate() };
  return (
    <Dialog title={`Reset ${name ?? id} for ${user}?`} onClose={onClose} mutation={reset} action={action}>
      <p>
        The user can get this campaign again, from its start. Its audience, trigger and spacing still apply. Follow-ups
        no longer count the user as having finished it.
      </p>
      <p>
        A stored response stays in the results, and a new answer counts as another response. To remove the earlier one,
        delete it in the campaign's results.
      </p>
    </Dialog>
  );
}
