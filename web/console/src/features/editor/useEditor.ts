import { type UseMutationResult, type UseQueryResult, useMutation, useQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import { allCampaignsQuery, campaignQuery, campaignsQuery } from "@/api/campaigns";
import { hasStatus } from "@/api/errors";
import { REFRESH_MS } from "@/api/queryClient";
import type { Campaign, Definition } from "@/api/types";
import { findReworded, separateAnswers } from "@/features/content/reworded";
import { putTuned } from "@/features/experiments/tuning";
import { isEditable, SNAPSHOT, validateId, withDraft } from "@/features/history/stored";
import type { Problem } from "@/ui/Field";
import { describeGone, isEndedError } from "./ending";
import { withRemovedLimits } from "./limits";
import { parseWarning, toProblem } from "./problems";
import { saveWork } from "./save";
import { type Steps, stepOf, useSteps } from "./useSteps";
import { useWarnings } from "./useWarnings";
import { type OpenWork, useWork, type WorkStore } from "./useWork";
import { applyForm, deriveId, type Form, isLaunched, type Work } from "./work";

interface SaveRequest {
  work: Work;
  isDraft: boolean;
  onSaved?: () => void;
}

export interface EditorState extends WorkStore {
  id: string;
  campaign: Campaign | undefined;
  /** Whether the campaign was offered, which fixes its number of steps. */
  isLocked: boolean;
  /** Whether the campaign was ended or deleted during the edit. */
  isGone: boolean;
  /** Why the changes cannot be saved, if the campaign is gone. It replaces every other message about that. */
  ending: string | undefined;
  definition: Definition;
  /** The problems that the form and the node found. */
  problems: Problem[];
  steps: Steps;
  dryRun: UseQueryResult<{ campaign: Campaign }>;
  saving: UseMutationResult<void, Error, SaveRequest>;
  edit: (change: Partial<Form>) => void;
  save: (request: SaveRequest) => void;
}

/** The form has an error, so nothing was sent. */
export class InvalidFormError extends Error {
  constructor(readonly problem: Problem) {
    super(problem.message);
  }
}

function toPublished(work: Work, definition: Definition, isLocked: boolean): Definition {
  const { form, saved } = work;
  if (!saved || !isLaunched(work)) return definition;
  const reworded = isLocked && !form.keepsAnswers ? findReworded(saved.definition, definition) : [];
  const edited = withRemovedLimits(separateAnswers(definition, reworded), saved.definition);
  return form.again ? { ...edited, again: true } : edited;
}

/** Returns the definition that the work results in, the same for publishing it, and the form's problems. */
function prepare(
  work: Work,
  id: string,
  isLocked: boolean,
): { definition: Definition; published: Definition; formProblems: Problem[] } {
  const { definition, problems } = applyForm(work, isLocked);
  const idError = validateId(id);
  return {
    definition,
    published: toPublished(work, withDraft(definition, false), isLocked),
    formProblems: idError ? [{ path: "id", message: idError }, ...problems] : problems,
  };
}

const isError = (problem: Problem): boolean => !problem.isWarning;

export function useEditor(initial: OpenWork): EditorState {
  const store = useWork(initial);
  const { form, saved, attempt } = store.work;
  const list = useQuery({ ...allCampaignsQuery, enabled: !saved });
  const takenIds = list.data?.campaigns.map((campaign) => campaign.id) ?? [];
  const id = saved?.campaign.id ?? attempt?.id ?? form.id?.trim() ?? deriveId(form.name, takenIds);
  const status = useQuery({ ...campaignQuery(saved ? id : ""), enabled: saved !== null, refetchInterval: REFRESH_MS });
  const campaign = (status.isFetchedAfterMount && status.data) || saved?.campaign;
  const steps = useSteps(form.experiment.variants, campaign?.winner);
  const isLocked = (campaign?.totals.offered ?? 0) > 0;

  const { definition, published, formProblems } = useMemo(
    () => prepare(store.work, id, isLocked),
    [store.work, id, isLocked],
  );

  const dryRun = useQuery({
    ...SNAPSHOT,
    queryKey: ["dry-run", id, saved?.etag, JSON.stringify(published)],
    queryFn: () => putTuned(id, published, { saved, dryRun: true }),
    enabled: steps.current === "review" && !formProblems.some(isError),
  });
  const saving = useMutation({
    mutationFn: async ({ work, isDraft }: SaveRequest) => {
      // After a merge, the request's work is newer than the rendered one.
      const prepared = prepare(work, id, isLocked);
      const formError = prepared.formProblems.find(isError);
      if (formError) throw new InvalidFormError(formError);
      const sent = isDraft ? withDraft(prepared.definition, true) : prepared.published;
      await saveWork(work, { id, form: work.form, definition: sent }, store.update);
    },
    // The error does not include how the campaign ended.
    onError: (error) => (isEndedError(error) ? status.refetch() : undefined),
  });
  function showError(error: Error): void {
    const problem = error instanceof InvalidFormError ? error.problem : toProblem(error);
    if (problem) steps.open(stepOf(problem), problem.path);
  }
  const nodeError = (saving.variables?.work.form === form && toProblem(saving.error)) || toProblem(dryRun.error);
  const others = useQuery({ ...campaignsQuery, enabled: steps.current === "review" }).data?.campaigns ?? [];
  const nodeWarnings = dryRun.data?.campaign.warnings?.map((text) => parseWarning(text, others)) ?? [];
  const warnings = useWarnings(id, store.work, definition, steps.current);
  const isMissing = hasStatus(status.error, 404);
  const isGone = campaign !== undefined && (!isEditable(campaign) || isMissing);

  return {
    ...store,
    ...{ id, campaign, isLocked, definition, steps, dryRun, saving },
    isGone,
    ending: isGone ? describeGone(isMissing ? undefined : campaign, isEndedError(saving.error)) : undefined,
    problems: [...(nodeError ? [nodeError] : []), ...formProblems, ...nodeWarnings, ...warnings],
    edit: (change) => store.update((work) => ({ ...work, form: { ...work.form, ...change } })),
    save: (request) => saving.mutate(request, { onSuccess: request.onSaved, onError: showError }),
  };
}
