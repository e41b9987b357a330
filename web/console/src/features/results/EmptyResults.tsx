import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { api, bodyOf } from "@/api/client";
import type { Campaign } from "@/api/types";
import { eventsQuery } from "@/features/targeting/events";
import { VisitorsDisabled } from "@/features/targeting/VisitorsCard";
import { Notice, Warnings } from "@/ui/Notice";
import { explainEmpty } from "./explainEmpty";

/** An estimate tests thousands of users. */
const REFRESH_MS = 10_000;

/** Explains why a running campaign has not been shown to anyone. */
export function EmptyResults({ campaign }: { campaign: Campaign }): ReactNode {
  const { audience, percent, trigger, totals } = campaign;
  const isEmpty = campaign.state === "running" && totals.shown === 0;
  const isUnreached = isEmpty && totals.offered === 0;
  const estimate = useQuery({
    queryKey: ["estimate", campaign.id, campaign.created_at, campaign.revision],
    queryFn: ({ signal }) => bodyOf(api.POST("/v1/audiences/estimate", { body: { audience, percent }, signal })),
    enabled: isUnreached && audience !== "listed",
    refetchInterval: REFRESH_MS,
  });
  const events = useQuery({ ...eventsQuery, enabled: isUnreached && Boolean(trigger) });
  if (!isEmpty || estimate.isLoading || events.isLoading) return null;
  const checks = isUnreached ? [estimate, ...(trigger ? [events] : [])] : [];
  const error = checks.find((check) => check.error)?.error;
  return (
    <>
      {campaign.visitors && <VisitorsDisabled />}
      {explainEmpty(campaign, estimate.data, events.data).map(({ title, text, isMistake }) => (
        <Notice key={title} tone={isMistake ? "warning" : "info"}>
          <strong>{title}.</strong> <span className="user-text">{text}</span>
        </Notice>
      ))}
      <Warnings warnings={checks.flatMap(({ data }) => data?.warnings ?? [])} />
      {error && <Notice tone="warning">Could not check why there are no results: {error.message}.</Notice>}
    </>
  );
}
