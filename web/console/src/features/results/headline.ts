// The score in the campaign list. The first page imports this file, so it must not import charts.

import { api, bodyOf } from "@/api/client";
import type { Campaign } from "@/api/types";
import { own, questionsOf } from "./questions/model";
import { mainRating, scoreFormat } from "./questions/score";

/** Loads the main score of a campaign from the list, such as { label: "NPS", value: 42, text: "+42" }. */
export async function fetchScore(
  campaign: Campaign,
  signal: AbortSignal,
): Promise<{ label: string; value: number; text: string } | null> {
  // `responses` is null during an upgrade, when a summary would switch to the new formats and prevent a rollback.
  if (campaign.kind !== "survey" || !campaign.responses) return null;
  const options = { params: { path: { id: campaign.id } }, signal };
  const { engagement } = await bodyOf(api.GET("/v1/campaigns/{id}", options));
  const question = mainRating(questionsOf(engagement?.payload));
  if (!question) return null;
  const { groups } = await bodyOf(api.GET("/v1/campaigns/{id}/summary", options));
  const value = own(groups[0]?.questions, question.key)?.score;
  const { label, format } = scoreFormat(question);
  return value == null ? null : { label, value, text: format(value) };
}
