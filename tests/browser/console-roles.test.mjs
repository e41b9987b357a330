// The console as a product team uses it: what each role sees, launching a draft, scores, the user page and the audit log.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { scriptTag } from "../../web/console/campaign-install.js";
import { complaints, openBrowser, shot } from "./lib/browser.mjs";
import { People } from "./lib/console-people.mjs";
import { Member } from "./lib/crowd.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY, PUBLISH_KEY, READ_KEY } from "./lib/tokens.mjs";
import { barriers } from "./lib/ui-axe.mjs";
import { until } from "./lib/wait.mjs";

const EDITOR_KEY = "key-of-the-editor-0123456789abcdef012";
const KEYS = `shop:${PUBLISH_KEY}:publish,support:${READ_KEY}:read,maria:${EDITOR_KEY}:editor,ops:${ADMIN_KEY}:admin`;
const MARKUP = '<img src=x onerror="alert(1)">';
const ADMIN_ROUTES = /^\/v1\/(cluster|webhooks|audit)|\/export$/;

const survey = (rating) => ({
  payload: { kind: "survey", questions: [{ id: "score", type: "rating", title: "How was it?", ...rating }] },
});
const DRAFT = {
  name: "Checkout CSAT",
  draft: true,
  engagement: { ...survey({ score: "csat" }), window: "90d", priority: 3 },
  audience: { match: { plan: "pro", seats: { $gt: 5 }, signed_up: { $olderThan: "30d" } } },
  percent: 10,
  trigger: { event: "checkout", match: { total: { $gt: 50 } }, count: 3, delay: "10s" },
  record: ["plan"],
  stop_after: { completed: 500 },
};

let browser, node, people, context, page, errors, requests;

before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode({ settings: { "auth.api_keys": KEYS } })]);
  people = new People(node);
  await putCampaign("nps", { name: "Quarterly NPS", engagement: survey({ score: "nps" }), audience: "everyone" });
  await putCampaign("stars", { engagement: survey({ from: 1, to: 5 }), audience: "everyone" });
  await putCampaign("large", {
    name: MARKUP,
    engagement: { payload: { kind: "banner", title: "News" } },
    audience: { match: { seats: { $gt: 5 } } },
  });
  await putCampaign("csat", DRAFT);
  await people.answer("ann", "nps", 1, { score: 10 });
  await people.answer("ann", "stars", 1, { score: 4 });
});

after(async () => {
  people?.close();
  await Promise.all([browser?.close(), node?.remove()]);
});

afterEach(async () => {
  await context?.close();
  context = null;
  assert.deepEqual(
    errors.filter((text) => !/status of (400|404|410|503)/.test(text)),
    [],
  );
});

async function call(method, path, body) {
  const response = await node.api.call(method, path, { body });
  assert.ok(response.status < 300, JSON.stringify(response.body));
  return response.body;
}

const putCampaign = (id, body) => call("PUT", `/v1/campaigns/${id}`, body);
const getCampaign = (id) => call("GET", `/v1/campaigns/${id}`);

/** Logs in with a new browser context. `prepare` may install routes before the first request. */
async function logIn(key, hash = "", prepare = () => {}) {
  context = await browser.newContext({
    viewport: { width: 1280, height: 800 },
    permissions: ["clipboard-read", "clipboard-write"],
  });
  page = await context.newPage();
  errors = complaints(page);
  requests = [];
  page.on("request", (request) => requests.push(new URL(request.url()).pathname));
  await prepare();
  await page.goto(`${node.url}/console${hash}`);
  await page.getByLabel(/API key/).fill(key);
  await page.keyboard.press("Enter");
}

/** Takes screenshots, and checks the page's width and accessibility. */
async function checkLayout(name) {
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    await shot(page, `console-roles-${name}-${width}`, { fullPage: true });
    const overflow = await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
    assert.equal(overflow, 0, `${name} is wider than ${width} px`);
  }
  const found = await barriers(page, ["wcag2a", "wcag2aa"]);
  assert.deepEqual(found, []);
}

const open = (hash) => page.goto(`${node.url}/console${hash}`);
const button = (name) => page.getByRole("button", { name, exact: true });
const heading = (name) => page.getByRole("heading", { name, exact: true });
const tabs = () => page.getByRole("navigation", { name: "Views" }).getByRole("link");
const item = (name) => page.getByRole("listitem").filter({ has: heading(name) });
const dialog = () => page.getByRole("dialog");
const rows = (name) => page.getByRole("table", { name }).locator("tbody tr");
const cells = (row) => row.locator("th, td").allTextContents();
const fact = (label) => page.locator(".fact").filter({ has: page.getByText(label, { exact: true }) }).locator("dd");
const countOf = (path) => requests.filter((one) => one === path).length;
const adminRequests = () => requests.filter((path) => ADMIN_ROUTES.test(path));

test("a publish key is rejected with the roles that work", async () => {
  await logIn(PUBLISH_KEY);
  await page.getByText("has the role publish, which can't use the console. Log in with a read, editor or").waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
});

test("the console opens on campaigns with names, types, states and scores", async () => {
  await logIn(EDITOR_KEY);
  await item("Quarterly NPS").getByText("NPS 100").waitFor();
  await item("stars").getByText("Mean 4").waitFor();
  assert.deepEqual(await page.locator("main h3").allTextContents(), ["Checkout CSAT", MARKUP, "stars", "Quarterly NPS"]);
  assert.deepEqual(await item("Checkout CSAT").locator(".chip, .badge").allTextContents(), ["survey", "draft"]);
  assert.deepEqual(await item(MARKUP).locator(".chip, .badge").allTextContents(), ["banner", "running"]);
  assert.equal(await page.locator("main img").count(), 0);
  await checkLayout("campaigns");

  await people.answer("bob", "nps", 1, { score: 7 });
  await item("Quarterly NPS").getByText("NPS 50").waitFor();
  const summaries = ["nps", "stars", "csat", "large"].map((id) => countOf(`/v1/campaigns/${id}/summary`));
  assert.deepEqual(summaries, [2, 1, 0, 0], "only a new response reloads a score");
  await page.getByLabel("Filter campaigns").fill("quarterly");
  await item("stars").waitFor({ state: "detached" });
  await item("Quarterly NPS").waitFor();
});

test("scores load only for campaigns on screen, three at a time", async () => {
  const nps = await getCampaign("nps");
  const summary = await call("GET", "/v1/campaigns/nps/summary");
  const campaigns = Array.from({ length: 60 }, (_, index) => ({ ...nps, id: `s${index}`, name: null }));
  const held = [];
  let isHolding = true;
  await logIn(READ_KEY, "", async () => {
    await page.route("**/v1/campaigns", (route) => route.fulfill({ json: { campaigns } }));
    await page.route("**/v1/campaigns/s*", (route) => route.fulfill({ json: nps }));
    await page.route("**/v1/campaigns/s*/summary", (route) => (isHolding ? held.push(route) : route.fulfill({ json: summary })));
  });
  await until("three summaries are in flight", () => held.length >= 3);
  const polls = countOf("/v1/campaigns");
  await until("the list is polled again", () => countOf("/v1/campaigns") > polls);
  assert.equal(held.length, 3);
  isHolding = false;
  await held[0].fulfill({ status: 503, json: { code: "unavailable", detail: "shard 1 has no leader" } });
  await Promise.all(held.slice(1).map((route) => route.fulfill({ json: summary })));
  await page.getByText("Could not load the score: shard 1 has no leader.").waitFor();
  await item("s4").getByText("NPS 50").waitFor();
  await item("s59").scrollIntoViewIfNeeded();
  await item("s59").getByText("NPS 50").waitFor();
  assert.equal(countOf("/v1/campaigns/s30/summary"), 0);
});

test("a read key sees results, users and outcomes, and can change nothing", async () => {
  await logIn(READ_KEY);
  await item("Quarterly NPS").waitFor();
  assert.deepEqual(await tabs().allTextContents(), ["Campaigns", "Users", "Outcomes"]);
  assert.equal(await page.locator(".caller").textContent(), "Logged in as support read");
  assert.equal(await button("New campaign…").count(), 0);

  await open("#campaigns/csat");
  await heading("Checkout CSAT").waitFor();
  assert.deepEqual(await page.getByRole("main").getByRole("button").allTextContents(), ["Copy script tag"]);
  await open("#campaigns/nps");
  await page.getByText("2 responses", { exact: true }).waitFor();

  await open("#users/bob");
  await button("Timeline of stars").waitFor();
  assert.equal(await page.getByRole("button", { name: /Withdraw|Export|Erase/ }).count(), 0);

  const streaming = page.waitForResponse((response) => response.headers()["content-type"] === "text/event-stream");
  await open("#outcomes");
  await streaming;
  await node.api.publish("dora", { id: "live", payload: {} });
  await rows("Outcomes, newest first").filter({ hasText: "dora" }).waitFor();
  assert.equal(await rows("Outcomes, newest first").count(), 1, "the live feed starts at the newest outcome");
  await page.getByRole("link", { name: "Past", exact: true }).click();
  await rows("Past outcomes, newest first").filter({ hasText: "ann" }).first().waitFor();

  for (const view of ["overview", "nodes", "shards", "webhooks", "audit"]) {
    await open(`#${view}`);
    await page.reload();
    await page.getByText("This page requires an admin key. Your key has the role read.").waitFor();
  }
  assert.deepEqual(adminRequests(), []);
});

test("a campaign's page describes its targeting and has the script tag", async () => {
  await logIn(EDITOR_KEY, "#campaigns/csat");
  assert.match(await fact("Audience").textContent(), /^users where plan .*pro.* seats .*5.* signed_up .*30/);
  assert.equal(await fact("Rollout").textContent(), "10 % of the audience");
  assert.match(await fact("Trigger").textContent(), /checkout.*total.*50/);
  await button("Copy script tag").click();
  await page.getByText("Copied.").waitFor();
  const tag = `<script type="module" src="${node.url}/engage-ui.js" data-token-url="/engage-token"></script>`;
  assert.equal(await page.evaluate(() => navigator.clipboard.readText()), tag);
  assert.match(scriptTag(new URL("https://app.example/engage/")), / data-url="https:\/\/app.example\/engage" /);
  await checkLayout("draft");
});

test("an editor sends a test of a draft", async (t) => {
  const tester = await Member.join(node, "maria", { acks: false });
  t.after(() => tester.close());
  await until("the tester is connected", () => tester.offered.includes("nps"));
  await logIn(EDITOR_KEY, "#campaigns/csat");
  await button("Send a test…").click();
  await dialog().getByLabel("User ID").fill("x".repeat(129));
  await button("Send test").click();
  await dialog().getByText("The test failed:").waitFor();
  await button("Cancel").click();
  for (const [user, result] of [
    ["maria", "Test sent to maria."],
    ["away", "Test queued: away"],
  ]) {
    await button("Send a test…").click();
    await dialog().getByLabel("User ID").fill(user);
    await button("Send test").click();
    await dialog().getByText(result).waitFor();
    await button("Close").click();
  }
  await until("the test is offered", () => tester.offered.includes("csat"));
  assert.equal((await getCampaign("csat")).state, "draft");
});

test("an editor launches a draft unchanged, unless it was edited during the confirmation", async () => {
  await logIn(EDITOR_KEY, "#campaigns/csat");
  await button("Launch…").click();
  await dialog().getByText("Rollout: 10 % of the audience.").waitFor();
  await checkLayout("launch");
  const draft = await putCampaign("csat", { ...DRAFT, percent: 12.5 });
  await button("Launch campaign").click();
  await dialog().getByText("someone else changed this campaign").waitFor();
  assert.equal((await getCampaign("csat")).state, "draft");
  await button("Cancel").click();

  await page.getByText("12.5 % of the audience").waitFor();
  await button("Launch…").click();
  await button("Launch campaign").click();
  await button("Pause").waitFor();
  assert.deepEqual(await getCampaign("csat"), { ...draft, draft: false, state: "running", revision: draft.revision + 1 });
  assert.deepEqual(await tabs().allTextContents(), ["Campaigns", "Users", "Outcomes"]);
  assert.deepEqual(adminRequests(), []);
});

test("a launch keeps the digits of large numbers in a payload", async () => {
  await putCampaign("order", '{"draft":true,"audience":"listed","engagement":{"payload":{"n":12345678901234567891}}}');
  await logIn(EDITOR_KEY, "#campaigns/order");
  await page.getByText("has a custom payload").waitFor();
  await button("Launch…").click();
  const sent = page.waitForRequest((request) => request.method() === "PUT");
  await button("Launch campaign").click();
  assert.match((await sent).postData(), /"n":12345678901234567891}/);
  await button("Pause").waitFor();
});

test("a user's page shows attributes and the reason for each campaign", async () => {
  await call("PATCH", "/v1/users/ann/attributes", { seats: 3, company: MARKUP, roles: ["owner", "billing"] });
  await logIn(READ_KEY, "#users/ann");
  const campaign = (name) => rows("Campaigns for this user").filter({ has: page.getByRole("link", { name }) });
  await campaign(MARKUP).getByText("not in audience").waitFor();
  assert.match((await cells(campaign(MARKUP)))[2], /seats is 3/);
  await campaign("Quarterly NPS").getByText("settled", { exact: true }).waitFor();
  assert.deepEqual(await cells(rows("Stored attributes")), [
    ...["company", MARKUP, "string"],
    ...["roles", '["owner","billing"]', "list"],
    ...["seats", "3", "number"],
  ]);
  assert.equal(await page.locator("main img").count(), 0);
  await checkLayout("user");

  await open("#users/stranger");
  await page.getByText("User stranger was not found.").waitFor();
  await campaign("Quarterly NPS").getByText("user offline").waitFor();
  await page.getByText("No attributes are stored.").waitFor();
  await call("PATCH", "/v1/users/stranger/attributes", { seats: 9 });
  await campaign(MARKUP).getByText("user offline").waitFor();
  await page.getByText("was not found").waitFor({ state: "detached" });
});

test("an admin has the operations section, and old links open it", async () => {
  await logIn(ADMIN_KEY, "#shards");
  await heading("Replica placement").waitFor();
  const names = (await tabs().allTextContents()).map((name) => name.replace(/\d+$/, ""));
  assert.deepEqual(names, ["Campaigns", "Users", "Outcomes", "Operations", "Webhooks", "Audit log"]);
  assert.equal(await tabs().filter({ hasText: "Operations" }).getAttribute("aria-current"), "page");
  await page.getByRole("navigation", { name: "Operations" }).getByRole("link", { name: "Nodes" }).click();
  await rows("Cluster nodes").first().waitFor();
  await checkLayout("operations");
});

test("the audit log is filtered and paged", async () => {
  for (let index = 0; index < 52; index += 1) await call("PATCH", "/v1/campaigns/stars", { paused: index % 2 === 0 });
  const { entries } = await call("GET", "/v1/audit");
  await logIn(ADMIN_KEY);
  await tabs().filter({ hasText: "Audit log" }).click();
  const log = rows("Audit log entries");
  await page.getByText(`Entries 1 to 50 of ${entries.length}`).waitFor();
  assert.deepEqual((await cells(log.first())).slice(1), ["ops", "campaign.resume", "stars", entries[0].request_id]);
  await button("Older").click();
  await page.getByText(`Entries 51 to ${entries.length} of`).waitFor();
  await checkLayout("audit");

  await page.getByLabel("Action").selectOption("campaign.launch");
  await page.getByLabel("Filter").fill("CSAT");
  await page.getByText("Entries 1 to 1 of 1").waitFor();
  assert.deepEqual((await cells(log)).slice(1, 4), ["maria", "campaign.launch", "csat"]);
  await page.getByLabel("Action").selectOption("");
  await page.getByLabel("Filter").fill("campaign.end");
  await page.getByText("No entries match the filter.").waitFor();
  await call("PATCH", "/v1/campaigns/stars", { ended: true });
  await button("Refresh").click();
  await log.getByRole("link", { name: "stars" }).waitFor();
});

test("an admin can log in to a node that has no /v1/key", async () => {
  await logIn(ADMIN_KEY, "", () => page.route("**/v1/key", (route) => route.fulfill({ status: 404, json: {} })));
  await button("New campaign…").waitFor();
  await tabs().filter({ hasText: "Operations" }).waitFor();
});
