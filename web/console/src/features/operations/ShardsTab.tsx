import { type ReactNode, useState } from "react";
import { formatBytes, formatNumber, NONE } from "@/lib/format";
import { CardTable } from "@/ui/CardTable";
import { Checkbox, Select } from "@/ui/Field";
import { Badge } from "@/ui/Notice";
import { Card, Facts } from "@/ui/Page";
import { type Column, numberColumn } from "@/ui/Table";
import { formatLatency } from "./metrics";
import { PlacementCard } from "./PlacementCard";
import type { ClusterStatus, ShardStatus } from "./status";

/** The threshold of the verdict's `replicas_behind`. */
const LAG_MAX = 1000;
// Node names have no spaces, so these options cannot collide with one.
const ANY_NODE = "Any node";
const NO_LEADER = "No leader";

const isLagging = (shard: ShardStatus): boolean => (shard.lag ?? 0) > LAG_MAX;

const COLUMNS: Column<ShardStatus>[] = [
  { header: "Shard", sortBy: ({ shard }) => shard, cell: ({ shard }) => <strong>{shard}</strong> },
  {
    header: "Leader",
    sortBy: ({ leader }) => leader,
    cell: ({ leader }) => leader ?? <Badge tone="danger">None</Badge>,
  },
  { header: "Voters", sortBy: ({ voters }) => voters.join(), cell: ({ voters }) => voters.join(", ") },
  { header: "Learners", sortBy: ({ learners }) => learners[0], cell: ({ learners }) => learners.join(", ") || NONE },
  numberColumn("Term", (shard) => shard.term),
  numberColumn("Applied", (shard) => shard.applied_index),
  {
    ...numberColumn("Lag", (shard) => shard.lag),
    cell: (shard) =>
      isLagging(shard) ? <Badge tone="danger">{formatNumber(shard.lag)}</Badge> : formatNumber(shard.lag),
  },
  numberColumn("Quorum", ({ metrics }) => metrics && metrics.quorum_age_ms / 1000, formatLatency),
  numberColumn("Queue", (shard) => shard.metrics?.queued),
  numberColumn("Users", (shard) => shard.users),
  numberColumn("Buffered", (shard) => shard.metrics?.buffered_deliveries),
  numberColumn("Ledger", (shard) => shard.metrics?.ledger_bytes, formatBytes),
];

const COLUMN_HELP = {
  Applied: "The last log entry that the leader applied",
  Lag: "Log entries missing on the slowest replica",
  Quorum: "Time since a quorum last acknowledged the leader",
  Queue: "Commands waiting to be proposed",
  Buffered: "Deliveries in replay buffers, which campaigns do not use",
  Ledger: "Approximate memory that the ledger uses",
};

export function ShardsTab({ status }: { status: ClusterStatus }): ReactNode {
  const [leader, setLeader] = useState(ANY_NODE);
  const [onlyProblems, setOnlyProblems] = useState(false);
  // The selected node stays an option after its removal.
  const leaders = [...new Set([ANY_NODE, ...status.nodes.map(({ name }) => name), NO_LEADER, leader])];
  const unreachable = status.nodes.filter(({ state }) => state === "unreachable");
  const hasProblem = (shard: ShardStatus): boolean =>
    !shard.leader ||
    shard.learners.length > 0 ||
    isLagging(shard) ||
    unreachable.some(({ name }) => shard.voters.includes(name));
  const rows = status.shards
    .filter((shard) => leader === ANY_NODE || leader === (shard.leader ?? NO_LEADER))
    .filter((shard) => !onlyProblems || hasProblem(shard));
  return (
    <>
      <PlacementCard status={status} />
      <Card title="Shards" description={`Showing ${rows.length} of ${status.shards.length}`}>
        <div className="row bottom">
          <Select
            label="Led by"
            value={leader}
            onChange={setLeader}
            options={leaders.map((name) => [name, name] as const)}
          />
          <Checkbox label="Only shards with problems" value={onlyProblems} onChange={setOnlyProblems} />
        </div>
        <div className="nowrap">
          <CardTable
            label="Shards"
            columns={COLUMNS}
            rows={rows}
            rowKey={({ shard }) => shard}
            empty="No shards match."
          />
        </div>
        <details>
          <summary>About the columns</summary>
          <Facts items={COLUMN_HELP} />
        </details>
      </Card>
    </>
  );
}
