import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { campaignPath } from "@/lib/paths";
import { Notice } from "@/ui/Notice";
import { describeBacklog } from "./backlog";
import { coversCampaign, webhooksQuery } from "./queries";

const REFRESH_MS = 10_000;

/** Warns about the webhooks and notifications that do not get a campaign's outcomes. Requires an editor or an admin. */
export function FailingWebhooks({ campaignId }: { campaignId: string }): ReactNode {
  const { data = [], error } = useQuery({ ...webhooksQuery, refetchInterval: REFRESH_MS });
  if (error) return <Notice tone="warning">Could not check the notifications: {error.message}.</Notice>;
  const failing = data.filter((webhook) => webhook.state !== "active" && coversCampaign(webhook, campaignId));
  return failing.map((webhook) => (
    <Notice key={webhook.name} tone="warning">
      The {webhook.format ? "notification" : "webhook"}{" "}
      <Link to={webhook.format ? `${campaignPath(campaignId)}/notifications` : "/webhooks"}>{webhook.name}</Link>{" "}
      {webhook.state === "ended" ? "has stopped" : "is failing"}, so it gets nothing from this campaign. Backlog:{" "}
      {describeBacklog(webhook)}. The results here are not affected.
    </Notice>
  ));
}
