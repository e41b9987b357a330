import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { refreshCampaigns } from "@/api/campaigns";
import { api } from "@/api/client";
import { hasCode, toSentences } from "@/api/errors";
import type { Campaign } from "@/api/types";
import { isEditable } from "@/features/history/stored";
import { plural } from "@/lib/format";
import { Dialog } from "@/ui/Dialog";
import { TextField } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { Facts } from "@/ui/Page";
import { WithCampaignLinks } from "./CampaignLinks";
import { nameOf, RESULTS_KEPT, RETENTION } from "./CampaignStatus";
import { type Dependents, DependentsNotice, useDependents } from "./Dependents";
import { OpenersNotice, useOpeners } from "./Openers";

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

interface InUseNoticeProps {
  verb: "archive" | "delete";
  dependents: Dependents;
  /** The error of the last attempt. */
  error: Error | null;
}

/** Names the campaigns that keep this one from being archived or deleted. */
function InUseNotice({ verb, dependents, error }: InUseNoticeProps): ReactNode {
  return error && hasCode(error, "in_use") ? (
    <Notice tone="danger">
      <WithCampaignLinks text={toSentences(error.message)} />
    </Notice>
  ) : (
    <DependentsNotice dependents={dependents} tone="warning">
      You can {verb} it only after you end these or change their rules.
    </DependentsNotice>
  );
}

export function EndDialog({ campaign, onClose }: Props): ReactNode {
  const end = useMutation({
    mutationFn: () => api.PATCH("/v1/campaigns/{id}", { params: { path: { id: campaign.id } }, body: { ended: true } }),
    onSuccess: () => refreshCampaigns().then(onClose),
  });
  const dependents = useDependents(campaign);
  const openers = useOpeners(campaign);
  const action = { label: "End campaign", run: end.mutate, isDangerous: true, isDisabled: openers.isChecking };
  return (
    <Dialog title={`End ${nameOf(campaign)}?`} onClose={onClose} mutation={end} action={action}>
      <p>
        {describeEffect(campaign)} {RESULTS_KEPT}
      </p>
      <p>An ended campaign cannot be restarted. To stop it temporarily, pause it instead.</p>
      <OpenersNotice campaign={campaign} openers={openers} />
      <DependentsNotice dependents={dependents} tone="info">
        Exclusions keep working, but a follow-up reaches only the users who have already had this campaign.
      </DependentsNotice>
    </Dialog>
  );
}

export function ArchiveDialog({ campaign, onClose }: Props): ReactNode {
  const { id, state, totals } = campaign;
  const archive = useMutation({
    mutationFn: () => api.PATCH("/v1/campaigns/{id}", { params: { path: { id } }, body: { archived: true } }),
    onSuccess: () => refreshCampaigns().then(onClose),
  });
  const mutation = hasCode(archive.error, "in_use") ? { ...archive, error: null } : archive;
  const dependents = useDependents(campaign);
  const openers = useOpeners(campaign);
  const action = { label: "Archive campaign", run: archive.mutate, isDangerous: true, isDisabled: openers.isChecking };
  return (
    <Dialog title={`Archive ${nameOf(campaign)}?`} onClose={onClose} mutation={mutation} action={action}>
      {(state !== "ended" || totals.open > 0) && <p>This ends the campaign. {describeEffect(campaign)}</p>}
      <Facts
        items={{
          Kept: "The settings, totals, responses, summaries and experiment results.",
          Removed: "Each user's history of this campaign, which frees memory. Follow-ups can no longer use it.",
          "Not counted": "Late answers and conversions.",
          "May expire": "The campaign's outcomes, and the export of each user's last step. Export them first.",
        }}
      />
      <p>
        <strong>Archiving is permanent.</strong> To run the campaign again, duplicate it.
      </p>
      <OpenersNotice campaign={campaign} openers={openers} />
      <InUseNotice verb="archive" dependents={dependents} error={archive.error} />
    </Dialog>
  );
}

export function DeleteDialog({ campaign, onClose }: Props): ReactNode {
  const { id, responses, draft } = campaign;
  const [typedId, setTypedId] = useState("");
  const remove = useMutation({
    mutationFn: () => api.DELETE("/v1/campaigns/{id}", { params: { path: { id } } }),
    onSuccess: () => refreshCampaigns().then(onClose),
  });
  // The count is unknown during an upgrade.
  const mayLoseResponses = responses !== 0;
  const dependents = useDependents(campaign);
  const openers = useOpeners(campaign);
  const mutation = hasCode(remove.error, "in_use") ? { ...remove, error: null } : remove;
  const isDisabled = openers.isChecking || (mayLoseResponses && typedId !== id);
  const action = { label: "Delete campaign", run: remove.mutate, isDangerous: true, isDisabled };
  return (
    <Dialog title={`Delete ${nameOf(campaign)}?`} onClose={onClose} mutation={mutation} action={action}>
      {mayLoseResponses ? (
        <p>
          {responses ? plural(responses, "response") : "All responses"} will be permanently lost after {RETENTION}, or
          as soon as a new campaign reuses this ID. Until then, you can view and export the results.
        </p>
      ) : (
        <p>This campaign has no responses. It is removed after {RETENTION}.</p>
      )}
      {isEditable(campaign) && !draft && <p>{describeEffect(campaign)} To keep the results, end it instead.</p>}
      <OpenersNotice campaign={campaign} openers={openers} isDeletion />
      <InUseNotice verb="delete" dependents={dependents} error={remove.error} />
      {mayLoseResponses && <TextField label={`Type ${id} to confirm`} value={typedId} onChange={setTypedId} />}
    </Dialog>
  );
}
