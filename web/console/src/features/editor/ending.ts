// The editor's one message about a campaign that has ended.

import { hasCode } from "@/api/errors";
import type { Campaign } from "@/api/types";

/** The campaign was ended or deleted before a save. */
export class GoneError extends Error {
  constructor() {
    super("The campaign was ended or deleted, so nothing was saved.");
  }
}

export const isEndedError = (error: unknown): boolean => error instanceof GoneError || hasCode(error, "campaign_ended");

/** Explains why the campaign cannot be edited. `campaign` is undefined if the node no longer has it. */
export function describeGone(campaign: Campaign | undefined, hasSaveFailed: boolean): string {
  const cause = !campaign || campaign.deleted_at ? "deleted" : campaign.archived_at ? "archived" : "ended manually";
  return `This campaign was ${cause}${hasSaveFailed ? ", so nothing was saved" : ""}. It can no longer be edited.`;
}

/** Explains how to restart a campaign that has reached a limit. */
export function describeRestart({ ended_by }: Campaign): string {
  const [limit, change] = ended_by === "ends_at" ? ["end date", "extend"] : ["quota", "raise"];
  return `This campaign has reached its ${limit}. To restart it, ${change} or remove the ${limit} under Timing.`;
}
