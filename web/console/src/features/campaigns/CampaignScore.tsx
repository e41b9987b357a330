import { useQuery } from "@tanstack/react-query";
import pLimit from "p-limit";
import type { ReactNode } from "react";
import type { Campaign } from "@/api/types";
import { fetchScore } from "@/features/results/headline";
import { NONE } from "@/lib/format";
import { useOnScreen } from "@/lib/useOnScreen";

const SCORE_REFRESH_MS = 30_000;
const SUBJECT_STYLE = {
  maxWidth: "11em",
  marginLeft: "auto",
  overflow: "hidden",
  textOverflow: "ellipsis",
  whiteSpace: "nowrap",
};
const limit = pLimit(3);

/** A score reads every response, so it loads only while it is on screen, and reloads only after new activity. */
export function CampaignScore({ campaign }: { campaign: Campaign }): ReactNode {
  const [isOnScreen, observe] = useOnScreen();
  const activity = [campaign.responses, ...campaign.totals.steps].join();
  const { data, error } = useQuery({
    queryKey: ["scores", campaign.id, campaign.created_at, campaign.revision],
    queryFn: async ({ signal }) => ({ activity, score: await limit(() => fetchScore(campaign, signal)) }),
    subscribed: isOnScreen,
    staleTime: ({ state }) => (state.data?.activity === activity ? Infinity : SCORE_REFRESH_MS),
    refetchInterval: ({ state }) => state.data?.activity !== activity && SCORE_REFRESH_MS,
  });
  return (
    <div ref={observe}>
      <span className="muted">{data?.score?.label}</span> <strong>{data?.score?.text}</strong>
      {data?.score?.subject && (
        <p className="muted small user-text" title={data.score.subject} style={SUBJECT_STYLE}>
          {data.score.subject}
        </p>
      )}
      {data?.score === null && NONE}
      {!data && !error && "…"}
      {error && <p className="small text-danger user-text">Could not load the score: {error.message}</p>}
    </div>
  );
}
