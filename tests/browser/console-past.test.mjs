// How the console reads the past: forward and back through a feed that only goes forward, and what it makes of what people answered.

import assert from "node:assert/strict";
import { test } from "node:test";
import { OTHER_FORM, Refused, Unreachable } from "../../web/console/api.js";
import { place } from "../../web/console/app.js";
import { cursorAt, named, positions, start } from "../../web/console/cursor.js";
import { whyNot } from "../../web/console/hooks.js";
import { answers } from "../../web/console/outcome-table.js";
import { PAGE, addressOf, fileName, page, queryOf, troubleOf } from "../../web/console/past.js";
import { resultOf } from "../../web/console/view-webhooks.js";
import { Feed } from "./lib/feed.mjs";

const outcome = (at, change = {}) => ({ at, outcome: "completed", user: "ann", id: "nps", ...change });
const all = { from: "newest", id: "", user: "", outcome: "" };

/** All pages of what is asked for, one after the other. */
async function pagesOf(feed, query) {
  const pages = [];
  for (let next = null; pages.length < 1_000;) {
    const read = await page(feed, query, next);
    pages.push(read.rows);
    next = read.next;
    if (next === null) return pages;
  }
  throw new Error("it never ends");
}

test("a cursor is read and written as the node does it", () => {
  assert.deepEqual([start(4), cursorAt([1, 300, 0])], ["0-0.AAAAAA", "0-1.AawCAA"]);
  assert.deepEqual(named("3-17.AAAAEQ"), { shard: 3, sequence: 17 });
  const places = [0, 127, 128, 300, 2 ** 31, 2 ** 45 + 5];
  assert.deepEqual(positions(cursorAt(places)), places);
});

test("going back shows every outcome once, the newest first, however unevenly the shards are filled", async () => {
  // One shard is busy, one had its day long ago, one is empty, and one has lost its beginning.
  const log = (count, from, step) => Array.from({ length: count }, (_, index) => outcome(from + index * step));
  const feed = new Feed([log(900, 1e6, 10), log(200, 0, 7), [], log(333, 5e5, 1_700)], [0, 0, 0, 100]);
  const pages = await pagesOf(feed, all);
  const times = pages.flat().map((row) => row.at);
  assert.equal(times.length, 900 + 200 + 233);
  assert.deepEqual(
    times,
    [...times].sort((one, other) => other - one),
  );
  assert.equal(new Set(pages.flat().map((row) => row.key)).size, times.length);
  assert.ok(pages.slice(0, -1).every((rows) => rows.length === PAGE));
});

test("what is rare is found far back, and what came all at once doesn't have to be read whole", async () => {
  const many = Array.from({ length: 30_000 }, (_, at) => outcome(at, { id: at < 100 ? "rare" : at < 20_000 ? "burst" : "common" }));
  const feed = new Feed([many.filter(({ at }) => at % 2 === 0), many.filter(({ at }) => at % 2 === 1)]);
  const rare = await pagesOf(feed, { ...all, id: "rare" });
  assert.deepEqual([rare.flat().length, rare[0][0].at, rare.flat().at(-1).at], [100, 99, 0]);
  feed.given = 0;
  const { rows } = await page(feed, { ...all, id: "burst" }, null);
  assert.deepEqual([rows.length, rows[0].at, rows.at(-1).at], [PAGE, 19_999, 19_950]);
  assert.ok(feed.given < 15_000, `${feed.given} outcomes were read for one page`);
  assert.deepEqual(await pagesOf(feed, { ...all, id: "none" }), [[]]);
});

test("going on from the oldest ends with the newest, and what is lost on the way is told with the way on", async () => {
  const feed = new Feed([Array.from({ length: 180 }, (_, at) => outcome(at))]);
  const query = { ...all, from: "oldest" };
  const first = await page(feed, query, null);
  assert.deepEqual([first.rows[0].at, first.rows.length], [0, PAGE]);
  feed.gone = [170];
  const error = await page(feed, query, first.next).catch((thrown) => thrown);
  const trouble = troubleOf(error);
  assert.equal(trouble.said, "120 outcomes after this page are no longer retained.");
  const last = await page(feed, query, trouble.oldest);
  assert.deepEqual([last.rows.map(({ at }) => at), last.next], [[170, 171, 172, 173, 174, 175, 176, 177, 178, 179], null]);
});

test("an address holds what is asked for, whatever the ids are", () => {
  const query = { from: "oldest", id: "a/b&c=d%20", user: "ann é#", outcome: "step,completed" };
  const { view, argument } = place(addressOf(query));
  assert.deepEqual([view, queryOf(argument)], ["outcomes", query]);
  assert.deepEqual([place("#outcomes").argument, queryOf(null)], [null, null]);
  assert.deepEqual(queryOf("from=nonsense&x=1"), all);
  assert.equal(fileName({ ...all, id: "nps", user: "../a b" }), "outcomes-nps-..-a-b.csv");
});

/** The words of a description, as they are read. */
const words = (described) => (typeof described === "object" && described !== null ? described.children.map(words).join(" ") : String(described ?? ""));

test("answers of any shape are words, and never markup", () => {
  assert.equal(
    words(answers({ score: 9, why: "<b>fast</b>", again: true, picks: ["a", "b"], none: null })),
    "score 9 why <b>fast</b> again yes picks a b none –",
  );
  assert.deepEqual([answers(null), answers(undefined), answers(0)], [null, null, "0"]);
  assert.equal(words(answers({ a: { b: { c: { d: 1 } } } })), 'a b c {"d":1}');
  const long = answers("word ".repeat(100));
  assert.equal(long.type, "details");
});

test("what can't be shown is told kindly, with what helps", () => {
  assert.match(whyNot(new Refused(404), "webhooks"), /older version that does not support webhooks/);
  assert.match(whyNot(new Refused(403, { detail: "this needs a key of role admin; this one has role read" }), "webhooks"), /role admin.*Log in with another/);
  assert.match(whyNot(new Unreachable("x"), "readers"), /Could not load named readers/);
  assert.ok(troubleOf(new Refused(400, { code: "unknown_field" })).isOld && troubleOf(new Refused(200, { code: OTHER_FORM })).isOld);
  assert.match(resultOf({ delivered: true, status: 204, took_ms: 35 }), /succeeded: the receiver returned 204 in 35 ms/);
  assert.equal(resultOf({ refused: "the node does not answer" }), "Could not send the test: the node does not answer.");
  assert.match(resultOf({ delivered: false, status: 503, error: null }), /failed: the receiver returned 503/);
});
