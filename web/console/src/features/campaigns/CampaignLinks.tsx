// Messages that name campaigns and link to them.

import { useQuery } from "@tanstack/react-query";
import { Fragment, type ReactNode } from "react";
import { Link } from "react-router";
import { campaignsQuery } from "@/api/campaigns";
import type { Campaign } from "@/api/types";
import { plural } from "@/lib/format";
import { campaignPath } from "@/lib/paths";
import { Notice } from "@/ui/Notice";
import { nameOf } from "./CampaignStatus";

const SUGGESTIONS_MAX = 5;

function CampaignLink({ campaign }: { campaign: Campaign }): ReactNode {
  return <Link to={campaignPath(campaign.id)}>{nameOf(campaign)}</Link>;
}

/** Shows a message from the node, with a link in place of each campaign ID in backticks. */
export function WithCampaignLinks({ text }: { text: string }): ReactNode {
  const { data } = useQuery(campaignsQuery);
  return text.split(/`([^`]+)`/).map((part, index) => {
    if (index % 2 === 0) return part;
    const campaign = data?.campaigns.find(({ id }) => id === part);
    return campaign ? <CampaignLink key={part} campaign={campaign} /> : <code key={part}>{part}</code>;
  });
}

/**
 * Suggests `campaigns` to archive if the ledger blocks any of `shown`. It uses their totals, because only an admin can
 * read the cluster's health.
 */
export function LedgerWarning({ campaigns, shown }: { campaigns: Campaign[]; shown: Campaign[] }): ReactNode {
  const blocksUsers = shown.some(({ blocked_by }) => blocked_by === "ledger");
  if (!blocksUsers && !shown.some(({ blocked_by }) => blocked_by === "visitor_ledger")) return null;
  const largest = campaigns
    .filter(({ state, deleted_at, totals }) => state === "ended" && !deleted_at && totals.offered > 0)
    .sort((a, b) => b.totals.offered - a.totals.offered)
    .slice(0, SUGGESTIONS_MAX);
  return (
    <Notice tone="warning">
      <strong>{blocksUsers ? "Campaigns" : "Visitors"} are blocked by a shard's memory limit.</strong> Archiving a
      campaign frees its memory and keeps its results.{" "}
      {largest.length > 0 ? "Start with these ended campaigns: " : "No ended campaign is left to archive"}
      {largest.map((campaign, index) => (
        <Fragment key={campaign.id}>
          {index > 0 && ", "}
          <CampaignLink campaign={campaign} /> ({plural(campaign.totals.offered, "user")})
        </Fragment>
      ))}
      . An operator can also raise <code>limits.ledger_bytes_per_shard</code>.
    </Notice>
  );
}
