import { putCampaign, refreshCampaigns } from "@/api/campaigns";
import { ApiError, hasStatus, isTransient } from "@/api/errors";
import type { Definition } from "@/api/types";
import { putTuned } from "@/features/experiments/tuning";
import { findCampaign, findEditable, type StoredCampaign } from "@/features/history/stored";
import { isSameJson } from "@/lib/json";
import { GoneError } from "./ending";
import type { UpdateWork } from "./useWork";
import { markSaved, type SaveAttempt, type Work } from "./work";

/** Someone else saved the campaign first. */
export class ConflictError extends Error {
  constructor(readonly theirs: StoredCampaign) {
    super("someone else changed this campaign");
  }
}

/** Saves the campaign without overwriting anyone's changes, and records the result in the work. */
export async function saveWork(work: Work, attempt: SaveAttempt, update: UpdateWork): Promise<void> {
  const { attempt: previous } = work;
  let { saved } = work;
  const applied = previous && (await findApplied(previous, saved));
  if (applied) {
    saved = update((newest) => markSaved(newest, previous.form, applied)).saved;
    void refreshCampaigns();
    if (isSameJson(previous.definition, attempt.definition)) return;
    if (!applied.definition.draft) {
      throw new Error("Your earlier attempt succeeded and is live. Review any later changes to publish them.");
    }
  }
  update((newest) => ({ ...newest, attempt }));
  try {
    const { id, definition, form } = attempt;
    const result = await (saved ? replace(id, definition, saved) : create(id, definition));
    update((newest) => markSaved(newest, form, { ...result, definition }));
  } catch (error) {
    if (!isTransient(error)) update((newest) => ({ ...newest, attempt: undefined }));
    if (!saved || !hasStatus(error, 412)) throw error;
    const theirs = await findEditable(attempt.id);
    throw theirs ? new ConflictError(theirs) : new GoneError();
  }
}

/** Returns the stored campaign if it is the result of `attempt`. */
async function findApplied(
  { id, definition }: SaveAttempt,
  before: StoredCampaign | null,
): Promise<StoredCampaign | null> {
  const stored = await findEditable(id);
  if (!stored || stored.etag === before?.etag) return null;
  try {
    // The node normalizes definitions, so only a dry run can compare them.
    const { campaign } = await putCampaign(id, definition, { etag: stored.etag, dryRun: true });
    return campaign.revision === stored.campaign.revision ? stored : null;
  } catch (error) {
    if ([400, 409, 412].some((status) => hasStatus(error, status))) return null;
    throw error;
  }
}

async function create(id: string, definition: Definition): ReturnType<typeof putCampaign> {
  // `If-None-Match` alone would replace a deleted campaign and remove its results.
  if (!(await findCampaign(id))) return putTuned(id, definition, { saved: null });
  throw new ApiError(409, { field: "id", detail: `Another campaign already has the ID ${id}. Choose a different ID.` });
}

async function replace(id: string, definition: Definition, saved: StoredCampaign): ReturnType<typeof putCampaign> {
  const { etag } = saved;
  const result = await putTuned(id, definition, { saved });
  if (!definition.again || result.etag !== etag) return result;
  // The node treats a repeated `again` as a retry, unless a request without it comes in between.
  const reset = await putCampaign(id, { ...definition, again: false }, { etag });
  return putCampaign(id, definition, { etag: reset.etag });
}
