import type { ReactNode } from "react";
import { Link } from "react-router";
import { api } from "@/api/client";
import type { Schemas } from "@/api/types";
import { campaignPath } from "@/lib/paths";
import { Badge, type Tone } from "@/ui/Notice";
import { Card, Loaded } from "@/ui/Page";
import { type Column, Table } from "@/ui/Table";
import { useUserQuery } from "./queries";

const REASONS: Record<Schemas["ExplainReason"], { label: string; tone?: Tone }> = {
  draft: { label: "Draft" },
  scheduled: { label: "Not started" },
  paused: { label: "Paused" },
  ended: { label: "Ended" },
  storage: { label: "Storage full", tone: "danger" },
  audience: { label: "Not in audience" },
  percent: { label: "Not in rollout" },
  control: { label: "In control group" },
  trigger: { label: "Waiting for trigger", tone: "warning" },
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
  { header: "Reason", cell: ({ detail }) => detail },
];

const TYPE_LABELS: Record<string, string> = { string: "Text", number: "Number", boolean: "Boolean", object: "List" };
const ATTRIBUTE_COLUMNS: Column<[string, unknown]>[] = [
  { header: "Name", cell: ([name]) => name },
  { header: "Value", cell: ([, value]) => (typeof value === "string" ? value : JSON.stringify(value)) },
  // Rules distinguish 5 from "5".
  { header: "Type", cell: ([, value]) => <span className="muted">{TYPE_LABELS[typeof value]}</span> },
];

export function Attributes({ user }: { user: string }): ReactNode {
  const query = useUserQuery(user, "attributes", (request) => api.GET("/v1/users/{user}/attributes", request));
  const rows = Object.entries(query.data?.attributes ?? {});
  const empty = "No attributes are stored.";
  return (
    <Card title="Attributes" description="Tags in the user's token are not listed.">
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
  const empty = "There are no campaigns.";
  return (
    <Card title="Campaigns" description="Why each campaign is or is not shown to this user.">
      <Loaded query={query}>
        {({ campaigns }) => (
          <Table label="Campaigns" columns={CAMPAIGN_COLUMNS} rows={campaigns} rowKey={({ id }) => id} empty={empty} />
        )}
      </Loaded>
    </Card>
  );
}
