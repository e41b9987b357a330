// The rates of the campaign list and the results. Each is a share of the deliveries that were shown, and null if a
// count is unknown. They use the totals, which deletions, retention and erasures do not change.

import type { Campaign } from "@/api/types";
import { isMessageKind } from "@/features/content/payload";
import { formatNumber, formatPercent } from "@/lib/format";

export interface Rate {
  count: number;
  shown: number;
}

/** The stored clicks on a message's buttons. A decline is a click on a button such as "Not now". */
export interface Clicks {
  clicks: number;
  declines: number;
}

/** A late answer can belong to a delivery that was never reported as shown. */
const rateOf = (count: number, shown: number): Rate | null =>
  shown > 0 ? { count: Math.min(count, shown), shown } : null;

export const shareOf = (rate: Rate | null): number | null => rate && rate.count / rate.shown;
export const formatRate = (rate: Rate | null): string => formatPercent(shareOf(rate));
export const formatCounts = ({ count, shown }: Rate): string => `${formatNumber(count)} of ${formatNumber(shown)}`;

export function responseRate({ kind, automatic, responses, totals }: Campaign): Rate | null {
  // The list has no payloads, so only a stored response proves that another kind collects any.
  const collects = kind === "survey" || (Boolean(responses) && kind !== "tour" && !isMessageKind(kind));
  // Users who ignore a link or a button are never counted.
  if (!collects || automatic === false) return null;
  // Answers that arrive late, or only with a dismissal, finish no step. Nor do partial answers if `steps` is 1.
  return rateOf(Math.max(totals.steps[0] ?? 0, responses ?? 0), totals.shown);
}

export const completionRate = ({ totals }: Campaign): Rate | null => rateOf(totals.completed, totals.shown);

/** A snoozed delivery stays open, so the totals omit its dismissals. */
export const dismissalRate = ({ totals, engagement }: Campaign): Rate | null =>
  engagement?.snooze ? null : rateOf(totals.dismissed, totals.shown);

export const clickRate = (campaign: Campaign, stored: Clicks): Rate | null =>
  rateOf(stored.clicks + countRemoved(campaign, stored), campaign.totals.shown);

/**
 * Returns a lower bound for the removed responses of a survey, or of a message with `stored` clicks. The node has no
 * such counter, but each delivery that finished a step had a response.
 *
 * Answers that arrived late or only on closing have no step, so removing one can lower the response rate. The same
 * applies to unfinished responses to a survey that was launched with one question and has gained more.
 */
export function countRemoved({ kind, responses, totals }: Campaign, stored?: Clicks): number {
  if (responses == null || (kind !== "survey" && !stored)) return 0;
  // A decline is a response without a step, and would hide a removed click.
  const declines = Math.min(stored?.declines ?? 0, totals.dismissed);
  return Math.max(0, (totals.steps[0] ?? 0) + declines - responses);
}
