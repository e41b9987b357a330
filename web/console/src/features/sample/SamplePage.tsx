import { useMutation, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { campaignsQuery, refreshCampaigns } from "@/api/campaigns";
import { api } from "@/api/client";
import { toSentences } from "@/api/errors";
import { REFRESH_MS } from "@/api/queryClient";
import type { Campaign } from "@/api/types";
import { nameOf } from "@/features/campaigns/CampaignStatus";
import { campaignPath, userPath } from "@/lib/paths";
import { Button } from "@/ui/Button";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { Card, Loaded, Page } from "@/ui/Page";
import { useSampleClient } from "./useSampleClient";

const SAMPLE_USER = "engage-sample-user";

/** Stands in for the admin's own app, so that they can answer a campaign before installing anything. */
export default function SamplePage(): ReactNode {
  const query = useQuery({ ...campaignsQuery, refetchInterval: REFRESH_MS });
  const reset = useMutation({
    mutationFn: () => api.DELETE("/v1/users/{user}", { params: { path: { user: SAMPLE_USER } } }),
    onSuccess: refreshCampaigns,
  });
  const actions = (
    <Button disabled={reset.isPending} onClick={() => reset.mutate()}>
      Reset the sample user
    </Button>
  );
  return (
    <Page title="Sample page" description="This page stands in for your app. Campaigns appear here." actions={actions}>
      <ErrorNotice error={reset.error} isWrite />
      {!reset.isPending && <Connection />}
      <Card
        title="Results"
        description="An answer on this page counts only until the campaign has a real response, and never towards a quota. Resetting the sample user removes it from the totals."
      >
        <Loaded query={query}>{({ campaigns }) => <RunningCampaigns campaigns={campaigns} />}</Loaded>
      </Card>
    </Page>
  );
}

function Connection(): ReactNode {
  const { name, reason } = useSampleClient();
  if (name === "open") {
    return (
      <Notice tone="good">
        Connected as <Link to={userPath(SAMPLE_USER)}>{SAMPLE_USER}</Link>. If a campaign does not appear, that link
        shows why.
      </Notice>
    );
  }
  return reason ? (
    <Notice tone="warning">Not connected. {toSentences(reason)}</Notice>
  ) : (
    <Notice tone="neutral">Connecting…</Notice>
  );
}

function RunningCampaigns({ campaigns }: { campaigns: Campaign[] }): ReactNode {
  const running = campaigns.filter(({ state }) => state === "running");
  if (running.length === 0) {
    return (
      <p>
        No campaign is running. <Link to="/templates">Create a campaign</Link>, launch it, and come back.
      </p>
    );
  }
  return running.map((campaign) => (
    <p key={campaign.id}>
      <Link to={campaignPath(campaign.id)}>{nameOf(campaign)}</Link>{" "}
      <span className="muted">
        {campaign.totals.shown} shown, {campaign.totals.completed} completed
      </span>
    </p>
  ));
}
