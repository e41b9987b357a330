import { type ReactNode, useState } from "react";
import { formatBytes, formatNumber, NONE } from "@/lib/format";
import { Select } from "@/ui/Field";
import { Badge } from "@/ui/Notice";
import { Card } from "@/ui/Page";
import { Table } from "@/ui/Table";
import { formatLatency, linkTo, quantile, ratePerSecond, recentBuckets } from "./metrics";
import type { ClusterStatus, NodeStatus } from "./status";

const METRICS = {
  roundTrip: "Median round trip",
  throughput: "Bytes per second",
  queued: "Bytes queued",
  reconnects: "Reconnects",
  dropped: "Messages dropped",
};

export function LinksCard({ status: { nodes, histogramBounds } }: { status: ClusterStatus }): ReactNode {
  const [metric, setMetric] = useState<keyof typeof METRICS>("roundTrip");
  function linkCell({ name, metrics, samples }: NodeStatus, peer: string): ReactNode {
    if (name === peer) return null;
    if (!metrics) return NONE;
    const link = linkTo(metrics, peer);
    if (!link?.up) return <Badge tone="danger">Down</Badge>;
    const roundTrips = recentBuckets(samples, (sample) => linkTo(sample, peer)?.round_trip ?? []);
    return {
      roundTrip: formatLatency(quantile([roundTrips], histogramBounds, 0.5)),
      throughput: formatBytes(ratePerSecond(samples, (sample) => linkTo(sample, peer)?.out_bytes ?? 0)),
      queued: formatBytes(link.queued_bytes),
      reconnects: formatNumber(Math.max(0, link.opened - 1)),
      dropped: formatNumber(link.not_sent),
    }[metric];
  }
  return (
    <Card
      title="Links"
      actions={<Select label="Link metric" hideLabel value={metric} onChange={setMetric} options={METRICS} />}
    >
      <div className="nowrap">
        <Table
          label="Links"
          rows={nodes}
          rowKey={(node) => node.id}
          columns={[
            { header: "From", cell: (node) => <strong>{node.name}</strong> },
            ...nodes.map(({ name }) => ({
              header: `To ${name}`,
              isNumeric: true,
              cell: (node: NodeStatus) => linkCell(node, name),
            })),
          ]}
        />
      </div>
    </Card>
  );
}
