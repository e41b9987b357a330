import type { ReactNode } from "react";
import { formatBytes, formatNumber, humanize, plural } from "@/lib/format";
import { Badge, Notice } from "@/ui/Notice";
import { Card, Stat } from "@/ui/Page";
import { ActivityCharts } from "./ActivityCharts";
import { HEALTH_STATES, ProblemText, sortedProblems } from "./health";
import { sum } from "./metrics";
import { useWarnings } from "./queries";
import type { ClusterStatus } from "./status";

export function OverviewTab({ status }: { status: ClusterStatus }): ReactNode {
  const warnings = useWarnings(status);
  const state = status.health?.state ?? "unknown";
  return (
    <>
      <section className="verdict" aria-label="Cluster health">
        <Notice tone={HEALTH_STATES[state].tone}>
          <h2>{humanize(state)}</h2>
          <p>{HEALTH_STATES[state].meaning}</p>
          <ul>
            {sortedProblems(status.health).map((problem) => (
              <li key={problem.detail}>
                <ProblemText problem={problem} />
              </li>
            ))}
          </ul>
        </Notice>
      </section>
      {warnings.length > 0 && (
        <Card title="Further warnings" description="These do not affect the health verdict.">
          <ul>
            {warnings.map(({ title, advice, isUrgent }) => (
              <li key={title}>
                {isUrgent && <Badge tone="danger">Urgent</Badge>} <strong>{title}.</strong> {advice}
              </li>
            ))}
          </ul>
        </Card>
      )}
      <Totals status={status} />
      <ActivityCharts activity={status.activity} />
    </>
  );
}

function Totals({ status: { nodes, shards, activity } }: { status: ClusterStatus }): ReactNode {
  const total = (values: number[]): number | null => (values.length > 0 ? sum(values) : null);
  const owned = shards.flatMap((shard) => shard.metrics ?? []);
  const memory = nodes.flatMap((node) => node.metrics?.memory_bytes ?? []);
  return (
    <div className="stats">
      <Stat label="Nodes ready" value={`${nodes.filter(({ state }) => state === "ready").length} of ${nodes.length}`} />
      <Stat
        label="Shards with a leader"
        value={`${shards.filter(({ leader }) => leader).length} of ${shards.length}`}
      />
      <Stat label="Users" value={formatNumber(sum(shards.map(({ users }) => users)))} />
      <Stat label="Connections" value={formatNumber(activity.at(-1)?.connections)} />
      <Stat label="Buffered deliveries" value={formatNumber(total(owned.map((shard) => shard.buffered_deliveries)))}>
        {formatBytes(total(owned.map((shard) => shard.buffered_bytes)))}
      </Stat>
      <Stat label="Memory" value={formatBytes(total(memory))}>
        on {plural(memory.length, "node")}
      </Stat>
    </div>
  );
}
