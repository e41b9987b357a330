// The score in the campaign list. The first page imports this file, so it must not import charts.

import { api, bodyOf } from "@/api/client";
import type { Campaign } from "@/api/types";
import { questionsOf } from "./questions/model";
import { headlineOf } from "./questions/score";

/** Loads the main score of a campaign from the list, such as { label: "NPS", value: 42, text: "+42" }. */
export async function fetchScore(
  campaign: Campaign,
  signal: AbortSignal,
): Promise<{ label: string; value: number; text: string; subject?: string } | null> {
  if (campaign.kind !== "survey" || !campaign.responses) return null;
  const options = { params: { path: { id: campaign.id } }, signal };
  const { engagement } = await bodyOf(api.GET("/v1/campaigns/{id}", options));
  const headline = headlineOf(questionsOf(engagement?.payload));
  if (!headline) return null;
  const { groups } = await bodyOf(api.GET("/v1/campaigns/{id}/summary", options));
  const { label, subject, read, format } = headline;
  const value = read(groups[0]);
  return value === null ? null : { label, subject, value, text: format(value) };
}
