import { keepPreviousData, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { fetchDefinition } from "@/api/campaigns";
import type { Campaign, Definition } from "@/api/types";
import { Preview } from "@/features/content/Preview";
import { Downloads, listOf } from "@/features/results/Downloads";
import { describeCampaign } from "@/features/targeting/describe";
import { RequestSnippet } from "@/features/targeting/OpeningCard";
import { useFollowed } from "@/features/targeting/rules/useFollowed";
import { formatDateTime, formatNumber } from "@/lib/format";
import { Card, Facts, Loaded } from "@/ui/Page";
import { InstallCheck } from "./InstallCheck";

async function loadSettings(campaign: Campaign): Promise<Definition> {
  // A deleted campaign has no definition, but its own fields include every setting.
  return campaign.deleted_at ? (campaign as Definition) : (await fetchDefinition(campaign.id)).definition;
}

export function CampaignSettings({ campaign }: { campaign: Campaign }): ReactNode {
  const { id, created_at, revision, audience, totals, winner } = campaign;
  const query = useQuery({
    queryKey: ["settings", id, created_at, revision],
    queryFn: () => loadSettings(campaign),
    placeholderData: keepPreviousData,
    // Structural sharing would copy exact large numbers into plain objects.
    structuralSharing: false,
  });
  const followed = useFollowed(audience);
  const listed = audience === "listed" && formatNumber(totals.listed);
  const files = listOf(campaign);
  return (
    <Loaded query={query}>
      {(definition) => (
        <>
          <div className="columns">
            <Card title="Settings" actions={files.length > 0 && <Downloads files={files} />}>
              <Facts items={{ ...describeCampaign(definition, followed, winner), "Users on the list": listed }} />
            </Card>
            <Preview payload={definition.engagement.payload} settings={{ ...definition, winner }} />
          </div>
          <details className="card">
            <summary>Details for developers</summary>
            <div className="stack">
              <Facts items={{ ID: <code>{id}</code>, Revision: revision, Created: formatDateTime(created_at) }} />
              {definition.on_request && <RequestSnippet id={id} />}
              <InstallCheck />
              <pre>{JSON.stringify(definition, null, 2)}</pre>
            </div>
          </details>
        </>
      )}
    </Loaded>
  );
}
