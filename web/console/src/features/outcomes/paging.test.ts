import { expect, test } from "vitest";
import { ApiError } from "@/api/errors";
import { decodeCursor, encodeCursor, startCursor } from "./cursor";
import type { FeedQuery, Outcome } from "./feed";
import { readBackward } from "./paging";

const times = (length: number, from: number, step: number) => Array.from({ length }, (_, i) => from + i * step);

/** Pages backwards through shards that hold outcomes at the given times, and returns the times that it read. */
async function readAll(shards: number[][], expired: number[], matches = (_: number) => true): Promise<number[]> {
  const all = shards.flatMap((log, shard) => log.map((at, index) => ({ at, shard, index })));
  all.sort((a, b) => a.at - b.at);
  async function read({ after, limit }: FeedQuery) {
    const positions = decodeCursor(after);
    const oldest = encodeCursor(positions.map((position, shard) => Math.max(position, expired[shard])));
    if (oldest !== after) throw new ApiError(410, { oldest });
    const outcomes: Outcome[] = [];
    for (const { at, shard, index } of all) {
      if (index < positions[shard] || outcomes.length === limit) continue;
      positions[shard] += 1;
      if (matches(at)) outcomes.push({ at, cursor: `${shard}-${index + 1}.`, id: "nps", outcome: "shown", step: 0 });
    }
    return { outcomes, cursor: encodeCursor(positions), more: outcomes.length === limit };
  }
  const pages = [await readBackward(read, encodeCursor(shards.map((log) => log.length)))];
  while (pages.at(-1).next) pages.push(await readBackward(read, pages.at(-1).next));
  return pages.flatMap(({ rows }) => rows.map(({ at }) => at));
}

test("cursors use the node's encoding", () => {
  expect([startCursor(4), encodeCursor([1, 300, 0])]).toEqual(["0-0.AAAAAA", "0-1.AawCAA"]);
  expect(decodeCursor(encodeCursor([127, 128, 2 ** 45 + 5]))).toEqual([127, 128, 2 ** 45 + 5]);
});

test("backward paging returns each retained outcome of uneven shards once", async () => {
  const shards = [times(333, 5e5, 1700), times(900, 1e6, 10), times(200, 7, 0), []];
  const retained = shards.flat().slice(100);
  expect(await readAll(shards, [100, 0, 0, 0])).toEqual(retained.sort((a, b) => b - a));
});

test.each([0, 100, 1500])("backward paging finds %i old matches", async (count) => {
  const found = await readAll([times(9000, 0, 2), times(9000, 1, 2)], [0, 0], (at) => at < count);
  expect(found).toEqual(times(count, count - 1, -1));
});
