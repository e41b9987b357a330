import { expect, test } from "vitest";
import { appendActivity, POINTS_MAX } from "./activity";
import { quantile } from "./metrics";
import { type ClusterStatus, updateStatus } from "./status";
import { findWarnings } from "./warnings";

/** Polls two healthy nodes every two seconds. `change` edits the first node's data. */
function observe(seconds, change) {
  let status: ClusterStatus | undefined;
  for (let second = 0; second <= seconds; second += 2) {
    const nodes = ["a", "b"].map((name, id) => {
      const labelled = { acks: {}, publishes: {}, limited: {}, refused: {}, refused_peers: {} };
      const figures = {
        up_ms: second * 1000,
        version: "1",
        bounds: { connections: 100, open_files: 100, shard_queue_commands: 100 },
        connections: {},
        counts: { offers: second * 5, leases_run_out: 0, ...labelled },
        failed_shards: [],
        links: [{ node: id ? "a" : "b", up: true }],
        shards: [],
        times: { commit: [], confirm: [], log_sync: [] },
      };
      return { id, name, state: "ready", leaders: 1, figures };
    });
    const [node, shard] = [nodes[0], { shard: 0, term: 1 }];
    change({ ...node.figures, figures: node.figures, node, shard, second });
    const figures = { nodes, bounds_seconds: [0.01, 0.1] };
    const cluster = { health: { state: "healthy", problems: [] }, nodes, shards: [shard], zones: [] };
    status = updateStatus(status, { at: second * 1000, cluster, figures });
  }
  return status;
}

test("quantile merges histograms and interpolates", () => {
  expect(quantile([[2], [0, 2]], [1, 3], 0.75)).toBe(2);
  expect(quantile([[0, 0, 5]], [1, 3], 0.5)).toBe(3);
  expect(quantile([[]], [1, 3], 0.5)).toBeNull();
});

test("history is bounded, and a restart causes no spike", () => {
  const { activity, nodes } = observe(2000, ({ figures, counts, second }) => {
    figures.up_ms %= 1_800_000;
    counts.offers = (second % 1800) * 5;
  });
  expect([activity.length, nodes[0].samples.length]).toEqual([POINTS_MAX, 31]);
  expect(new Set(activity.map(({ offers }) => offers))).toEqual(new Set([5, 10]));
});

test("slow polling fills the chart, and a pause leaves a gap", () => {
  const acksAfter = (ms) => appendActivity([{ at: 0, acks: 1 }], { acks: 2 }, ms).map(({ acks }) => acks);
  expect(acksAfter(6000)).toEqual([1, 2, 2, 2]);
  expect(acksAfter(60_000)).toEqual([1, ...Array(29), 2]);
});

test.each([
  ["Guarantee violated", 0, ({ counts }) => (counts.redelivered = 1)],
  ["fatal error in shard 3", 0, ({ failed_shards }) => failed_shards.push(3)],
  ["lost contact with a quorum", 0, ({ shards }) => shards.push({ quorum_age_ms: 4000 })],
  ["overloaded", 0, ({ shards }) => shards.push({ queued: 80 })],
  ["clock on a is behind", 0, ({ node }) => (node.clock_offset_ms = -1000)],
  ["nearly full", 0, ({ figures }) => (figures.disk = { all_bytes: 1e11, free_bytes: 4e9 })],
  ["connection limit", 0, ({ connections }) => (connections.stream = 80)],
  ["file descriptors", 0, ({ figures }) => (figures.open_files = 80)],
  ["different versions", 0, ({ figures }) => (figures.version = "2")],
  ["Requests exceed limits", 10, ({ counts, second }) => (counts.limited.publishes = second)],
  ["fail to authenticate", 10, ({ counts, second }) => (counts.refused.token = second)],
  ["cluster port", 2, ({ counts, second }) => (counts.refused_peers.secret = second)],
  ["removed node", 2, ({ counts, second }) => (counts.refused_peers.removed = second)],
  ["leases expired", 2, ({ counts, second }) => (counts.leases_run_out = second)],
  ["disk on a is slow", 20, ({ times, second }) => times.log_sync.push(0, second)],
  ["elections are frequent", 8, ({ shard, second }) => (shard.term = second)],
  ["not reporting metrics", 6, ({ node }) => (node.figures = null)],
  ["drain of a is stuck", 30, ({ node }) => (node.state = "draining")],
  ["a and b cannot reach each other", 30, ({ links }) => links.pop()],
])("warning '%s' appears after %i s", (title, seconds, change) => {
  if (seconds > 0) expect(findWarnings(observe(seconds - 2, change))).toEqual([]);
  expect(findWarnings(observe(seconds, change))).toMatchObject([{ title: expect.stringContaining(title) }]);
});
