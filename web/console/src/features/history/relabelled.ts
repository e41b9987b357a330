import { api, bodyOf } from "@/api/client";
import type { Definition } from "@/api/types";
import { findReworded, type RewordedChoice } from "@/features/content/reworded";
import { own } from "@/features/results/questions/model";
import type { StoredCampaign } from "./stored";

/**
 * Returns the choices that a restore rewords, and that users have selected since the restored revision was replaced.
 * For any other choice, the restore only brings back the text that its users saw.
 */
export async function findRelabelled(
  { campaign, definition }: StoredCampaign,
  restored: Definition,
  replacedAt: number,
): Promise<RewordedChoice[]> {
  const reworded = findReworded(definition, restored);
  if (reworded.length === 0 || campaign.responses === 0) return [];
  const params = { path: { id: campaign.id }, query: { from: replacedAt } };
  const { groups } = await bodyOf(api.GET("/v1/campaigns/{id}/summary", { params }));
  return reworded.filter(({ questionId, id }) => own(own(groups[0]?.questions, questionId)?.counts, id));
}
