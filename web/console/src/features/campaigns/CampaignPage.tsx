import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link, useLocation, useParams } from "react-router";
import { useCaller } from "@/api/caller";
import { campaignQuery, campaignsQuery } from "@/api/campaigns";
import { hasStatus } from "@/api/errors";
import { REFRESH_MS } from "@/api/queryClient";
import type { Campaign } from "@/api/types";
import { kindLabel } from "@/features/content/payload";
import { History } from "@/features/history/History";
import { Responses } from "@/features/results/Responses";
import { hasResponses } from "@/features/results/ResponseView";
import { Results } from "@/features/results/Results";
import { SampleLink } from "@/features/sample/SampleLink";
import { CampaignNotifications } from "@/features/webhooks/CampaignNotifications";
import { FailingWebhooks } from "@/features/webhooks/FailingWebhooks";
import { humanize, LOCAL_ZONE, plural, UTC_ZONE } from "@/lib/format";
import { campaignPath, usePathId } from "@/lib/paths";
import { Notice } from "@/ui/Notice";
import { Loaded, Page } from "@/ui/Page";
import { CampaignActions } from "./CampaignActions";
import { LedgerWarning } from "./CampaignLinks";
import { CampaignSettings } from "./CampaignSettings";
import { describeSchedule, nameOf, RETENTION, StatusBadge, StatusNotice, StorageWarning } from "./CampaignStatus";
import { CreationWarnings } from "./CreationWarnings";

/** The storage usage comes with the list of campaigns, which can be large. */
const STORAGE_REFRESH_MS = 30_000;

export default function CampaignPage(): ReactNode {
  const id = usePathId();
  const query = useQuery({ ...campaignQuery(id), refetchInterval: REFRESH_MS });
  if (hasStatus(query.error, 404)) {
    return (
      <Page title="Campaign not found">
        <p>
          No campaign has the ID {id}. Deleted campaigns are removed after {RETENTION}.
        </p>
        <Link to="/campaigns">Go to campaigns</Link>
      </Page>
    );
  }
  return <Loaded query={query}>{(campaign) => <CampaignTabs key={id} campaign={campaign} />}</Loaded>;
}

function CampaignTabs({ campaign }: { campaign: Campaign }): ReactNode {
  const list = useQuery({ ...campaignsQuery, refetchInterval: campaign.blocked_by ? REFRESH_MS : STORAGE_REFRESH_MS });
  const resultTabs = hasResponses(campaign) ? ["results", "responses"] : ["results"];
  const tabs = [...(campaign.draft ? [] : resultTabs), "settings", "history"];
  // Results and Responses share their filters.
  const { search } = useLocation();
  const { canEdit } = useCaller();
  if (canEdit) tabs.push("notifications");
  const requested = useParams()["*"];
  const current = tabs.find((tab) => tab === requested) ?? tabs[0];
  const showsResults = resultTabs.some((tab) => tab === current);
  const zone = showsResults ? UTC_ZONE : LOCAL_ZONE;
  const description = (
    <div className="row" role="status">
      <StatusBadge campaign={campaign} />
      {kindLabel(campaign.kind)} · {describeSchedule(campaign, zone) ?? `Created ${zone.date(campaign.created_at)}`}
      {campaign.totals.imported ? ` · ${plural(campaign.totals.imported, "user")} marked as finished` : null}
    </div>
  );
  return (
    <Page title={nameOf(campaign)} description={description} actions={<CampaignActions campaign={campaign} />}>
      <StatusNotice campaign={campaign} zone={zone} />
      {showsResults && canEdit && <FailingWebhooks campaignId={campaign.id} />}
      <CreationWarnings id={campaign.id} />
      {list.data && <LedgerWarning campaigns={list.data.campaigns} shown={[campaign]} />}
      {list.data && <StorageWarning storage={list.data.storage} />}
      {list.error && <Notice tone="warning">Could not check the response store: {list.error.message}.</Notice>}
      <nav className="tabs" aria-label="Campaign">
        {tabs.map((tab) => (
          <Link
            key={tab}
            to={
              campaignPath(campaign.id) +
              (tab === "results" ? "" : `/${tab}`) +
              (resultTabs.includes(tab) ? search : "")
            }
            aria-current={tab === current}
          >
            {humanize(tab)}
          </Link>
        ))}
      </nav>
      {current === "results" && campaign.state === "running" && campaign.totals.shown === 0 && <SampleLink />}
      {current === "results" && <Results campaign={campaign} />}
      {current === "responses" && <Responses campaign={campaign} />}
      {current === "settings" && <CampaignSettings campaign={campaign} />}
      {current === "notifications" && <CampaignNotifications campaign={campaign} />}
      {current === "history" && <History campaign={campaign} />}
    </Page>
  );
}
