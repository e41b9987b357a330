// Pages through the outcome feed from either end, although the API reads only forwards.

import { ApiError } from "@/api/errors";
import type { Schemas } from "@/api/types";
import { decodeCursor, encodeCursor, locateOutcome } from "./cursor";
import type { FeedQuery, Outcome } from "./feed";

type Read = (query: FeedQuery) => Promise<Schemas["OutcomePage"]>;

export interface FeedPage {
  rows: Outcome[];
  /** The cursor of the next page, unless this is the last one. */
  next?: string;
}

const PAGE_SIZE = 50;
const REQUESTS_MAX = 20;
const ATTEMPTS_MAX = 40;
const DEPTH_GROWTH = 8;

export async function readForward(read: Read, start: string | undefined): Promise<FeedPage> {
  let page = await read({ limit: PAGE_SIZE, after: start });
  for (let count = 1; count < REQUESTS_MAX && page.more && page.outcomes.length === 0; count += 1) {
    page = await read({ limit: PAGE_SIZE, after: page.cursor });
  }
  return { rows: page.outcomes, next: page.more ? page.cursor : undefined };
}

/** Reads the last `depth` outcomes of each shard before `end`, and searches for a depth that fills a page. */
export async function readBackward(read: Read, end: string): Promise<FeedPage> {
  const ends = decodeCursor(end);
  const oldest = ends.map(() => 0);
  let [tooShallow, depth, tooDeep] = [0, PAGE_SIZE, Infinity];
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const starts = ends.map((position, shard) => Math.min(position, Math.max(oldest[shard] ?? 0, position - depth)));
    const isComplete = isAtOrBefore(starts, oldest);
    try {
      const found = await readRange(read, starts, ends);
      if (found === null) tooDeep = depth;
      else if (found.length >= PAGE_SIZE || isComplete) return takeNewest(found, ends, isComplete);
      else tooShallow = depth;
      depth = tooDeep === Infinity ? depth * DEPTH_GROWTH : Math.ceil((tooShallow + tooDeep) / 2);
    } catch (error) {
      if (!(error instanceof ApiError && error.problem.oldest)) throw error;
      // The node advances only the positions that have expired.
      for (const [shard, position] of decodeCursor(error.problem.oldest).entries()) {
        if (position !== starts[shard]) oldest[shard] = position;
      }
    }
  }
  throw new Error("there are too many outcomes to search; hint: sort by oldest first, or export them");
}

const isAtOrBefore = (left: number[], right: number[]): boolean =>
  left.every((position, shard) => position <= (right[shard] ?? 0));

/** Returns the outcomes between two sets of positions, or null if there are too many. */
async function readRange(read: Read, starts: number[], ends: number[]): Promise<Outcome[] | null> {
  const max = Math.max(1000, PAGE_SIZE * ends.length);
  const found: Outcome[] = [];
  let after = encodeCursor(starts);
  for (let count = 0; count < REQUESTS_MAX && found.length < max; count += 1) {
    const page = await read({ limit: Math.min(max, 10_000), after });
    for (const outcome of page.outcomes) {
      const { shard, sequence } = locateOutcome(outcome.cursor);
      if (sequence <= (ends[shard] ?? 0)) found.push(outcome);
    }
    if (!page.more || isAtOrBefore(ends, decodeCursor(page.cursor))) return found;
    after = page.cursor;
  }
  return null;
}

function takeNewest(found: Outcome[], ends: number[], isComplete: boolean): FeedPage {
  // Reversing first keeps a shard's outcomes of the same millisecond in descending order.
  const sorted = found.toReversed().sort((a, b) => b.at - a.at);
  const rows = sorted.slice(0, PAGE_SIZE);
  if (isComplete && rows.length === found.length) return { rows };
  const next = [...ends];
  for (const { shard, sequence } of rows.map((row) => locateOutcome(row.cursor))) next[shard] = sequence - 1;
  return { rows, next: encodeCursor(next) };
}
