// `goal.tuning` is the sample size for which an experiment's interval is tightest.

import { putCampaign } from "@/api/campaigns";
import type { Definition } from "@/api/types";
import type { StoredCampaign } from "@/features/history/stored";

const NEW_GOAL_TUNING = 500;

/** Sets the goal's tuning, unless it has one. */
export function withTuning(definition: Definition, tuning: number | null | undefined): Definition {
  const { goal } = definition;
  return goal && !goal.tuning && tuning ? { ...definition, goal: { ...goal, tuning } } : definition;
}

/** Creates a campaign or replaces `saved`. A new goal is tuned for small samples. */
export function putTuned(
  id: string,
  definition: Definition,
  { saved, dryRun }: { saved: StoredCampaign | null; dryRun?: boolean },
): ReturnType<typeof putCampaign> {
  const tuned = saved?.definition.goal ? definition : withTuning(definition, NEW_GOAL_TUNING);
  return putCampaign(id, tuned, { etag: saved?.etag ?? null, dryRun });
}
