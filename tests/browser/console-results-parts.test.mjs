// The logic of the results page: date ranges, periods, polling, the funnel and the export.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Refused, Unreachable } from "../../web/console/api.js";
import { stagesOf } from "../../web/console/campaigns.js";
import { daysOf, rangeError, rangeQuery } from "../../web/console/date-range.js";
import { questionsOf } from "../../web/console/payload-questions.js";
import { storeWarning } from "../../web/console/response-store.js";
import { Results } from "../../web/console/results.js";
import { periodIndex } from "../../web/console/trend-chart.js";
import { funnelAnswers, resultsSection } from "../../web/console/view-results.js";
import { WiderTable } from "../../web/console/wider-table.js";

const PAYLOAD = {
  kind: "survey",
  questions: [
    { id: "intro", type: "info", title: "Hello" },
    { id: "nps", type: "rating", score: "nps", title: "Recommend?" },
    { id: "why", type: "text", title: "Why?" },
    { id: "plan", type: "one", title: "Plan?", choices: [{ id: "constructor", text: "Builder" }], other: true },
  ],
};
const CAMPAIGN = {
  id: "nps",
  revision: 1,
  responses: 2_000,
  totals: { offered: 4_000, shown: 3_000, steps: [2_000, 2_000, 1_500, 1_500], completed: 1_500 },
  engagement: { payload: PAYLOAD, settle_on: "completed" },
};
const QUESTIONS = {
  intro: { count: 1_200, invalid: 0, counts: {}, score: null },
  nps: { count: 1_990, invalid: 4, counts: { 10: 1_990 }, score: 100 },
  why: { count: 1_500, invalid: 0, counts: {}, score: null },
};
const SUMMARY = {
  groups: [{ period: "2027-01-15", value: null, responses: 2_000, questions: QUESTIONS }],
  attributes: [],
  progress: {
    intro: { skipped: 800, left: 0, open: 0 },
    nps: { skipped: 6, left: 0, open: 0 },
    why: { skipped: 0, left: 500, open: 0 },
  },
};

const textOf = (node) => (typeof node === "object" ? node.children.map(textOf).join("") : String(node));

/** Returns `Results` with a manual clock, and a node that records requests and answers them with `respond`. */
function setUp() {
  const node = { now: 0, requests: [], respond: async () => SUMMARY };
  const record = (path) => node.requests.push(path.replace("v1/campaigns/nps/", ""));
  const api = {
    get(path, { signal }) {
      record(path);
      return node.respond(path, signal);
    },
    async *lines(path) {
      record(path);
      for (let at = 1_000; at > 0; at -= 1) yield { user: `u${at}`, at, state: "completed", data: { why: `text ${at}` } };
    },
  };
  const results = new Results(
    api,
    () => {},
    () => node.now,
  );
  const requestsOf = async (action) => {
    node.requests = [];
    await action();
    return node.requests;
  };
  return { node, results, requestsOf };
}

test("a date range covers whole UTC days and includes its last day", () => {
  const days = daysOf({ preset: "week" }, Date.UTC(2027, 0, 3, 23, 59));
  assert.deepEqual(days, { from: "2026-12-28", to: "2027-01-03" });
  assert.deepEqual(rangeQuery(days), { from: String(Date.UTC(2026, 11, 28)), to: String(Date.UTC(2027, 0, 4)) });
  assert.deepEqual(rangeQuery(daysOf({ preset: "all" }, 0)), {});
  assert.equal(rangeError({ from: "2027-01-03", to: "2027-01-03" }), "");
  assert.match(rangeError({ from: "2027-01-04", to: "2027-01-03" }), /is after the To date/);
  for (const from of ["0002-01-01", "20277-01-01"]) assert.match(rangeError({ from, to: "" }), /^From: the year must have four digits/);
});

test("a date range accepts other spellings, times and zones", () => {
  const typedAt = Date.UTC(2027, 0, 20, 12);
  const daysFor = (from, to) => daysOf({ preset: "custom", from, to, typedAt }, 0);
  const queryFor = (from, to) => Object.values(rangeQuery(daysFor(from, to))).map(Number);
  assert.deepEqual(daysFor("15 Jan 2027", "yesterday"), { from: "2027-01-15", to: "2027-01-19" });
  assert.deepEqual(queryFor("2 hours ago", "2027-01-21 0:00"), [Date.UTC(2027, 0, 20, 10), Date.UTC(2027, 0, 21)]);
  const shortDay = "2027-03-28 Europe/Berlin";
  assert.deepEqual(queryFor(shortDay, shortDay), [Date.UTC(2027, 2, 27, 23), Date.UTC(2027, 2, 28, 22)]);
  assert.match(rangeError(daysFor("", "03/04/2027")), /^To: .*write 3 April 2027 or 4 March 2027/);
});

test("an info page shows its clicks", async () => {
  const { results } = setUp();
  await results.refresh(CAMPAIGN);
  const page = resultsSection({ one: CAMPAIGN, results, saved: "" }, { tables: new Set() }, { texts: { get: () => ({ words: "" }) } });
  assert.match(textOf(page), /HelloInfo page, 800 skipped1,200 clicks on the button\./);
});

test("periods are consecutive across years", () => {
  for (const [before, after] of [
    ["2026-12-31", "2027-01-01"],
    ["2026-12", "2027-01"],
    ["2026-W53", "2027-W01"],
    ["2025-W52", "2026-W01"],
    ["2027-W52", "2028-W01"],
  ]) {
    assert.equal(periodIndex(after) - periodIndex(before), 1, after);
  }
});

test("results reload only when the campaign changed or they expired", async () => {
  const { node, results, requestsOf } = setUp();
  const all = ["summary", "responses?limit=1000", "summary?interval=day"];
  const refreshAt = (now, campaign) => {
    node.now = now;
    return requestsOf(() => results.refresh(campaign));
  };
  const changed = { ...CAMPAIGN, responses: 1_999 };
  assert.deepEqual(await refreshAt(0, CAMPAIGN), all);
  assert.deepEqual(await refreshAt(10_000, CAMPAIGN), []);
  assert.deepEqual(await refreshAt(10_000, changed), all);
  assert.deepEqual(await refreshAt(70_000, changed), all);
  assert.deepEqual(await requestsOf(() => results.select({ by: "a&b" })), ["summary?by=a%26b"]);
  const reversed = { preset: "custom", from: "2027-01-02", to: "2027-01-01" };
  assert.deepEqual(await requestsOf(() => results.select({ range: reversed })), []);
});

test("a slow summary is polled less often", async () => {
  const { node, results, requestsOf } = setUp();
  node.respond = async () => {
    node.now += 1_000;
    return SUMMARY;
  };
  await results.refresh(CAMPAIGN);
  const refresh = () => requestsOf(() => results.refresh({ ...CAMPAIGN, revision: 2 }));
  node.now += 9_000;
  assert.deepEqual(await refresh(), []);
  node.now += 1_000;
  assert.equal((await refresh()).length, 3);
});

test("a new selection cancels the request for the old one", async () => {
  const { node, results } = setUp();
  await results.refresh(CAMPAIGN);
  node.respond = (_, signal) => new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
  const first = results.select({ by: "plan" });
  node.respond = async (path) => ({ path });
  await Promise.all([first, results.select({ by: "country" })]);
  assert.deepEqual([results.parts.split.data.path, results.parts.split.error], ["v1/campaigns/nps/summary?by=country", undefined]);
});

test("an outage keeps the results and is retried, but a rejected request is not", async () => {
  const { node, results, requestsOf } = setUp();
  await results.refresh(CAMPAIGN);
  const refresh = () => {
    node.now += 2_000;
    return requestsOf(() => results.refresh({ ...CAMPAIGN, revision: 2 }));
  };
  node.respond = async (path) => {
    throw path.includes("interval") ? new Refused(400, { detail: "too many groups" }) : new Unreachable("no response");
  };
  await refresh();
  const { summary, trend } = results.parts;
  assert.deepEqual([summary.data, summary.error], [SUMMARY, "Could not load results: no response."]);
  assert.deepEqual([trend.data, trend.error], [undefined, "Could not load results: too many groups."]);
  node.respond = async () => SUMMARY;
  assert.deepEqual(await refresh(), ["summary"]);
  assert.equal(results.parts.summary.error, undefined);
});

test("the funnel lists questions only if the responses match the totals", async () => {
  const stages = async (campaign) => {
    const { results } = setUp();
    await results.refresh(campaign);
    return stagesOf(campaign.totals, funnelAnswers(campaign, results))
      .slice(2, -1)
      .map(({ name, people, left }) => `${name}: ${people}, ${left} left`);
  };
  const questions = ["question 2: 2000, 0 left", "question 3: 1500, 500 left", "question 4: 0, 0 left"];
  assert.deepEqual(await stages(CAMPAIGN), ["started: 2000, 0 left", "question 1: 2000, 0 left", ...questions]);
  const totals = { ...CAMPAIGN.totals, steps: [3_000, 0, 0, 0] };
  assert.deepEqual(await stages({ ...CAMPAIGN, totals }), ["started: 3000, 0 left"]);
});

test("free text is labelled as coming from the newest responses", async () => {
  const { results } = setUp();
  await results.refresh(CAMPAIGN);
  const pageFor = (words) =>
    textOf(resultsSection({ one: CAMPAIGN, results, saved: "" }, { tables: new Set() }, { texts: { get: () => ({ words }) } }));
  assert.match(pageFor(""), /From the newest 1,000 of 2,000 responses\..*text 1000.*1 to 5 of 1,000 answers/);
  assert.match(pageFor(" TEXT 999"), /1 to 1 of 1 answer/);
});

test("payloads without a known form have no questions", () => {
  for (const payload of [null, 7, { title: "own" }, { kind: "survey", questions: ["old"] }, { kind: "banner" }]) {
    assert.deepEqual(questionsOf(payload), []);
  }
  const [button] = questionsOf({ kind: "toast", buttons: [{ text: "Yes" }, { text: { en: "Later" } }] });
  assert.deepEqual([button.id, button.choices.at(-1)], ["button", { id: 2, words: "Later" }]);
});

test("the CSV's added columns hold no formula under any separator, and accept any answer", () => {
  const addedCell = (data) => {
    const table = `data\r\n"${JSON.stringify(data).replaceAll('"', '""')}"\r\n`;
    return new WiderTable(questionsOf(PAYLOAD), "en").take(table).split('}",,').at(-1).trimEnd();
  };
  assert.equal(addedCell({ plan: "other", "plan.other": "=1; +2\n\uff203\t-4" }), `"'=1;' +2\n'\uff203\\u0009-4"`);
  assert.equal(addedCell({ plan: { toString: 1 } }), '"{""toString"":1}"');
});

test("a CSV with semicolons holds no formula when it is split at commas", () => {
  const table = 'why,n,data\r\n"a,=1",-3,"{""why"":""a,=1"",""n"":[1,-3]}"\r\n';
  const [, row] = new WiderTable([], "de").take(table).split("\r\n");
  assert.equal(row, `"a,'=1";-3;"{""why"":""a,\\u003d1"",""n"":[1,-3]}";`);
});

test("the storage warning starts at 80 %", () => {
  const warning = (bytes) => storeWarning({ usage: { bytes, max_bytes: 1_000, full: false } });
  assert.equal(warning(799), null);
  assert.match(textOf(warning(800)), /^The response store is 80 % full \(800 B of 1 kB\)\./);
});
