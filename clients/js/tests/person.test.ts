/**
 * Simulates a user with a laptop and a phone, and checks the screen guarantees S1 to S5 after every event. The client
 * and the scheduler are real. The time, the network, the server and the drawing are simulated in lib/person/.
 *
 * `SEED=7 npm test person` repeats one seed with a log, and `SEEDS=1000` runs more of them.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Day } from "./lib/person/day.ts";

const DEFAULT_SEEDS = 30;

/** The test proves little about a situation that its seeds never reach. */
const SITUATIONS = [
  "app switch",
  "clock change",
  "deploy",
  "link",
  "network down",
  "network stalled",
  "page restored",
  "release",
  "reload",
  "sleep",
  "offer with two visible devices",
  "delivery kept through a page load",
  "delivery moved",
  "unattended delivery moved on",
  "message acked",
  "glimpsed message offered again",
  "view opened after a sleep",
  "urgent view hidden after a sleep",
  "notice opened",
  "notice removed by a sign-out",
  "urgent view displaced another",
  "urgent view opened during typing",
  "urgent view opened over a dialog",
  "urgent view answered",
  "input prolonged a lock",
  "read toast made room",
  "displaced toast returned",
  "ttl ended offline",
  "ttl ended a settled view",
  "begun survey outlasted its ttl offline",
  "view outlasted its window",
];

test("the screens keep S1 to S5 through a user's day", async (context) => {
  const { SEED, SEEDS } = process.env;
  const first = Number(SEED ?? 1);
  const count = SEED ? 1 : Number(SEEDS ?? DEFAULT_SEEDS);
  context.diagnostic(`seeds ${first} to ${first + count - 1}`);
  const reached = new Set<string>();
  for (let seed = first; seed < first + count; seed++) {
    const day = new Day(seed, (situation) => reached.add(situation), SEED ? console.log : undefined);
    await day.run().catch((error: Error) => {
      error.message = `SEED=${seed}: ${error.message}`;
      throw error;
    });
  }
  if (count < DEFAULT_SEEDS) return;
  const missed = SITUATIONS.filter((situation) => !reached.has(situation));
  assert.deepEqual(missed, [], "these situations did not occur");
});
