import { Fragment, type ReactNode } from "react";
import { humanize } from "@/lib/format";
import { Card } from "@/ui/Page";
import type { ClusterStatus, NodeStatus, ShardStatus } from "./status";

const ROLES = ["leader", "follower", "learner", "no_leader"] as const;

function roleOf({ name }: NodeStatus, shard: ShardStatus): (typeof ROLES)[number] | undefined {
  if (shard.leader === name) return "leader";
  if (shard.voters.includes(name)) return shard.leader ? "follower" : "no_leader";
  return shard.learners.includes(name) ? "learner" : undefined;
}

const summarize = (node: NodeStatus): string =>
  node.edge ? "edge node" : `leads ${node.leaders}, holds ${node.replicas}`;

/** Draws a row for each node and a column for each shard. The shard table has the same data as text. */
export function PlacementCard({ status: { nodes, shards } }: { status: ClusterStatus }): ReactNode {
  const description = nodes.map((node) => `${node.name}: ${summarize(node)}`).join("; ");
  return (
    <Card title="Replica placement" description={`One column for each shard, from 0 to ${shards.length - 1}.`}>
      <div className="placement" role="img" aria-label={description}>
        {nodes.map((node) => (
          <Fragment key={node.id}>
            <p>
              <strong>{node.name}</strong> <span className="muted small">{summarize(node)}</span>
            </p>
            <div>
              {shards.map((shard) => (
                <span key={shard.shard} data-replica={roleOf(node, shard)} title={`Shard ${shard.shard}`} />
              ))}
            </div>
          </Fragment>
        ))}
      </div>
      <ul className="row legend small" aria-hidden>
        {ROLES.map((role) => (
          <li key={role}>
            <span data-replica={role} /> {humanize(role)}
          </li>
        ))}
      </ul>
    </Card>
  );
}
