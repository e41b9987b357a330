// STUB
import type { Campaign } from "@/api/types";
/** The share of users who saw the campaign and responded. Works with the items of the campaign list. */
export function responseRate(_campaign: Campaign): number | null {
  return null;
}
/** Loads the main score of a campaign from the list, such as { label: "NPS", value: 42, text: "+42" }. */
export async function fetchScore(
  _campaign: Campaign,
  _signal: AbortSignal,
): Promise<{ label: string; value: number; text: string } | null> {
  return null;
}
