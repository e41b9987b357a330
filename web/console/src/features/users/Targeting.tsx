import { useQueries, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { campaignQuery } from "@/api/campaigns";
import { api } from "@/api/client";
import { REFRESH_MS } from "@/api/queryClient";
import type { Schemas } from "@/api/types";
import { campaignPath } from "@/lib/paths";
import { CardTable } from "@/ui/CardTable";
import { Badge, type Tone } from "@/ui/Notice";
import { Card, Loaded } from "@/ui/Page";
import { type Column, Table } from "@/ui/Table";
import { userAttributesQuery, useUserQuery } from "./queries";
import { quotedIds, rewordReason } from "./reasons";
import { useReset } from "./useReset";

const REASONS: Record<Schemas["ExplainReason"], { label: string; tone?: Tone }> = {
  draft: { label: "Draft" },
  scheduled: { label: "Not started" },
  paused: { label: "Paused" },
  ended: { label: "Ended" },
  storage: { label: "Storage full", tone: "danger" },
  audience: { label: "Not in audience" },
  percent: { label: "Not in rollout" },
  control: { label: "In control group" },
  on_request: { label: "Waiting for request" },
  trigger: { label: "Waiting for event", tone: "warning" },
  spacing: { label: "Waiting for spacing", tone: "warning" },
  group: { label: "Waiting for group", tone: "warning" },
  cap: { label: "Waiting for global cap", tone: "warning" },
  page: { label: "Waiting for page", tone: "warning" },
  offline: { label: "User offline", tone: "warning" },
  device: { label: "No matching device", tone: "warning" },
  open: { label: "Open", tone: "info" },
  settled: { label: "Finished", tone: "good" },
};

const CAMPAIGN_COLUMNS: Column<Schemas["ExplainedCampaign"]>[] = [
  { header: "Campaign", cell: ({ id, name }) => <Link to={campaignPath(id)}>{name ?? id}</Link> },
  { header: "Status", cell: ({ reason }) => <Badge tone={REASONS[reason].tone}>{REASONS[reason].label}</Badge> },
  { header: "Reason", cell: ({ detail }) => <Reason detail={detail} /> },
];

/** Running campaigns have none of these reasons, so they come first. */
const NOT_RUNNING: Schemas["ExplainReason"][] = ["paused", "scheduled", "draft", "ended"];

function Reason({ detail }: { detail: string }): ReactNode {
  const followed = useQueries({ queries: [...new Set(quotedIds(detail))].map(campaignQuery) });
  return rewordReason(
    detail,
    followed.flatMap(({ data }) => data ?? []),
  );
}

const TYPE_LABELS: Record<string, string> = { string: "Text", number: "Number", boolean: "Yes or no", object: "List" };
const ATTRIBUTE_COLUMNS: Column<[string, unknown]>[] = [
  { header: "Name", cell: ([name]) => <span className="user-text user-attribute">{name}</span> },
  {
    header: "Value",
    cell: ([, value]) => <span className="user-text">{typeof value === "string" ? value : JSON.stringify(value)}</span>,
  },
  // Rules distinguish 5 from "5".
  { header: "Type", cell: ([, value]) => <span className="muted">{TYPE_LABELS[typeof value]}</span> },
];

export function Attributes({ user }: { user: string }): ReactNode {
  const query = useQuery({ ...userAttributesQuery(user), refetchInterval: REFRESH_MS });
  const rows = Object.entries(query.data?.attributes ?? {});
  const empty = "No attributes are stored.";
  return (
    <Card title="Attributes" description="Details that your app sends only with the login are not listed.">
      <Loaded query={query}>
        {() => (
          <Table label="Attributes" columns={ATTRIBUTE_COLUMNS} rows={rows} rowKey={([name]) => name} empty={empty} />
        )}
      </Loaded>
    </Card>
  );
}

export function Explanations({ user }: { user: string }): ReactNode {
  const query = useUserQuery(user, "campaigns", (request) => api.GET("/v1/users/{user}/campaigns", request));
  const campaigns = query.data?.campaigns ?? [];
  const rows = campaigns.toSorted((a, b) => NOT_RUNNING.indexOf(a.reason) - NOT_RUNNING.indexOf(b.reason));
  const reset = useReset(user, rows);
  const columns = [...CAMPAIGN_COLUMNS, reset.column];
  const empty = "There are no campaigns.";
  return (
    <Card title="Campaigns" description="Why each campaign is or is not shown to this user.">
      <Loaded query={query}>
        {() => <CardTable label="Campaigns" columns={columns} rows={rows} rowKey={({ id }) => id} empty={empty} />}
      </Loaded>
      {reset.dialog}
    </Card>
  );
}
