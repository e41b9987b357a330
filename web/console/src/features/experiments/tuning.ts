// `goal.tuning` is the sample size for which an experiment's interval is tightest.

import { putCampaign } from "@/api/campaigns";
import { ApiError, needsUpgrade } from "@/api/errors";
import type { Definition } from "@/api/types";
import type { StoredCampaign } from "@/features/history/stored";

const NEW_GOAL_TUNING = 500;

/** Sets the goal's tuning, unless it has one. */
export function withTuning(definition: Definition, tuning: number | null | undefined): Definition {
  const { goal } = definition;
  return goal && !goal.tuning && tuning ? { ...definition, goal: { ...goal, tuning } } : definition;
}

/** An older node rejects the field, and an upgraded node rejects it until all nodes are upgraded. */
const rejectsTuning = (error: unknown): boolean =>
  (error instanceof ApiError && error.problem.code === "unknown_field") || needsUpgrade(error);

/** Creates a campaign or replaces `saved`. A new goal is tuned for small samples if the cluster supports that. */
export async function putTuned(
  id: string,
  definition: Definition,
  { saved, dryRun }: { saved: StoredCampaign | null; dryRun?: boolean },
): ReturnType<typeof putCampaign> {
  const options = { etag: saved?.etag ?? null, dryRun };
  const tuned = saved?.definition.goal ? definition : withTuning(definition, NEW_GOAL_TUNING);
  try {
    return await putCampaign(id, tuned, options);
  } catch (error) {
    if (tuned === definition || !rejectsTuning(error)) throw error;
    return putCampaign(id, definition, options);
  }
}
