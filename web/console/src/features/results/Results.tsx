// STUB
import type { Campaign } from "@/api/types";
/** The Results tab: filters, scores, trend, funnel, preview, questions, responses and export. */
export function Results(_: { campaign: Campaign }) {
  return null;
}
