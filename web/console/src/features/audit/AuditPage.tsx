import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { api, bodyOf } from "@/api/client";
import type { Schemas } from "@/api/types";
import { formatTimestamp, plural } from "@/lib/format";
import { campaignPath } from "@/lib/paths";
import { Button } from "@/ui/Button";
import { CardTable } from "@/ui/CardTable";
import { Select, TextField } from "@/ui/Field";
import { Loaded, Page } from "@/ui/Page";
import { Pager } from "@/ui/Pager";
import type { Column } from "@/ui/Table";

const PAGE_SIZE = 50;
/** The console's words for the actions whose names could be read as ending a campaign. */
const ACTION_LABELS: Record<string, string> = {
  "campaign.mark_finished": "marked users as finished",
  "campaign.unmark_finished": "unmarked users",
};
const COLUMNS: Column<Schemas["AuditRecord"]>[] = [
  { header: "Time", cell: ({ at }) => <span className="nowrap">{formatTimestamp(at)}</span> },
  { header: "By", cell: ({ key }) => key },
  {
    header: "Action",
    cell: ({ action, count }) => {
      const notes = [ACTION_LABELS[action], count > 1 && plural(count, "time")].filter(Boolean);
      return notes.length > 0 ? `${action} (${notes.join(", ")})` : action;
    },
  },
  {
    header: "Target",
    cell: ({ action, target }) =>
      action.startsWith("campaign.") && target ? <Link to={campaignPath(target)}>{target}</Link> : target,
  },
  { header: "Request ID", cell: ({ request_id }) => <code className="muted nowrap">{request_id}</code> },
];

export default function AuditPage(): ReactNode {
  // The log has up to 10,000 entries, so it is not polled.
  const query = useQuery({
    queryKey: ["audit"],
    queryFn: ({ signal }) => bodyOf(api.GET("/v1/audit", { signal })),
    refetchOnWindowFocus: false,
  });
  const refresh = (
    <Button disabled={query.isFetching} onClick={() => query.refetch()}>
      Refresh
    </Button>
  );
  return (
    <Page
      title="Audit log"
      description="Changes and exports, with the person or API key that made them."
      actions={refresh}
    >
      <Loaded query={query}>{({ entries }) => <AuditEntries entries={entries} />}</Loaded>
    </Page>
  );
}

function AuditEntries({ entries }: { entries: Schemas["AuditRecord"][] }): ReactNode {
  const [view, setView] = useState({ search: "", action: "", starts: [] as number[] });
  const update = (change: Partial<typeof view>): void => setView({ ...view, starts: [], ...change });
  const names = [...new Set(["", view.action, ...entries.map((entry) => entry.action)])].sort();
  const actions = names.map((name) => [name, name || "All"] as const);
  const found = entries.filter(
    ({ key, action, target, request_id }) =>
      ["", action].includes(view.action) &&
      [key, action, target, request_id].some((text) => text.toLowerCase().includes(view.search.trim().toLowerCase())),
  );
  const end = (view.starts.at(-1) ?? 0) + PAGE_SIZE;
  const rows = found.slice(end - PAGE_SIZE, end);
  return (
    <>
      <div className="row">
        <TextField type="search" label="Search" value={view.search} onChange={(search) => update({ search })} />
        <Select label="Action" options={actions} value={view.action} onChange={(action) => update({ action })} />
      </div>
      <div className="card stack">
        <Pager starts={view.starts} next={end < found.length ? end : null} onChange={(starts) => update({ starts })}>
          · {plural(found.length, "entry", "entries")} in total
        </Pager>
        <CardTable
          label="Audit log"
          columns={COLUMNS}
          rows={rows}
          rowKey={(_, index) => index}
          empty="No entries found."
        />
      </div>
    </>
  );
}
