// The latest state of the cluster, with a bounded history from earlier polls.

import type { Schemas } from "@/api/types";
import { type ActivityPoint, appendActivity, GAP_MS, measureActivity } from "./activity";
import { appendSample, linkTo, quantile, recentBuckets, type Sample } from "./metrics";

const ELECTIONS_KEPT_MS = 600_000;

export interface NodeStatus extends Readonly<Schemas["NodeAnswer"]> {
  /** The latest sample, unless the node did not report one. */
  metrics: Sample | undefined;
  samples: Sample[];
  syncP99: number | null;
  /** When the console first saw the node in its state. */
  stateSince: number;
  /** When the node's state or load last changed. */
  loadSince: number;
  /** The load at the start of a drain. */
  loadBeforeDrain: number;
  silentSince: number | null;
  /** When each link to another reporting node went down, by that node's name. */
  linksDownSince: Map<string, number>;
}

export interface ShardStatus extends Readonly<Schemas["ShardAnswer"]> {
  metrics: Schemas["OwnedAnswer"] | undefined;
  highestTerm: number;
  /** The times of the elections in the last ten minutes. */
  elections: number[];
}

export interface Poll {
  at: number;
  cluster: Schemas["ClusterAnswer"];
  figures?: Schemas["FiguresAnswer"];
  metricsError?: Error;
}

export interface ClusterStatus {
  at: number;
  /** The page removes the verdict while the node does not respond. */
  health: Schemas["HealthAnswer"] | undefined;
  advice: string[];
  zones: Schemas["ZoneAnswer"][];
  nodes: NodeStatus[];
  shards: ShardStatus[];
  servingNode: string | undefined;
  versions: string[];
  histogramBounds: number[];
  activity: ActivityPoint[];
  metricsError: Error | undefined;
}

/** Counts the leaderships and connections that a drain has to move. */
export const loadOf = (node: Schemas["NodeAnswer"]): number => node.leaders + (node.connections ?? 0);
export const isDrained = (node: NodeStatus): boolean => node.state === "draining" && loadOf(node) === 0;

export function updateStatus(previous: ClusterStatus | undefined, poll: Poll): ClusterStatus {
  const { at, cluster, figures, metricsError } = poll;
  // A condition may have ended and started again while the tab was hidden.
  const previousNodes = previous && at - previous.at <= GAP_MS ? previous.nodes : [];
  const nodesById = new Map(previousNodes.map((node) => [node.id, node]));
  const nodes = cluster.nodes.map((node) => updateNode(nodesById.get(node.id), node, poll));
  nodes.sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
  const owned = new Map(nodes.flatMap((node) => node.metrics?.shards ?? []).map((shard) => [shard.shard, shard]));
  const shards = cluster.shards.map((shard, index): ShardStatus => {
    const { highestTerm = shard.term, elections = [] } = previous?.shards[index] ?? {};
    const recent = elections.filter((time) => at - time < ELECTIONS_KEPT_MS);
    return {
      ...shard,
      metrics: owned.get(shard.shard),
      highestTerm: Math.max(shard.term, highestTerm),
      elections: shard.term > highestTerm ? [...recent, at] : recent,
    };
  });
  const histogramBounds = figures?.bounds_seconds ?? [];
  const samples = nodes.filter((node) => node.metrics).map((node) => node.samples);
  return {
    at,
    health: cluster.health,
    advice: cluster.advice ?? [],
    zones: cluster.zones,
    nodes,
    shards,
    servingNode: figures?.node ?? previous?.servingNode,
    versions: figures
      ? [...new Set(nodes.flatMap((node) => node.metrics?.version ?? []))].sort()
      : (previous?.versions ?? []),
    histogramBounds,
    activity: appendActivity(previous?.activity ?? [], measureActivity(samples, histogramBounds), at),
    metricsError,
  };
}

function updateNode(previous: NodeStatus | undefined, node: Schemas["NodeAnswer"], { at, figures }: Poll): NodeStatus {
  const reporting = figures?.nodes.filter((member) => member.figures) ?? [];
  const member = reporting.find(({ id }) => id === node.id);
  const metrics = member?.figures ?? undefined;
  const samples = metrics ? appendSample(previous?.samples ?? [], metrics) : [];
  const disconnected = reporting.filter((peer) => metrics && peer !== member && !linkTo(metrics, peer.name)?.up);
  const isSameState = previous?.state === node.state;
  return {
    ...node,
    clock_offset_ms: node.clock_offset_ms ?? member?.clock_ahead_ms,
    metrics,
    samples,
    syncP99: quantile([recentBuckets(samples, ({ times }) => times.log_sync)], figures?.bounds_seconds ?? [], 0.99),
    stateSince: isSameState ? previous.stateSince : at,
    loadSince: isSameState && loadOf(previous) === loadOf(node) ? previous.loadSince : at,
    loadBeforeDrain: Math.max(loadOf(node), node.state === "draining" ? (previous?.loadBeforeDrain ?? 0) : 0),
    silentSince: figures && !metrics && node.state === "ready" ? (previous?.silentSince ?? at) : null,
    linksDownSince: new Map(disconnected.map(({ name }) => [name, previous?.linksDownSince.get(name) ?? at])),
  };
}
