import type { ReactNode } from "react";
import { toSentences } from "@/api/errors";
import type { Schemas } from "@/api/types";
import { WithCampaignLinks } from "@/features/campaigns/CampaignLinks";
import type { Tone } from "@/ui/Notice";

type Health = Schemas["HealthAnswer"];
type Problem = Schemas["HealthProblemAnswer"];

export const HEALTH_STATES: Record<Health["state"] | "unknown", { tone: Tone; meaning: string }> = {
  healthy: { tone: "good", meaning: "All nodes are ready, and every shard accepts writes." },
  degraded: { tone: "warning", meaning: "Every shard accepts writes, but there is a problem." },
  unavailable: { tone: "danger", meaning: "At least one shard rejects writes, and its users get no new offers." },
  unknown: { tone: "neutral", meaning: "The node returned no verdict. It may be down." },
};

/** Lists unreachable nodes first, because they usually cause the other problems. */
export function sortedProblems(health: Health | undefined): Problem[] {
  const rank = ({ code }: Problem): number => (code === "node_unreachable" ? 0 : 1);
  return health?.problems.toSorted((a, b) => rank(a) - rank(b)) ?? [];
}

export function ProblemText({ problem: { code, detail } }: { problem: Problem }): ReactNode {
  const text = toSentences(detail);
  return code === "ledger_full" || code === "ledger_nearly_full" ? <WithCampaignLinks text={text} /> : text;
}
