// Checks for problems that the server's health verdict does not cover.

import { toSentences } from "@/api/errors";
import type { Reader, Webhook } from "@/features/webhooks/queries";
import { formatBytes, formatElapsed, formatList, formatNumber, formatTime, plural } from "@/lib/format";
import { connectionCount, diskUsage, formatLatency, increase, type Sample, sum } from "./metrics";
import { type ClusterStatus, isDrained, type NodeStatus } from "./status";
import { nameShards, zoneRisk } from "./zones";

export interface Warning {
  /** Stays the same while the problem lasts, so that a screen reader announces it once. */
  title: string;
  advice: string;
  /** Urgent warnings appear on every page. */
  isUrgent?: boolean;
}

const CLOCK_SKEW_MS = 1000;
const QUORUM_AGE_MS = 3000;
const SILENT_MS = 5000;
const STUCK_MS = 30_000;
const ELECTIONS_MAX = 3;
const SLOW_SYNC_SECONDS = 0.05;
/** Fewer syncs give no reliable percentile. */
const SYNCS_MIN = 20;
const REJECTIONS_MIN = 10;

const warning = (title: string, advice: string): Warning => ({ title, advice });
const urgent = (title: string, advice: string): Warning => ({ title, advice, isUrgent: true });
const isNearLimit = (used: number, limit: number): boolean => limit > 0 && used / limit >= 0.8;
const isReported = ({ health }: ClusterStatus, code: string): boolean =>
  health?.problems.some((problem) => problem.code === code) ?? false;

/** Returns the urgent warnings first. */
export function findWarnings(status: ClusterStatus, webhooks: Webhook[] = [], readers: Reader[] = []): Warning[] {
  const found = [
    ...status.nodes.flatMap((node) => [...checkNode(node, status), ...checkResources(node)]),
    ...checkCluster(status),
    ...checkRejections(status.nodes),
    ...checkConsumers(webhooks, readers),
  ];
  // Both ends of a broken link report it.
  const unique = [...new Map(found.map((item) => [item.title, item])).values()];
  return [...unique.filter((item) => item.isUrgent), ...unique.filter((item) => !item.isUrgent)];
}

function* checkNode(node: NodeStatus, status: ClusterStatus): Generator<Warning> {
  const { name, metrics } = node;
  if (metrics?.counts.redelivered)
    yield urgent(
      `Guarantee violated: ${name} offered a confirmed delivery again`,
      "Save the logs and data directories of all nodes, and report a bug.",
    );
  if (metrics?.failed_shards.length)
    yield urgent(
      `${name} is shutting down after a fatal error in ${nameShards(metrics.failed_shards)}`,
      "Check its log, fix the cause and restart it. The usual cause is a full or unwritable disk.",
    );
  if (metrics?.shards.some((shard) => shard.quorum_age_ms > QUORUM_AGE_MS) && !isReported(status, "no_quorum"))
    yield urgent(`${name} has lost contact with a quorum`, "Check the other nodes and the links to them.");
  if (node.state === "draining" && !isDrained(node) && status.at - node.loadSince >= STUCK_MS)
    yield urgent(
      `The drain of ${name} is stuck`,
      "Check that the other nodes are ready and that no replica lags. To cancel the drain, restart the node.",
    );
  for (const [peer, since] of node.linksDownSince) {
    if (status.at - since < STUCK_MS) continue;
    yield urgent(
      `${formatList([name, peer].sort())} cannot reach each other`,
      `The link has been down since ${formatTime(since)}. Check routes, firewalls and the cluster port.`,
    );
  }
  const offset = node.clock_offset_ms ?? 0;
  if (Math.abs(offset) >= CLOCK_SKEW_MS)
    yield urgent(
      `The clock on ${name} is ${offset > 0 ? "ahead" : "behind"}`,
      `It is off by ${formatElapsed(Math.abs(offset))}. Correct it, and run NTP or chrony on every node.`,
    );
  if (node.silentSince !== null && status.at - node.silentSince >= SILENT_MS)
    yield warning(`${name} is not reporting metrics`, "It may be overloaded or paused. The totals exclude it.");
}

function* checkResources({ name, metrics, samples, syncP99 }: NodeStatus): Generator<Warning> {
  if (!metrics) return;
  const { bounds } = metrics;
  const [usage, free] = [diskUsage(metrics), metrics.disk?.free_bytes ?? 0];
  if (usage !== null && (usage >= 0.95 || free <= 1e9))
    yield {
      title: `The disk on ${name} is nearly full`,
      advice: `Only ${formatBytes(free)} is free. Free up space, because the node shuts down if it cannot write.`,
      isUrgent: usage > 0.98 || free < 2e8,
    };
  if ((syncP99 ?? 0) > SLOW_SYNC_SECONDS && increase(samples, ({ times }) => sum(times.log_sync)) >= SYNCS_MIN)
    yield warning(
      `The disk on ${name} is slow`,
      `The p99 sync latency is ${formatLatency(syncP99)}. Use a faster local disk, or raise the timeouts.`,
    );
  if (metrics.shards.some((shard) => isNearLimit(shard.queued, bounds.shard_queue_commands)))
    yield urgent(`${name} is overloaded`, "A shard's queue is nearly full. Check the disk and CPU, or add nodes.");
  if (isNearLimit(connectionCount(metrics), bounds.connections))
    yield warning(`${name} is near its connection limit`, "Add a node, or raise limits.connections.");
  if (isNearLimit(metrics.open_files ?? 0, bounds.open_files ?? 0))
    yield urgent(`${name} is running out of file descriptors`, "Raise the hard limit (ulimit -Hn) and restart it.");
}

function* checkCluster(status: ClusterStatus): Generator<Warning> {
  const { nodes, shards, versions, advice } = status;
  const risk = zoneRisk(status);
  if (risk) yield risk;
  const [first, second] = nodes.filter((node) => !node.edge);
  if (!second && (first?.metrics?.bounds.replication ?? 1) > 1 && !isReported(status, "too_few_replicas"))
    yield warning("Only one node stores data", "If it goes down, no users are served. Add nodes with engage join.");
  const unstable = shards.filter((shard) => shard.elections.length > ELECTIONS_MAX).map(({ shard }) => shard);
  if (unstable.length > 0)
    yield warning(
      "Leader elections are frequent",
      `This affects ${nameShards(unstable)}. Check for a slow disk, a lossy link or CPU starvation.`,
    );
  if (versions.length > 1)
    yield warning(`Nodes run different versions: ${formatList(versions)}`, "Finish the upgrade.");
  if (advice.length > 0) yield warning("Check the configuration", advice.map(toSentences).join(" "));
}

function* checkRejections(nodes: NodeStatus[]): Generator<Warning> {
  const total = (read: (sample: Sample) => number): number => sum(nodes.map((node) => increase(node.samples, read)));
  function* check(
    counter: "limited" | "refused" | "refused_peers",
    min: number,
    { title, advice }: Warning,
  ): Generator<Warning> {
    const countOf = (label: string): number => total(({ counts }) => counts[counter][label] ?? 0);
    const known = new Set(nodes.flatMap((node) => Object.keys(node.metrics?.counts[counter] ?? {})));
    const labels = [...known].filter((label) => label !== "removed" && countOf(label) > 0).sort();
    const count = sum(labels.map(countOf));
    if (count >= min)
      yield warning(title, `${formatNumber(count)} rejected in the last minute (${labels.join(", ")}). ${advice}`);
  }
  yield* check("limited", REJECTIONS_MIN, {
    title: "Requests exceed limits",
    advice: "Look for a misbehaving caller, or add capacity.",
  });
  yield* check("refused", REJECTIONS_MIN, {
    title: "Callers fail to authenticate",
    advice: "Look for an outdated token or a wrong key in the access log.",
  });
  yield* check("refused_peers", 1, {
    title: "The cluster port rejects connections",
    advice: "The log has the source address. Check its secret and version, or block it.",
  });
  if (total(({ counts }) => counts.refused_peers.removed ?? 0) > 0)
    yield warning("A removed node is trying to reconnect", "Stop it, or rejoin it with engage join --set-aside.");
  const expired = total(({ counts }) => counts.leases_run_out);
  if (expired > 0)
    yield warning(
      "Client leases expired",
      `This affected ${plural(expired, "connection")} in the last minute. Check the links between nodes.`,
    );
}

function* checkConsumers(webhooks: Webhook[], readers: Reader[]): Generator<Warning> {
  for (const { name, error } of webhooks.filter(({ state }) => state === "failing"))
    yield warning(`Webhook ${name} is failing`, `Last error: ${error}. Fix the cause, then test it under Webhooks.`);
  for (const { name } of readers.filter((reader) => reader.at_risk))
    yield urgent(`Reader ${name} is about to lose outcomes`, "Resume or delete it, or raise outcomes.max_bytes.");
}
