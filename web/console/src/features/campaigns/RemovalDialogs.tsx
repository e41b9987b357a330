import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { refreshCampaigns } from "@/api/campaigns";
import { api } from "@/api/client";
import type { Campaign } from "@/api/types";
import { plural } from "@/lib/format";
import { Dialog } from "@/ui/Dialog";
import { TextField } from "@/ui/Field";
import { nameOf, RETENTION } from "./CampaignStatus";

interface Props {
  campaign: Campaign;
  onClose: () => void;
}

function describeEffect({ engagement, totals: { open, waiting } }: Campaign): string {
  // A delivery that settles when shown cannot be withdrawn from a screen. It is open only until it is shown.
  const settlesWhenShown = engagement?.settle_on === "shown";
  const unreached = waiting + (settlesWhenShown ? open : 0);
  const onScreen = settlesWhenShown
    ? "Users who are viewing the campaign keep it until they close it or leave the page."
    : `The campaign will be withdrawn from ${plural(open, "user who has", "users who have")} not finished it.`;
  return unreached > 0 ? `${onScreen} ${plural(unreached, "user")} still waiting for it will not get it.` : onScreen;
}

export function EndDialog({ campaign, onClose }: Props): ReactNode {
  const end = useMutation({
    mutationFn: () => api.PATCH("/v1/campaigns/{id}", { params: { path: { id: campaign.id } }, body: { ended: true } }),
    onSuccess: () => refreshCampaigns().then(onClose),
  });
  const action = { label: "End campaign", run: end.mutate, isDangerous: true };
  return (
    <Dialog title={`End ${nameOf(campaign)}?`} onClose={onClose} mutation={end} action={action}>
      <p>{describeEffect(campaign)} The results are kept until you delete the campaign.</p>
      <p>An ended campaign cannot be restarted. To stop it temporarily, pause it instead.</p>
    </Dialog>
  );
}

export function DeleteDialog({ campaign, onClose }: Props): ReactNode {
  const { id, responses, ended_by, draft } = campaign;
  const [typedId, setTypedId] = useState("");
  const remove = useMutation({
    mutationFn: () => api.DELETE("/v1/campaigns/{id}", { params: { path: { id } } }),
    onSuccess: () => refreshCampaigns().then(onClose),
  });
  // The count is unknown during an upgrade.
  const mayLoseResponses = responses !== 0;
  const isDisabled = mayLoseResponses && typedId !== id;
  const action = { label: "Delete campaign", run: remove.mutate, isDangerous: true, isDisabled };
  return (
    <Dialog title={`Delete ${nameOf(campaign)}?`} onClose={onClose} mutation={remove} action={action}>
      {mayLoseResponses ? (
        <p>
          {responses ? plural(responses, "response") : "All responses"} will be permanently lost after {RETENTION}, or
          as soon as a new campaign reuses this ID. Until then, you can view and export the results.
        </p>
      ) : (
        <p>This campaign has no responses. It is removed after {RETENTION}.</p>
      )}
      {ended_by !== "publisher" && !draft && <p>{describeEffect(campaign)} To keep the results, end it instead.</p>}
      {mayLoseResponses && <TextField label={`Type ${id} to confirm`} value={typedId} onChange={setTypedId} />}
    </Dialog>
  );
}
