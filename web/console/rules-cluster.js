// What can be the matter with the cluster: its promises, its nodes, its shards, the links. Each rule looks at all that is known and gives the troubles that it finds.

import * as words from "./format.js";
import { BEHIND_ENTRIES, isDrained } from "./track.js";
import { act, measured, watch } from "./trouble.js";
import { zoneLoss } from "./zones.js";

/** A shard is between two leaders for less than that. */
const LEADERLESS_MS = 2_000;
/** A node that is silent for less is busy. */
const SILENT_MS = 2_500;
/** Without figures for so long, a node is odd. */
const MUTE_MS = 5_000;
const NOT_READY_MS = 5_000;
const LINK_DOWN_MS = 30_000;
const BEHIND_MS = 60_000;
/** A drain that moves nothing for so long is stuck. */
const STUCK_MS = 30_000;
const QUORUM_AGE_MS = 3_000;
/** More changes of term within ten minutes are no chance. */
const TERMS_MAX = 3;
const TERMS_MS = 600_000;

/** All of them. */
export const CLUSTER_RULES = [promises, unreachable, leaderless, failed, notReady, stuck, drained, cut, quorums, behind, fewNodes, zoneLoss, elections, versions, silent, advised];

function promises(look) {
  const breakers = measured(look).filter(({ figures }) => figures.counts.redelivered > 0);
  if (breakers.length === 0) return [];
  const times = breakers.reduce((sum, { figures }) => sum + figures.counts.redelivered, 0);
  const who = words.list(breakers.map(({ name }) => name));
  return act(
    "redelivered",
    "Guarantee violated: a confirmed delivery was offered again",
    `${words.plural(times, "time")} on ${who} since the process started.`,
    "Save the logs and data directories of all nodes, and report a bug.",
  );
}

/** What is unwise in the configuration of the node that serves the page. */
function advised({ cluster }) {
  return (cluster.advice ?? []).flatMap((advice) => {
    const [what, todo] = advice.split("; hint: ");
    return watch(`advice ${what}`, "Configuration warning", `${what}.`, `${todo ?? "See docs/operating/troubleshooting.md"}.`);
  });
}

function unreachable({ cluster, memory, now }) {
  return cluster.nodes
    .filter((node) => node.state === "unreachable")
    .flatMap((node) => {
      const since = memory.nodes[node.name]?.since ?? now;
      if (now - since < SILENT_MS) return [];
      return act(
        `unreachable ${node.name}`,
        `${node.name} is unreachable`,
        `No response since ${words.time(since)}, at ${node.cluster}.${node.replaced ? " Its replicas are assigned to other nodes." : ""}`,
        node.edge || node.replaced
          ? "Restart the node, or remove it if it will not return."
          : "Restart the node; it catches up automatically. If its disk is lost, remove it and add a new node.",
      );
    });
}

function leaderless({ cluster, memory, now }) {
  const lost = cluster.shards.filter((shard) => now - (memory.shards[shard.shard]?.leaderlessSince ?? now) >= LEADERLESS_MS);
  if (lost.length === 0) return [];
  const numbers = words.list(
    lost.map((shard) => String(shard.shard)),
    12,
  );
  const holders = new Set(lost.flatMap((shard) => shard.voters));
  const away = cluster.nodes.filter((node) => holders.has(node.name) && node.state === "unreachable").map((node) => node.name);
  const todo =
    away.length > 0
      ? `Bring ${away.length > 1 ? "at least one of " : ""}${words.list(away)} back online. A shard needs more than half of its replicas.`
      : "Check the links between nodes, and the node logs.";
  const one = lost.length === 1;
  const what = lost.length === cluster.shards.length ? "No shard has a leader" : `${one ? "Shard" : "Shards"} ${numbers} ${one ? "has" : "have"} no leader`;
  const more = `${one ? "Its" : "Their"} users get no new offers, and publishes for them are rejected.`;
  return act("leaderless", what, more, todo).map((trouble) => ({ ...trouble, say: "Shards have no leader" }));
}

function failed(look) {
  return measured(look)
    .filter(({ figures }) => figures.failed_shards.length > 0)
    .flatMap(({ name, figures }) =>
      act(
        `failed ${name}`,
        `${name} had a fatal error`,
        `Its replica of shard ${words.list(figures.failed_shards.map(String), 12)} has stopped, and the process is shutting down.`,
        "Check the end of its log, fix the cause and restart the node. The usual cause is a full or unwritable disk.",
      ),
    );
}

/** Where shards have no leader, no node is ready, and that is told already. */
function notReady({ cluster, memory, now }) {
  if (cluster.shards.some((shard) => shard.leader === null)) return [];
  return cluster.nodes
    .filter((node) => node.state === "not_ready" && now - (memory.nodes[node.name]?.since ?? now) >= NOT_READY_MS)
    .flatMap((node) =>
      act(
        `not ready ${node.name}`,
        `${node.name} is reachable but not ready`,
        `Since ${words.time(memory.nodes[node.name].since)}.`,
        `Check /readyz at ${node.http} for the reason. A restart will not fix this.`,
      ),
    );
}

function stuck({ cluster, memory, now }) {
  return cluster.nodes
    .filter((node) => node.state === "draining")
    .flatMap((node) => {
      const { movedAt = now, left = { leaders: 0, connections: 0 } } = memory.nodes[node.name] ?? {};
      if (left.leaders + left.connections === 0 || now - movedAt < STUCK_MS) return [];
      return act(
        `stuck ${node.name}`,
        `The drain of ${node.name} is stuck`,
        `It still has ${words.plural(left.leaders, "leader")} and ${words.plural(left.connections, "connection")}, unchanged since ${words.time(movedAt)}.`,
        "Check that the other nodes are ready and no replica is lagging. Leadership moves only to an up-to-date replica. To cancel the drain, restart the node.",
      );
    });
}

/** All else may be well, and a node that somebody has left like that serves nobody. */
function drained({ cluster }) {
  return cluster.nodes
    .filter(isDrained)
    .flatMap(({ name }) =>
      watch(
        `drained ${name}`,
        `${name} is drained`,
        "It leads no shards, and clients are sent to other nodes.",
        "Stop it for maintenance, or remove it permanently. A restart returns it to service.",
      ),
    );
}

/** Links that are down, though both ends answer. */
function cut({ memory, now }) {
  const pairs = new Map();
  for (const [from, others] of Object.entries(memory.links)) {
    for (const [to, since] of Object.entries(others)) if (now - since >= LINK_DOWN_MS) pairs.set([from, to].sort().join(" and "), since);
  }
  return [...pairs].flatMap(([pair, since]) =>
    act(
      `cut ${pair}`,
      `${pair} can't reach each other`,
      `Since ${words.time(since)}, although this node can reach both.`,
      "Check the network between them: routes, firewalls and the cluster port.",
    ),
  );
}

function quorums(look) {
  const old = measured(look).flatMap(({ name, figures }) =>
    figures.shards.filter((shard) => shard.quorum_age_ms > QUORUM_AGE_MS).map((shard) => ({ name, shard })),
  );
  if (old.length === 0) return [];
  const owners = words.list([...new Set(old.map(({ name }) => name))]);
  const longest = Math.max(...old.map(({ shard }) => shard.quorum_age_ms));
  return act(
    `quorum ${owners}`,
    `${owners} ${owners.includes(" ") ? "have" : "has"} lost contact with a quorum`,
    `No quorum for ${words.span(longest)} on ${words.plural(old.length, "shard")}. An owner stops serving its users when its lease expires.`,
    "Check the other nodes and the links between them.",
  );
}

function behind({ memory, nodes, figures, now }) {
  const lags = new Map();
  for (const shard of (figures?.nodes ?? []).flatMap((node) => node.figures?.shards ?? [])) {
    if (now - (memory.shards[shard.shard]?.behindSince ?? now) < BEHIND_MS) continue;
    for (const [name, lag] of Object.entries(shard.lags)) if (lag >= BEHIND_ENTRIES) lags.set(name, Math.max(lag, lags.get(name) ?? 0));
  }
  // Who is away or still being filled is behind for a reason that is told elsewhere.
  return [...lags]
    .filter(([name]) => nodes.get(name)?.state === "ready")
    .flatMap(([name, lag]) =>
      watch(
        `behind ${name}`,
        `${name} is lagging`,
        `A replica has been up to ${words.plural(lag, "entry", "entries")} behind for over a minute. It can't take over if the shard's leader fails.`,
        "Check the node's disk, CPU and network links.",
      ),
    );
}

function fewNodes(look) {
  const wanted = measured(look)[0]?.figures.bounds.replication;
  const holding = look.cluster.nodes.filter((node) => !node.edge && !["leaving", "joining"].includes(node.state)).length;
  if (!wanted || holding >= wanted) return [];
  const todo = `Add ${words.plural(wanted - holding, "more node", "more nodes")} with engage join. See docs/operating/cluster.md.`;
  const besides = look.cluster.nodes.some((node) => node.edge) ? " besides its edge nodes" : "";
  const what = holding === 1 ? `The cluster has only one node${besides}` : `The cluster has ${holding} nodes${besides}, but the replication factor is ${wanted}`;
  return watch(
    "few nodes",
    what,
    holding === 1 ? `The replication factor is ${wanted}. If this node goes down, no users are served.` : "Shards can lose their quorum after fewer node failures.",
    todo,
  );
}

function elections({ memory, now }) {
  const restless = Object.entries(memory.shards).filter(([, shard]) => shard.terms.filter((at) => now - at < TERMS_MS).length > TERMS_MAX);
  if (restless.length === 0) return [];
  return watch(
    "elections",
    "Frequent leader elections",
    `More than ${TERMS_MAX} elections in ten minutes on ${restless.length > 6 ? words.plural(restless.length, "shard") : `shard ${words.list(restless.map(([number]) => number))}`}.`,
    "Check for a slow disk, a lossy link or CPU starvation.",
  );
}

function versions(look) {
  const known = [...new Set(measured(look).map(({ figures }) => figures.version))].sort();
  if (known.length < 2) return [];
  return watch(
    "versions",
    "Nodes are running different versions",
    `${words.list(known)}.`,
    "Finish the upgrade. Adjacent versions are meant to run side by side for hours, not weeks.",
  );
}

/** Nodes that the others reach and that give no figures: of an earlier version, or too busy. */
function silent({ cluster, memory, now }) {
  const isOdd = (node) => node.state === "ready" && now - (memory.silent[node.name] ?? now) >= MUTE_MS;
  return cluster.nodes
    .filter(isOdd)
    .flatMap((node) =>
      watch(
        `silent ${node.name}`,
        `${node.name} is not reporting metrics`,
        "It is reachable but does not return metrics within 700 ms.",
        "The node may be overloaded, paused or running an older version. The metrics shown exclude it.",
      ),
    );
}
