// Retention on a real node, which is restarted under libfaketime to get old responses and a wrong clock.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { putCampaign } from "./lib/console.mjs";
import { People } from "./lib/console-people.mjs";
import { newNode } from "./lib/node.mjs";
import { clockAt } from "./lib/nps-quarter.mjs";
import { binary } from "./lib/process.mjs";
import { ADMIN_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const DAY_MS = 86_400_000;
const SURVEY = { kind: "survey", questions: ["a", "b"].map((id) => ({ id, type: "text", title: id })) };
const CHECKLIST = { kind: "engage.checklist", title: "Start", items: ["a", "b"].map((id) => ({ id, text: id })) };

test("retention deletes old responses, and a wrong clock deletes no others", async (t) => {
  const node = await newNode({ settings: { "outcomes.keep": "365d" } });
  t.after(() => node.remove());
  const get = async (path) => (await node.api.call("GET", path)).body;
  async function lines(path) {
    const response = await fetch(`${node.url}${path}`, { headers: { authorization: `Bearer ${ADMIN_KEY}` } });
    return (await response.text()).split("\n").filter(Boolean).map(JSON.parse);
  }
  const respondents = async (id) => (await lines(`/v1/campaigns/${id}/responses`)).map(({ user }) => user).sort();
  async function earlier(ageMs, act) {
    node.variables = clockAt(Date.now() - ageMs);
    await node.start();
    const people = new People(node);
    await act(people).finally(() => people.close());
    await node.stop();
  }

  await earlier(100 * DAY_MS, async (people) => {
    await putCampaign(node.api, "survey", SURVEY);
    await putCampaign(node.api, "checklist", CHECKLIST);
    await node.api.publish("ann", { id: "direct", payload: 1, steps: 1 });
    await people.answer("ann", "direct", 1, { a: "direct" });
    await people.answer("ann", "survey", 2, { a: "old" });
    await people.answer("ann", "checklist", 0, { a: true });
    await people.answer("bob", "survey", 1, { a: "old and open" });
  });
  await earlier(10 * DAY_MS, (people) => people.answer("dan", "survey", 2, { a: "recent" }));

  node.variables = {};
  await node.start();
  assert.deepEqual(await get("/v1/settings/expiring?keep_responses=31d"), { responses: 2 });
  assert.deepEqual(await get("/v1/settings/expiring"), { responses: 0 });
  assert.equal((await node.api.call("PUT", "/v1/settings", { body: { keep_responses: "30d" } })).status, 200);
  await until("the old answers leave the store and the outcomes", async () => {
    const text = JSON.stringify([await lines("/v1/campaigns/survey/responses"), await lines("/v1/outcomes")]);
    return !text.includes('"old') && text.includes('{"a":"direct"}');
  });
  assert.equal((await get("/v1/users/bob/engagements/survey")).state, "withdrawn");
  assert.equal((await get("/v1/campaigns/survey")).totals.completed, 2);
  assert.deepEqual(await respondents("checklist"), ["ann"]);
  await node.stop();

  node.variables = clockAt(Date.now() + 100 * DAY_MS);
  await node.start();
  const roundCount = () => node.logTail(Number.POSITIVE_INFINITY).split("expired responses deleted").length;
  const roundsBefore = roundCount();
  // Ending the checklist gives the next round an old response to delete.
  assert.equal((await node.api.call("PATCH", "/v1/campaigns/checklist", { body: { ended: true } })).status, 200);
  await until("a round ends", () => roundCount() > roundsBefore, 120_000);
  assert.deepEqual(await respondents("checklist"), []);
  assert.deepEqual(await respondents("survey"), ["dan"]);
  assert.deepEqual(await get("/v1/settings/expiring"), { responses: 1 });
});

test("retention survives a slow clock, and every node warns about the lag under a fast one", async (t) => {
  const settings = {
    "outcomes.keep": "365d",
    "cluster.secret": "the-secret-of-the-retention-test-0123456789",
    "log.level": "warn,engage::services::campaigns::retention=debug",
  };
  const node = await newNode({ settings });
  const edge = await newNode({ settings: { ...settings, "node.name": "edge" } });
  t.after(() => Promise.all([node.remove(), edge.remove()]));
  const read = async ({ url }, path) => (await fetch(`${url}${path}`, { headers: { authorization: `Bearer ${ADMIN_KEY}` } })).text();
  const lagMs = async (at) => 1000 * (await read(at, "/metrics")).match(/^engage_retention_lag_seconds (.+)$/m)[1];
  const responses = (id) => read(node, `/v1/campaigns/${id}/responses`);
  const check = ({ url }, ...flags) =>
    spawnSync(binary(), ["status", "--check", "--url", url, "--key", ADMIN_KEY, ...flags], { encoding: "utf8" });
  const keep = async (period) => assert.equal((await node.api.call("PUT", "/v1/settings", { body: { keep_responses: period } })).status, 200);
  const roundCount = () => node.logTail(Number.POSITIVE_INFINITY).split("retention round completed").length;
  let roundsBefore;
  const round = () => until("a round ends", () => roundCount() > roundsBefore, 120_000);
  async function restart(offsetDays) {
    if (node.isRunning) await node.stop();
    roundsBefore = roundCount();
    node.variables = clockAt(Date.now() + offsetDays * DAY_MS);
    await node.start();
  }
  async function respond(id, payload, step, data) {
    await putCampaign(node.api, id, payload);
    const people = new People(node);
    await people.answer(`user-of-${id}`, id, step, data).finally(() => people.close());
  }

  await restart(-40);
  await respond("checklist", CHECKLIST, 0, { a: true });
  await restart(0);
  await respond("survey", SURVEY, 2, { a: "recent" });
  await keep("30d");
  await round();
  assert.ok((await lagMs(node)) < DAY_MS);
  assert.doesNotMatch(check(node).stderr, /retention/);

  await restart(-365);
  await round();
  // The response to a deleted checklist is no longer exempt, but has not expired by this clock.
  assert.ok((await node.api.call("DELETE", "/v1/campaigns/checklist")).status < 300);
  assert.match(await responses("checklist"), /user-of-checklist/);

  await restart(50);
  await round();
  assert.equal(await responses("checklist"), "");
  assert.match(await responses("survey"), /recent/);
  await until("the lag is 50 days", async () => Math.round((await lagMs(node)) / DAY_MS) === 50);
  async function expectWarning(at) {
    await until(`${at.name} is healthy and warns`, () => {
      const { status, stderr } = check(at);
      return status === 0 && /^advice: retention is \d+ hours behind/m.test(stderr);
    });
    assert.match(JSON.parse(check(at, "--json").stdout).advice.join(), /retention is/);
  }
  await expectWarning(node);
  edge.variables = node.variables;
  await edge.start(["join", "--edge", node.clusterAddress]);
  await expectWarning(edge);
  assert.equal(await lagMs(edge), 0);

  await keep(null);
  await until("the lag and its warning end", async () => (await lagMs(node)) === 0 && !check(edge).stderr.includes("retention"));
});

test("deletion and retention find a merged user's answers after the redirect has ended", async (t) => {
  const node = await newNode({ settings: { "outcomes.keep": "365d" } });
  t.after(() => node.remove());
  const read = async (path) => (await fetch(`${node.url}${path}`, { headers: { authorization: `Bearer ${ADMIN_KEY}` } })).text();
  const call = async (method, path, body) => assert.ok((await node.api.call(method, path, { body })).status < 300, path);
  const remembered = async (user) => JSON.parse(await read(`/v1/users/${user}/export`)).remembered[0].answers;
  const questions = [{ id: "nps", type: "rating", score: "nps", title: "Score" }, SURVEY.questions[0]];

  node.variables = clockAt(Date.now() - 100 * DAY_MS);
  await node.start();
  await call("PUT", "/v1/campaigns/nps", { engagement: { payload: { kind: "survey", questions } }, audience: "everyone", remember: ["nps"] });
  for (const [user, step] of Object.entries({ ann: 2, bob: 1, dan: 2 })) {
    const people = new People(node);
    await people.answer(`old-${user}`, "nps", step, { nps: 2, a: `text of ${user}` }).finally(() => people.close());
    await call("POST", `/v1/users/${user}/merge`, { from: `old-${user}` });
  }
  await node.stop();

  node.variables = {};
  await node.start();
  await until("the redirects end", async () => {
    const exports = await Promise.all(["old-ann", "old-dan", "bob"].map(async (user) => JSON.parse(await read(`/v1/users/${user}/export`))));
    return exports.every((user) => !user.merged_into && !user.merged_ids?.length);
  });
  await call("DELETE", "/v1/campaigns/nps/responses/old-ann");
  await call("DELETE", "/v1/campaigns/nps/responses/bob");
  assert.deepEqual(new Set((await read("/v1/outcomes")).match(/text of \w+/g)), new Set(["text of dan"]));
  assert.deepEqual([await remembered("ann"), await remembered("dan")], [{}, { nps: 2 }]);

  await call("PUT", "/v1/settings", { keep_responses: "95d" });
  await until("the last response expires", async () => (await read("/v1/campaigns/nps/responses")) === "");
  assert.deepEqual(await remembered("dan"), {});
});
