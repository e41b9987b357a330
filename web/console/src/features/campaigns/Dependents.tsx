// The unfinished campaigns whose audience selects or excludes users by their history with another campaign.

import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { campaignsQuery } from "@/api/campaigns";
import type { Campaign } from "@/api/types";
import { describeAudience } from "@/features/targeting/describe";
import { followedIds } from "@/features/targeting/rules/useFollowed";
import { plural } from "@/lib/format";
import { campaignPath } from "@/lib/paths";
import { Notice, type Tone } from "@/ui/Notice";
import { nameOf } from "./CampaignStatus";

export interface Dependents {
  campaigns: Campaign[];
  /** The campaigns that their rules can name. */
  followed: Campaign[];
  error: Error | null;
}

export function useDependents(campaign: Campaign): Dependents {
  const { data, error } = useQuery(campaignsQuery);
  const all = data?.campaigns ?? [];
  const dependsOnIt = ({ id, state, audience }: Campaign): boolean =>
    id !== campaign.id && state !== "ended" && followedIds(audience).includes(campaign.id);
  // An archived campaign has already lost its history.
  const campaigns = campaign.archived_at ? [] : all.filter(dependsOnIt);
  return { campaigns, followed: [campaign, ...all], error };
}

/** Names the dependent campaigns with their rules. `children` states the effect on them. */
export function DependentsNotice(props: { dependents: Dependents; tone: Tone; children: ReactNode }): ReactNode {
  const { campaigns, followed, error } = props.dependents;
  if (error)
    return <Notice tone="warning">Campaigns that depend on this one cannot be listed: {error.message}.</Notice>;
  if (campaigns.length === 0) return null;
  return (
    <Notice tone={props.tone}>
      <strong>{plural(campaigns.length, "campaign depends", "campaigns depend")} on this one.</strong> {props.children}
      <ul>
        {campaigns.map((dependent) => (
          <li key={dependent.id}>
            <Link to={campaignPath(dependent.id)}>{nameOf(dependent)}</Link>:{" "}
            {describeAudience(dependent.audience, followed)}
          </li>
        ))}
      </ul>
    </Notice>
  );
}
