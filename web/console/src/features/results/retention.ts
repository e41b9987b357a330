import { useQuery } from "@tanstack/react-query";
import { useCaller } from "@/api/caller";
import { fetchSettings } from "@/api/settings";
import type { Campaign } from "@/api/types";
import { toMs } from "@/features/targeting/values";
import { buttonsOf, countClicks } from "./clicks";
import { DAY_MS } from "./filters/dates";
import { activeTime } from "./metrics";
import { useSummary } from "./queries";
import { questionsOf } from "./questions/model";
import { countRemoved } from "./rates";

const RETENTION_MIN_MS = 30 * DAY_MS;
/** Removals up to this share of the stored responses count as single deletions, not as an earlier retention period. */
const SINGLE_DELETIONS_SHARE = 0.05;

/**
 * Returns the time before which retention may have deleted responses: 0 if it has not, and undefined while this loads.
 *
 * Only editors can read the period, and it may have been shorter before. Retention deletes the oldest responses first,
 * so if responses are missing, the results are only known to be complete after the oldest one that is stored.
 */
export function useDeletedBefore(campaign: Campaign): number | undefined {
  const { canEdit } = useCaller();
  const now = Date.now();
  const start = activeTime(campaign, now).from;
  const isOldEnough = start < now - RETENTION_MIN_MS;
  const team = useQuery({ queryKey: ["retention"], queryFn: fetchSettings, enabled: isOldEnough && canEdit });
  const total = useSummary(campaign, {});
  const group = total.data?.groups[0];
  const buttons = buttonsOf(questionsOf(campaign.engagement?.payload));
  const removed = countRemoved(campaign, buttons && group && countClicks(buttons, group));
  const hasGap = removed > (team.data ? SINGLE_DELETIONS_SHARE * (campaign.responses ?? 0) : 0);
  const days = useSummary(campaign, isOldEnough && hasGap && !team.isLoading ? { interval: "day" } : null);
  if (!isOldEnough) return 0;
  if (team.isLoading || total.isLoading || days.isLoading) return undefined;
  const period = team.data?.settings.keep_responses;
  const firstDay = days.data?.groups[0]?.period;
  const gapEnd = Math.min(firstDay ? Date.parse(firstDay) + DAY_MS : now, now - RETENTION_MIN_MS);
  const cutoff = Math.max(period ? now - toMs(period) : 0, hasGap ? gapEnd : 0);
  return cutoff > start ? cutoff : 0;
}
