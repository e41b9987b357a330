import { skipToken, useMutation, useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { putCampaign } from "@/api/campaigns";
import { hasCode, hasStatus } from "@/api/errors";
import type { Campaign, Definition } from "@/api/types";
import { asBuiltIn } from "@/features/content/payload";
import { RewordedChoices } from "@/features/content/RewordedChoices";
import { type RewordedChoice, separateAnswers } from "@/features/content/reworded";
import { COMPARISON_RESTARTS, restartsComparison } from "@/features/experiments/restart";
import { withTuning } from "@/features/experiments/tuning";
import { describeCampaign } from "@/features/targeting/describe";
import { Dialog } from "@/ui/Dialog";
import { Notice, Warnings } from "@/ui/Notice";
import { Facts, Loaded } from "@/ui/Page";
import { DefinitionDiff } from "./DefinitionDiff";
import { withLabels } from "./labels";
import { findRelabelled } from "./relabelled";
import { findCampaign, findEditable, SNAPSHOT, type StoredCampaign, validateId, withDraft } from "./stored";

interface Plan {
  current: StoredCampaign | null;
  definition: Definition;
  /** The choices whose answers a restore would move to another text. */
  reworded: RewordedChoice[];
  /** The result of the dry run. */
  result: Campaign;
}

/** Without `steps`, a new survey gets one step per question, and a survey that was offered keeps its steps. */
function withoutSurveySteps(definition: Definition): Definition {
  const { steps, ...engagement } = definition.engagement;
  return asBuiltIn(engagement.payload)?.kind === "survey" ? { ...definition, engagement } : definition;
}

/** The node rejects a definition that would restart a campaign only because it lacks the limit that ended it. */
function explainRestart(error: unknown, current: StoredCampaign | null): never {
  if (!hasCode(error, "campaign_ended") || !current) throw error;
  const limit = current.campaign.ended_by === "ends_at" ? "end date" : "quota";
  throw new Error(
    `The campaign has ended, and this version has no ${limit}, so it would restart. Nothing was changed. To restart the campaign, edit it and remove the ${limit} first.`,
  );
}

async function planChange(id: string, source: Definition, replacedAt: number | undefined): Promise<Plan> {
  const idError = validateId(id);
  if (idError) throw new Error(idError);
  const current = await findEditable(id);
  if (!current && (await findCampaign(id)))
    throw new Error(`The campaign ${id} was ended or deleted, and cannot be changed.`);
  const definition = withDraft(withoutSurveySteps(source), current?.campaign.draft ?? true);
  const { campaign } = await putCampaign(id, definition, { etag: current?.etag ?? null, dryRun: true }).catch(
    (error: unknown) => explainRestart(error, current),
  );
  const reworded = current && replacedAt !== undefined ? await findRelabelled(current, definition, replacedAt) : [];
  // An edit that omits the tuning keeps it.
  return { current, definition: withTuning(definition, campaign.goal?.tuning), reworded, result: campaign };
}

const isUnchanged = ({ current, result }: Plan): boolean => current?.campaign.revision === result.revision;

interface ApplyDialogProps {
  title: string;
  actionLabel: string;
  id: string;
  definition: Definition | undefined;
  /** For a restore, the time at which the revision was replaced. */
  replacedAt?: number;
  onApplied: () => void;
  onClose: () => void;
  children?: ReactNode;
}

/** Shows the effect of saving a definition, and saves it on request. It never launches a campaign or reverts a launch. */
export function ApplyDialog(props: ApplyDialogProps): ReactNode {
  const { title, actionLabel, id, definition, replacedAt, onApplied, onClose, children } = props;
  const [keepsAnswers, setKeepsAnswers] = useState(false);
  const plan = useQuery({
    ...SNAPSHOT,
    queryKey: ["plan", id, JSON.stringify(definition)],
    queryFn: definition ? () => planChange(id, definition, replacedAt) : skipToken,
  });
  const apply = useMutation({
    mutationFn: async ({ current, definition: planned, reworded }: Plan) => {
      try {
        await putCampaign(id, separateAnswers(planned, keepsAnswers ? [] : reworded), { etag: current?.etag ?? null });
      } catch (error) {
        if (!hasStatus(error, 412) && !hasCode(error, "campaign_ended")) throw error;
        await plan.refetch();
        throw new Error("The campaign changed in the meantime. Review the updated comparison.");
      }
    },
  });
  const action = {
    label: actionLabel,
    run: () => plan.data && apply.mutate(plan.data, { onSuccess: onApplied }),
    isDisabled: !plan.isSuccess || isUnchanged(plan.data),
  };
  return (
    <Dialog title={title} action={action} mutation={apply} onClose={onClose} isWide>
      {children}
      {definition && <Loaded query={plan}>{(data) => <PlanSummary plan={data} />}</Loaded>}
      <RewordedChoices choices={plan.data?.reworded ?? []} keepsAnswers={keepsAnswers} onChange={setKeepsAnswers} />
    </Dialog>
  );
}

function describeEffect({ current, result }: Plan): string {
  if (!current) return "This creates a draft. No one sees it until you launch it.";
  const { name, id, state } = current.campaign;
  const subject = `This updates “${name ?? id}”`;
  if (result.draft) return `${subject}, which stays a draft.`;
  if (result.state === state) return `${subject} immediately. It stays ${state}.`;
  if (state === "ended") return `${subject} immediately, and restarts it. Its status changes to ${result.state}.`;
  return `${subject} immediately. Its schedule or quota changes its status from ${state} to ${result.state}.`;
}

function PlanSummary({ plan }: { plan: Plan }): ReactNode {
  const { current, definition, result } = plan;
  if (isUnchanged(plan)) return <Notice>The campaign already has this content and these settings.</Notice>;
  const isComparing = current && current.campaign.totals.offered > 0 && !current.campaign.winner;
  return (
    <>
      <Notice>{describeEffect(plan)}</Notice>
      {current ? (
        <DefinitionDiff label="Changes" before={current.definition} after={definition} />
      ) : (
        <Facts items={{ Name: definition.name, ...describeCampaign(definition) }} />
      )}
      {isComparing && restartsComparison(current.definition, definition) && (
        <Notice tone="warning">{COMPARISON_RESTARTS}</Notice>
      )}
      <Warnings warnings={result.warnings?.map(withLabels)} />
    </>
  );
}
