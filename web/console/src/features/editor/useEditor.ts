import { type UseMutationResult, type UseQueryResult, useMutation, useQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import { allCampaignsQuery, campaignQuery, putCampaign } from "@/api/campaigns";
import { hasStatus } from "@/api/errors";
import { REFRESH_MS } from "@/api/queryClient";
import type { Campaign, Definition } from "@/api/types";
import { isEditable, SNAPSHOT, validateId, withDraft } from "@/features/history/stored";
import type { Problem } from "@/ui/Field";
import { parseProblem, toProblem } from "./problems";
import { saveWork } from "./save";
import { type Steps, stepOf, useSteps } from "./useSteps";
import { useWarnings } from "./useWarnings";
import { useWork } from "./useWork";
import { applyForm, deriveId, type Form, isLaunched, type Work } from "./work";

interface SaveRequest {
  work: Work;
  isDraft: boolean;
  onSaved?: () => void;
}

export interface EditorState extends ReturnType<typeof useWork> {
  id: string;
  campaign: Campaign | undefined;
  /** Whether the campaign was offered, which fixes its number of steps. */
  isLocked: boolean;
  /** Whether the campaign was ended or deleted during the edit. */
  isGone: boolean;
  definition: Definition;
  /** The problems that the form and the node found. */
  problems: Problem[];
  steps: Steps;
  dryRun: UseQueryResult<unknown>;
  saving: UseMutationResult<void, Error, SaveRequest>;
  edit: (change: Partial<Form>) => void;
  save: (request: SaveRequest) => void;
}

/** The form has an error, so nothing was sent. */
export class InvalidFormError extends Error {}

export function useEditor(initial: Work): EditorState {
  const store = useWork(initial);
  const { form, saved, attempt } = store.work;
  const steps = useSteps(form.experiment.variants);
  const list = useQuery({ ...allCampaignsQuery, enabled: !saved });
  const takenIds = list.data?.campaigns.map((campaign) => campaign.id) ?? [];
  const id = saved?.campaign.id ?? attempt?.id ?? form.id?.trim() ?? deriveId(form.name, takenIds);
  const status = useQuery({ ...campaignQuery(saved ? id : ""), enabled: saved !== null, refetchInterval: REFRESH_MS });
  const campaign = (status.isFetchedAfterMount && status.data) || saved?.campaign;
  const isLocked = (campaign?.totals.offered ?? 0) > 0;

  const { definition, problems } = useMemo(() => applyForm(store.work, isLocked), [store.work, isLocked]);
  const idError = validateId(id);
  const formProblems = idError ? [{ path: "id", message: idError }, ...problems] : problems;
  const formError = formProblems.find((problem) => !problem.isWarning);
  const published = { ...withDraft(definition, false), ...(form.again && isLaunched(store.work) && { again: true }) };

  const dryRun = useQuery({
    ...SNAPSHOT,
    queryKey: ["dry-run", id, saved?.etag, JSON.stringify(published)],
    queryFn: () => putCampaign(id, published, { etag: saved?.etag ?? null, dryRun: true }),
    enabled: steps.current === "review" && !formError,
  });
  const saving = useMutation({
    mutationFn: async ({ work, isDraft }: SaveRequest) => {
      if (formError) throw new InvalidFormError();
      await saveWork(work, { id, form, definition: isDraft ? withDraft(definition, true) : published }, store.update);
    },
  });
  function showError(error: Error): void {
    const problem = formError ?? toProblem(error);
    if (problem) steps.open(stepOf(problem), problem.path);
  }
  const nodeError = (saving.variables?.work.form === form && toProblem(saving.error)) || toProblem(dryRun.error);
  const nodeWarnings =
    dryRun.data?.campaign.warnings?.map((text) => ({ ...parseProblem(text), isWarning: true })) ?? [];
  const warnings = useWarnings(id, store.work, definition, steps.current);

  return {
    ...store,
    ...{ id, campaign, isLocked, definition, steps, dryRun, saving },
    isGone: campaign !== undefined && (!isEditable(campaign) || hasStatus(status.error, 404)),
    problems: [...(nodeError ? [nodeError] : []), ...formProblems, ...nodeWarnings, ...warnings],
    edit: (change) => store.update((work) => ({ ...work, form: { ...work.form, ...change } })),
    save: (request) => saving.mutate(request, { onSuccess: request.onSaved, onError: showError }),
  };
}
