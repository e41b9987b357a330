import type { Schemas } from "@/api/types";
import { formatList } from "@/lib/format";
import type { ClusterStatus } from "./status";

/** With fewer zones, one of them always holds at least half of a shard's replicas. */
const ZONES_MIN = 3;

export const nameShards = (shards: number[]): string =>
  `${shards.length === 1 ? "shard" : "shards"} ${formatList(shards.map(String), "and", 12)}`;

/** Names the groups that would lose their quorum with the zone. The result is empty if there are none. */
export function groupsAtRisk(zone: Schemas["ZoneAnswer"], shardCount: number): string {
  const shards = zone.shards_at_risk;
  const groups = zone.metadata_at_risk ? ["the metadata group"] : [];
  if (shards.length > 0) groups.push(shards.length === shardCount ? "all shards" : nameShards(shards));
  return formatList(groups);
}

/** Returns null if the cluster survives the loss of any one zone. */
export function zoneRisk(status: ClusterStatus): { title: string; advice: string } | null {
  const names = status.zones.filter((zone) => groupsAtRisk(zone, status.shards.length)).map(({ name }) => name);
  if (names.length === 0) return null;
  return { title: `The cluster would not survive the loss of zone ${formatList(names, "or")}`, advice: advise(status) };
}

function advise({ nodes }: ClusterStatus): string {
  const storageNodes = nodes.filter((node) => !node.edge);
  const withoutZone = storageNodes.filter((node) => !node.zone).map(({ name }) => name);
  if (withoutZone.length > 0) return `Set node.zone on ${formatList(withoutZone)}. Use at least ${ZONES_MIN} zones.`;
  return new Set(storageNodes.map(({ zone }) => zone)).size < ZONES_MIN
    ? `Add nodes so that at least ${ZONES_MIN} zones can hold replicas.`
    : "If this persists, check that every zone has a ready node and that cluster.replication is at least 3.";
}
