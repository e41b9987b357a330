import type { ReactNode } from "react";
import { formatBytes, formatElapsed, formatPercent, formatTime, humanize, NONE } from "@/lib/format";
import { Button } from "@/ui/Button";
import { CardTable } from "@/ui/CardTable";
import { Badge, type Tone } from "@/ui/Notice";
import { numberColumn } from "@/ui/Table";
import { ackCount, diskUsage, formatLatency, offerCount, ratePerSecond } from "./metrics";
import type { NodeAction } from "./NodeActionDialog";
import { type ClusterStatus, isDrained, type NodeStatus } from "./status";

const STATES: Record<NodeStatus["state"], { tone: Tone; verb?: NodeAction["verb"] }> = {
  joining: { tone: "info" },
  ready: { tone: "good", verb: "Drain" },
  not_ready: { tone: "warning", verb: "Drain" },
  draining: { tone: "info", verb: "Remove" },
  leaving: { tone: "info" },
  unreachable: { tone: "danger", verb: "Remove" },
};

export function NodeTable({
  status,
  onAction,
}: {
  status: ClusterStatus;
  onAction: (action: NodeAction) => void;
}): ReactNode {
  function actionCell(node: NodeStatus): ReactNode {
    const { verb } = STATES[node.state];
    if (!verb) return null;
    return (
      <Button aria-label={`${verb} ${node.name}`} onClick={() => onAction({ verb, node })}>
        {verb}
      </Button>
    );
  }
  return (
    <CardTable<NodeStatus>
      label="Nodes"
      rows={status.nodes}
      rowKey={(node) => node.id}
      columns={[
        { header: "Node", sortBy: (node) => node.name, cell: nameCell },
        status.zones.length > 0 && { header: "Zone", sortBy: (node) => node.zone, cell: (node) => node.zone ?? NONE },
        { header: "State", sortBy: (node) => node.state, cell: stateCell },
        numberColumn("Leaders", (node) => node.leaders),
        numberColumn("Replicas", (node) => node.replicas),
        numberColumn("Clients", (node) => node.connections),
        numberColumn("Acks/s", (node) => ratePerSecond(node.samples, ackCount)),
        numberColumn("Offers/s", (node) => ratePerSecond(node.samples, offerCount)),
        numberColumn("Sync p99", (node) => node.syncP99, formatLatency),
        numberColumn("Memory", (node) => node.metrics?.memory_bytes, formatBytes),
        {
          header: "Disk used",
          isNumeric: true,
          sortBy: ({ metrics }) => metrics && diskUsage(metrics),
          cell: diskCell,
        },
        numberColumn("Uptime", (node) => node.metrics?.up_ms, formatElapsed),
        { header: "Action", cell: actionCell },
      ]}
    />
  );
}

function nameCell(node: NodeStatus): ReactNode {
  return (
    <>
      <strong>{node.name}</strong> {node.edge && <Badge>Edge</Badge>}
      <p className="muted small">HTTP&nbsp;{node.http}</p>
      <p className="muted small">Cluster&nbsp;{node.cluster}</p>
    </>
  );
}

function stateCell(node: NodeStatus): ReactNode {
  return (
    <>
      <Badge tone={STATES[node.state].tone}>{isDrained(node) ? "Drained" : humanize(node.state)}</Badge>
      {node.state !== "ready" && <p className="muted small">Noticed {formatTime(node.stateSince)}</p>}
      {node.replaced && <p className="muted small">Replaced</p>}
    </>
  );
}

function diskCell({ metrics }: NodeStatus): ReactNode {
  if (!metrics?.disk) return metrics ? "In memory" : NONE;
  return (
    <>
      {formatPercent(diskUsage(metrics))}
      <p className="muted small">{formatBytes(metrics.disk.free_bytes)} free</p>
    </>
  );
}
