// The figures of the Results tab after edits and retention, and for variants, grids and splits by an answer.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { checkPage, expectText, field, link, openConsole, putCampaign, region } from "./lib/console.mjs";
import { People } from "./lib/console-people.mjs";
import { newNode, startNode } from "./lib/node.mjs";
import { clockAt } from "./lib/nps-quarter.mjs";
import { READ_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const DAY_MS = 86_400_000;
const NPS = { id: "nps", type: "rating", score: "nps", title: "Recommend?" };
const text = (id) => ({ id, type: "text", title: id, optional: true });
const rating = (title, fields) => ({ id: title.toLowerCase(), type: "rating", title, ...fields });
const survey = (...questions) => ({ kind: "survey", questions });

let browser;
let node;
let people;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  people = new People(node);
});
after(() => {
  people.close();
  return Promise.all([browser.close(), node.remove()]);
});

const open = (t, path) => openConsole(t, browser, node, { path: `/campaigns/${path}` });
const stat = (page, name) => page.getByRole("figure", { name, exact: true });

test("the rates agree with the number of responses, whichever is read first", async (t) => {
  const rename = (name) => putCampaign(node.api, "first", survey(NPS), { name });
  await rename("First");
  for (const user of ["ann", "bob"]) await people.answer(user, "first", 0);
  const page = await open(t, "first");
  const expectFigures = (pattern) => expectText(page.locator(".stats"), pattern);
  /** Delays the requests for `path` until the returned function is called. */
  async function hold(path) {
    let release;
    const released = new Promise((resolve) => {
      release = resolve;
    });
    await page.route(
      ({ pathname }) => pathname === `/v1/campaigns/${path}`,
      (route) => released.then(() => route.continue()),
    );
    return release;
  }
  await expectFigures(/Responses 0 .* Response rate 0% 0 of 2/);

  // The new name shows that the page has read the campaign after the answer.
  const releaseSummary = await hold("first/summary");
  await people.answer("ann", "first", 1, { nps: 9 });
  await rename("Second");
  await page.getByRole("heading", { name: "Second" }).waitFor();
  await expectFigures(/Responses 0 .* Response rate 0% 0 of 2 shown Completion rate 0%/);
  await expectText(region(page, "Funnel"), /0 stored responses.* Completed 0 /);

  const releaseCampaign = await hold("first");
  await people.answer("bob", "first", 1, { nps: 9 });
  releaseSummary();
  await expectFigures(/Responses 2 .* Response rate 100% 2 of 2/);
  releaseCampaign();
  await expectFigures(/Completion rate 100% 2 of 2/);
});

test("the funnel keeps a replaced question apart, and counts a rating without a step", async (t) => {
  await putCampaign(node.api, "replaced", survey(NPS, text("why")));
  await people.answer("ann", "replaced", 2, { nps: 9, why: "Fast" });
  await people.answer("bob", "replaced", 2, { nps: 9, why: null });
  await putCampaign(node.api, "replaced", survey(NPS, text("role")));
  await people.answer("cy", "replaced", 2, { nps: 9, role: "Analyst" });
  await people.answer("dee", "replaced", 0, { nps: 3 });
  await people.dismiss("dee", "replaced");
  await expectText(
    region(await open(t, "replaced"), "Funnel"),
    "4 stored responses. 1. Recommend? 4 100% 2. role 1 25% 2 asked · 1 left here why (removed) 2 50% 2 asked · 1 skipped Completed 3 75%",
  );
});

test("a variant's question with another scale has its own row and card", async (t) => {
  const payload = survey(rating("ease", { to: 10 }));
  await putCampaign(node.api, "scales", survey(rating("ease")), { variants: ["a", "b"].map((id) => ({ id, weight: 1, payload })) });
  await people.answer("ann", "scales", 1, { ease: 8 });
  const page = await open(t, "scales");
  await expectText(region(page, "Funnel"), "1. ease 0 0% ease (variant a, b) 1 100%");
  await expectText(region(page, "ease (variant a, b)"), "Average 8 · Out of 10");
});

test("a grid has one card, and the headline covers it or names its question", async (t) => {
  const heading = { id: "intro", type: "info", title: "Rate us" };
  const rows = ["Speed", "Design"].map((id) => rating(id, { same_page: true, optional: true }));
  const stars = rating("Support", { same_page: true, look: "stars" });
  await putCampaign(node.api, "grid", survey(heading, ...rows, stars));
  await people.answer("ann", "grid", 4, { intro: null, speed: 1, design: 5, support: 4 });
  await people.answer("bob", "grid", 4, { intro: null, speed: 2, design: null, support: 4 });
  const page = await open(t, "grid?split=answer.support");
  await expectText(stat(page, "Average"), "2.67 Rate us 3 ratings");
  await expectText(region(page, "Comparison"), "Average Speed Design Responses 4 2.67 1.5 5 2");
  await expectText(region(page, "2–3. Rate us"), /Speed Average 1.5 2 answers .* Design Average 5 1 answer · 1 skipped/);
  await expectText(page.getByRole("heading", { level: 2 }), "Comparison 2–3. Rate us 4. Support");
  await checkPage(page, "results-grid");
  await link(page, "Campaigns").click();
  const row = page.getByRole("row").filter({ has: link(page, "grid") });
  await expectText(row, "Average 2.67 Rate us");
  await checkPage(page, "campaigns-grid");
  await putCampaign(node.api, "grid", survey(heading, rating("Speed"), rating("Design"), stars));
  await page.reload();
  await expectText(row, "Average 1.5 Speed");
});

test("a CSAT grid pools its rows, and counts a user who left it once", async (t) => {
  const rows = ["Speed", "Design"].map((id) => rating(id, { same_page: true, score: "csat" }));
  await putCampaign(node.api, "csat", survey({ id: "intro", type: "info", title: "Rate us" }, ...rows));
  await people.answer("ann", "csat", 3, { intro: null, speed: 5, design: 1 });
  await people.answer("bob", "csat", 0, { design: 2 });
  await people.dismiss("bob", "csat");
  const page = await open(t, "csat");
  await expectText(stat(page, "CSAT"), "33.3% Rate us 3 ratings");
  await expectText(region(page, "Funnel"), "responses. 2. Speed 1 50% 3. Design 2 100% 1 left on this page Completed");
});

// The node scores single questions only, so the console repeats its formulas for grids.
for (const [label, score, ratings] of [
  // This NPS is -6.25, which JavaScript and Rust round differently.
  ["NPS", "nps", [0, 1, 2, 3, 4, 5, 6, 7, 8, 8, 9, 9, 9, 9, 10, 10]],
  ["CSAT", "csat", [1, 2, 3, 4, 4, 5, 5]],
  ["CES", "ces", [1, 4, 6]],
  ["Average", undefined, [1, 2, 5]],
]) {
  test(`the ${label} of a grid with equal rows is the node's score of one row`, async (t) => {
    const id = `equal-${label}`;
    await putCampaign(node.api, id, survey(rating("Speed", { score }), rating("Design", { score, same_page: true })));
    await Promise.all(ratings.map((value, index) => people.answer(`${id}-${index}`, id, 2, { speed: value, design: value })));
    const { body } = await node.api.call("GET", `/v1/campaigns/${id}/summary`);
    const expected = `${body.groups[0].questions.speed.score}`.replace("-", "−");
    await expectText(stat(await open(t, id), label), new RegExp(`^${label} ${expected}%? .* ${2 * ratings.length} ratings`));
  });
}

test("a split by an answer names its choices, and links to their responses", async (t) => {
  const choices = ["web", "app"].map((id) => ({ id, text: `In the ${id}` }));
  await putCampaign(node.api, "split", survey(NPS, { id: "via", type: "some", title: "Where?", choices, optional: true }));
  await people.answer("ann", "split", 2, { nps: 10, via: ["web", "app"] });
  await people.answer("bob", "split", 2, { nps: 0, via: ["web"] });
  await people.answer("cy", "split", 2, { nps: 0, via: null });
  const page = await open(t, "split");
  await field(page, "Split by").selectOption("Where?");
  await expectText(region(page, "Comparison"), /In the web 0 .* \(no answer\) −100 .* In the app \+100 /);
  await expectText(region(page, "Trend"), "In the app In the web (no answer)");
  await link(region(page, "Comparison"), "In the app").click();
  await expectText(region(page, "Responses"), /1–1 of 1.* ann /);
});

test("a period that retention has partly deleted is not compared", async (t) => {
  const aged = await newNode();
  t.after(() => aged.remove());
  for (const days of [50, 35, 10, 0]) {
    if (aged.isRunning) await aged.stop();
    aged.variables = clockAt(Date.now() - days * DAY_MS);
    await aged.start();
    if (days === 50) await putCampaign(aged.api, "nps", survey(NPS));
    const users = new People(aged);
    await users.answer(`user-${days}`, "nps", 1, { nps: 9 }).finally(() => users.close());
  }
  const keep = async (period) => assert.equal((await aged.api.call("PUT", "/v1/settings", { body: { keep_responses: period } })).status, 200);
  await keep("40d");
  await until("a response expires", async () => (await aged.api.call("GET", "/v1/campaigns/nps")).body.responses === 3, 120_000);
  async function check(key) {
    const page = await openConsole(t, browser, aged, { path: "/campaigns/nps?range=30d", key });
    for (const name of ["NPS", "Responses"]) await expectText(stat(page, name), "No comparison");
    await field(page, "Date range").selectOption("All time");
    await expectText(region(page, "Trend"), "may have been deleted");
    await link(page, "Compare the last 7 days").click();
    await expectText(stat(page, "Responses"), "Unchanged from 1");
  }
  await check();
  // This role cannot read the settings.
  await check(READ_KEY);
  await keep(null);
  await check();
});
