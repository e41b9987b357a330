import "./campaigns.css";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link, useSearchParams } from "react-router";
import { archivedCampaignsQuery } from "@/api/campaigns";
import type { Campaign } from "@/api/types";
import { kindLabel } from "@/features/content/payload";
import { formatCounts, formatRate, responseRate, shareOf } from "@/features/results/rates";
import { describeAudience } from "@/features/targeting/describe";
import { formatDate, humanize, NONE } from "@/lib/format";
import { campaignPath } from "@/lib/paths";
import { CardTable } from "@/ui/CardTable";
import { TextField } from "@/ui/Field";
import { Loaded } from "@/ui/Page";
import { type Column, numberColumn } from "@/ui/Table";
import { CampaignScore } from "./CampaignScore";
import { describeSchedule, isBlockedForVisitorsOnly, nameOf, StatusBadge, statusOf } from "./CampaignStatus";

const TABS = ["current", "running", "scheduled", "paused", "draft", "ended", "archived", "deleted", "all"] as const;
type Tab = (typeof TABS)[number];

function summarize(campaign: Campaign): string {
  const { kind, audience, percent, trigger } = campaign;
  const details = [percent != null && `${percent}% rollout`, trigger && `After ${trigger.event}`];
  return [kindLabel(kind), describeAudience(audience), ...details, describeSchedule(campaign)]
    .filter(Boolean)
    .join(" · ");
}

function matchesSearch(campaign: Campaign, search: string): boolean {
  const blocked = isBlockedForVisitorsOnly(campaign) ? "visitors blocked" : campaign.blocked_by && "blocked";
  const texts = [campaign.id, campaign.name, statusOf(campaign), blocked, summarize(campaign)];
  return texts.some((text) => text?.toLowerCase().includes(search.trim().toLowerCase()));
}

function isInTab(campaign: Campaign, tab: Tab): boolean {
  if (tab === "current") return !campaign.deleted_at;
  return tab === "all" || statusOf(campaign) === tab;
}

const hasArchived = (tab: Tab): boolean => tab === "archived" || tab === "all";

/** The lists load separately, so a campaign that was just archived can be in both. */
const withArchived = (campaigns: Campaign[], archived: Campaign[]): Campaign[] => [
  ...new Map([...campaigns, ...archived].map((campaign) => [campaign.id, campaign])).values(),
];

function ResponseRate({ campaign }: { campaign: Campaign }): ReactNode {
  const rate = responseRate(campaign);
  return (
    <>
      {formatRate(rate)}
      {rate && <div className="muted small nowrap">{formatCounts(rate)}</div>}
    </>
  );
}

const COLUMNS: Column<Campaign>[] = [
  {
    header: "Campaign",
    sortBy: nameOf,
    cell: (row) => (
      <div className="campaign-name">
        <Link to={campaignPath(row.id)}>{nameOf(row)}</Link>
        <p className="muted small">{summarize(row)}</p>
      </div>
    ),
  },
  { header: "Status", sortBy: statusOf, cell: (row) => <StatusBadge campaign={row} /> },
  numberColumn("Shown", (row) => (row.draft ? null : row.totals.shown)),
  numberColumn("Completed", (row) => (row.draft ? null : row.totals.completed)),
  numberColumn("Responses", (row) => (row.draft ? null : row.responses)),
  {
    header: "Response rate",
    isNumeric: true,
    sortBy: (row) => shareOf(responseRate(row)),
    cell: (row) => <ResponseRate campaign={row} />,
  },
  {
    header: "Score",
    isNumeric: true,
    cell: (row) => (row.kind === "survey" && row.responses ? <CampaignScore campaign={row} /> : NONE),
  },
  numberColumn("Created", (row) => row.created_at, formatDate),
];

/** Lists `campaigns`, which are not archived. Archived campaigns load only when they are needed. */
export function CampaignList({ campaigns }: { campaigns: Campaign[] }): ReactNode {
  const [params, setParams] = useSearchParams();
  const status = TABS.find((tab) => tab === params.get("status")) ?? "current";
  const search = params.get("search") ?? "";
  const needsArchived = hasArchived(status) || search !== "" || campaigns.length === 0;
  const archived = useQuery({ ...archivedCampaignsQuery, enabled: needsArchived });
  function rowsOf(tab: Tab): Campaign[] | undefined {
    const archivedRows = needsArchived ? archived.data?.campaigns : undefined;
    const rows = hasArchived(tab) ? archivedRows && withArchived(campaigns, archivedRows) : campaigns;
    return rows?.filter((row) => isInTab(row, tab) && (!search || matchesSearch(row, search)));
  }
  const table = (
    <CardTable
      label="Campaigns"
      columns={COLUMNS}
      rows={rowsOf(status) ?? []}
      rowKey={(row) => row.id}
      empty={search ? "No campaigns in this tab match the search." : "No campaigns in this tab."}
    />
  );
  return (
    <>
      <div className="heading">
        <nav className="tabs" aria-label="Status">
          {TABS.map((tab) => (
            <Link
              key={tab}
              to={`?${new URLSearchParams({ status: tab, ...(search && { search }) })}`}
              aria-current={tab === status}
            >
              {humanize(tab)} <span className="muted small">{rowsOf(tab)?.length}</span>
            </Link>
          ))}
        </nav>
        <TextField
          type="search"
          label="Search campaigns"
          hideLabel
          placeholder="Search campaigns"
          value={search}
          onChange={(text) => setParams({ status, search: text }, { replace: true })}
        />
      </div>
      <div className="card">{hasArchived(status) ? <Loaded query={archived}>{() => table}</Loaded> : table}</div>
    </>
  );
}
