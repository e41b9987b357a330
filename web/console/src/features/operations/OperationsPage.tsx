import "./operations.css";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { NavLink } from "react-router";
import { formatTime } from "@/lib/format";
import { Warnings } from "@/ui/Notice";
import { Loaded, Page } from "@/ui/Page";
import { POINT_INTERVAL_MS } from "./activity";
import { NodesTab } from "./NodesTab";
import { OverviewTab } from "./OverviewTab";
import { statusQuery } from "./queries";
import { ShardsTab } from "./ShardsTab";

const TABS = { overview: OverviewTab, nodes: NodesTab, shards: ShardsTab };

export default function OperationsPage({ tab }: { tab: keyof typeof TABS }): ReactNode {
  const query = useQuery({ ...statusQuery, refetchInterval: POINT_INTERVAL_MS });
  const { servingNode, at, metricsError } = query.data ?? {};
  const Tab = TABS[tab];
  return (
    <Page title="Operations" description={servingNode && `Reported by ${servingNode} at ${formatTime(at)}`}>
      <nav className="tabs" aria-label="Operations">
        <NavLink to="/overview">Overview</NavLink>
        <NavLink to="/nodes">Nodes</NavLink>
        <NavLink to="/shards">Shards</NavLink>
      </nav>
      <Warnings warnings={metricsError && [`Metrics could not be loaded: ${metricsError.message}`]} />
      {/* An outdated verdict would be misleading. */}
      <Loaded query={query}>
        {(status) => <Tab status={query.isError ? { ...status, health: undefined } : status} />}
      </Loaded>
    </Page>
  );
}
