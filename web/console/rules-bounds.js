// What can be the matter with what the nodes run on, and what comes near its bounds: clocks, disks, memory, queues, and callers who are turned away.

import * as words from "./format.js";
import { act, measured, watch } from "./trouble.js";

/** Clocks may differ by that much. */
const CLOCK_MS = 1_000;
/** What docs/operating/monitoring.md says to alert on. */
const SYNC_SECONDS = 0.05;
/** Fewer syncs say nothing about a disk. */
const SYNCS_MIN = 20;
/** Parts of a bound. */
const NEAR = 0.8;
const AT = 0.95;
/** So many refusals in a minute are worth a look. */
const REFUSED_MIN = 10;

/** All of them. */
export const BOUNDS_RULES = [clocks, disks, slowDisks, fullLedgers, fullQueues, fullNodes, leases, limited, refused, removed, knocks];

function clocks({ cluster, figures }) {
  // A node of an earlier version knows only how far the others are from its own clock.
  const aheadOfOne = new Map((figures?.nodes ?? []).map((node) => [node.name, node.clock_ahead_ms]));
  const all = (cluster?.nodes ?? []).map((node) => ({ name: node.name, ahead: node.clock_offset_ms ?? aheadOfOne.get(node.name) ?? 0 }));
  return all
    .filter(({ ahead }) => Math.abs(ahead) > CLOCK_MS)
    .flatMap(({ name, ahead }) =>
      act(
        `clock ${name}`,
        `The clock on ${name} is ${ahead > 0 ? "ahead" : "behind"}`,
        `It differs from the other nodes by about ${words.span(Math.abs(ahead))}. Windows and TTLs follow the majority of clocks, so another wrong clock could shift them.`,
        "Correct the clock, and run NTP or chrony on every node.",
      ),
    );
}

function disks(look) {
  return measured(look)
    .filter(({ figures }) => figures.disk !== null)
    .flatMap(({ name, figures }) => {
      const { free_bytes: free, all_bytes: all } = figures.disk;
      const used = 1 - free / all;
      if (all === 0 || (used < AT && free > 1e9)) return [];
      const level = used > 0.98 || free < 2e8 ? act : watch;
      return level(
        `disk ${name}`,
        `The disk on ${name} is nearly full`,
        `${words.bytes(free)} of ${words.bytes(all)} free. The node shuts down if it can't write.`,
        "Free up space, or move the data directory to a larger disk.",
      );
    });
}

function slowDisks(look) {
  return measured(look).flatMap(({ name }) => {
    const { sync99 } = look.history.ofNode(name);
    if (sync99 === null || sync99 <= SYNC_SECONDS || look.history.syncsOf(name) < SYNCS_MIN) return [];
    return watch(
      `sync ${name}`,
      `The disk on ${name} is slow`,
      `The p99 log sync latency was ${words.took(sync99)} in the last minute. Every confirm waits for a sync.`,
      "Use a faster local disk, or increase the timeouts.",
    );
  });
}

function fullLedgers(look) {
  return measured(look).flatMap(({ name, figures }) => {
    const bound = figures.bounds.ledger_bytes_per_shard;
    const fullest = Math.max(0, ...figures.shards.map((shard) => shard.ledger_bytes / bound));
    if (!bound || fullest < NEAR) return [];
    const level = fullest < AT ? watch : act;
    return level(
      `ledger ${name}`,
      `A ledger on ${name} is nearly full`,
      `One of its shards uses ${words.percent(fullest)} of limits.ledger_bytes_per_shard (${words.bytes(bound)}). At the limit, publishes are rejected with HTTP 507.`,
      "Publish with shorter windows, or raise the limit on all nodes.",
    );
  });
}

function fullQueues(look) {
  return measured(look).flatMap(({ name, figures }) => {
    const fullest = Math.max(0, ...figures.shards.map((shard) => shard.queued / figures.bounds.shard_queue_commands));
    if (fullest < NEAR) return [];
    return act(
      `queue ${name}`,
      `${name} is overloaded`,
      `A shard's command queue is ${words.percent(fullest)} full. At the limit, requests are rejected with HTTP 503.`,
      "Check the node's disk and CPU, or add nodes to take over some of its shards.",
    );
  });
}

function fullNodes(look) {
  return measured(look).flatMap(({ name, figures }) => {
    const { connections, open_files: files } = figures.bounds;
    const open = Object.values(figures.connections).reduce((sum, some) => sum + some, 0);
    const places =
      connections && open / connections >= NEAR
        ? watch(
            `places ${name}`,
            `${name} is near its connection limit`,
            `It has ${words.count(open)} of ${words.count(connections)} connections. At the limit, new clients are rejected.`,
            "Add a node, or raise limits.connections.",
          )
        : [];
    const handles =
      files && figures.open_files && figures.open_files / files >= NEAR
        ? act(
            `files ${name}`,
            `${name} is running out of file descriptors`,
            `${words.count(figures.open_files)} of ${words.count(files)} are in use.`,
            "Raise the hard limit on open files (ulimit -Hn) and restart the node.",
          )
        : [];
    return [...places, ...handles];
  });
}

function leases({ history }) {
  const many = history.growthOf("leases_run_out");
  if (many === 0) return [];
  return watch(
    "leases",
    "Client leases expired",
    `${words.plural(many, "connection")} lost a lease in the last minute because no owner renewed it in time. The affected deliveries are offered again.`,
    "Check the links between nodes, and that every shard has a quorum.",
  );
}

function limited({ history }) {
  return refusals(history.growth("limited"), (labels, many) =>
    watch(
      "limited",
      `Limits reached: ${labels}`,
      `${words.plural(many, "request or message", "requests and messages")} rejected in the last minute.`,
      "Look for a misbehaving caller. If the load is legitimate, add capacity.",
    ),
  );
}

function refused({ history }) {
  return refusals(history.growth("refused"), (labels, many) =>
    watch(
      "refused",
      `Authentication failures: ${labels}`,
      `${words.plural(many, "credential")} rejected in the last minute.`,
      "A caller is using an outdated token or a wrong key. Check your proxy's access log to identify it.",
    ),
  );
}

/** A node of one's own that nobody has told of its removal, or that somebody has started again. */
function removed({ history }) {
  const { removed: many = 0 } = history.growth("refused_peers");
  if (many === 0) return [];
  return watch(
    "removed",
    "A removed node is trying to reconnect",
    `${words.plural(many, "attempt")} in the last minute.`,
    "Stop that node, or run engage join … --set-aside on its machine to join it as a new node and keep its old data.",
  );
}

function knocks({ history }) {
  const { removed: _, ...strangers } = history.growth("refused_peers");
  return refusals(
    strangers,
    (labels, many) =>
      watch(
        "knocks",
        `Connections rejected on the cluster port: ${labels}`,
        `${words.plural(many, "attempt")} in the last minute.`,
        "Check the log for the source address. It is either a node with a different secret or version, or a host that should not have access to this port.",
      ),
    1,
  );
}

function refusals(grown, tell, least = REFUSED_MIN) {
  const labels = Object.keys(grown).sort();
  const many = labels.reduce((sum, label) => sum + grown[label], 0);
  return many >= least ? tell(words.list(labels.map((label) => label.replaceAll("_", " "))), many) : [];
}
