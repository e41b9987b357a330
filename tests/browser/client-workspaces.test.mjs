// A user who switches between workspaces, whose tokens have different tags: in one page, and across tabs.

import assert from "node:assert/strict";
import { after, afterEach, before, beforeEach, test } from "node:test";
import { complaints, openBrowser } from "./lib/browser.mjs";
import { putCampaign } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { signed } from "./lib/tokens.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const APP = 'addEventListener("engage", ({ detail }) => { window.engage = detail; });';

let browser, site, node, app, context, faults, sent, user;
let testCount = 0;
let tokenCount = 0;

before(async () => {
  const nodes = [];
  [browser, site] = await Promise.all([openBrowser(), startPages({ nodes })]);
  node = await startNode({ origins: [site.origin] });
  nodes.push(node.url, node.url.replace("http", "ws"));
  const tag = `<script type="module" src="/engage-ui.js" data-url="${node.url}" data-token-url="/token"></script>`;
  app = site.add({ html: "<h1>Acme</h1>", script: APP, tag });
  for (const workspace of ["acme", "bigco"]) {
    const survey = { kind: "survey", questions: [{ id: "text", type: "text", title: `How is ${workspace}?` }] };
    await putCampaign(node.api, workspace, survey, { audience: { match: { workspace } } });
  }
});

beforeEach(async () => {
  user = `ann-${++testCount}`;
  faults = [];
  sent = [];
  context = await browser.newContext({ reducedMotion: "reduce" });
});

afterEach(async () => {
  await context.close();
  assert.deepEqual(faults.flat(), []);
});

after(() => Promise.all([browser?.close(), node?.remove(), site?.close()]));

test("a switch without a page load sends the token before the next event, on the same connection", async () => {
  const tab = await open("other");
  tab.workspace = "bigco";
  await navigateAndTrack(tab, "switched");
  await surveyOf(tab, "bigco").waitFor();
  assert.deepEqual(sent, ["hello other", "token bigco", "track"]);
});

test("navigations within a workspace send no token", async () => {
  const tab = await open("other");
  for (const event of ["one", "two"]) await navigateAndTrack(tab, event);
  assert.deepEqual(sent, ["hello other", "track", "track"]);
});

test("the tab in use decides, although another tab has the connection", async () => {
  const leader = await open("other");
  const follower = await open("bigco");
  await surveyOf(follower, "bigco").waitFor();
  assert.deepEqual(sent, ["hello other", "token bigco"]);
  await leader.page.getByRole("heading").click();
  await until("the leader's token is sent", () => sent.includes("token other"));
  assert.equal(await surveyOf(leader, "bigco").count(), 0);
});

test("a view that is not begun leaves with its workspace, and appears in no other workspace's tab", async () => {
  const acme = await open("acme");
  await surveyOf(acme, "acme").waitFor();
  const bigco = await open("bigco");
  await surveyOf(bigco, "bigco").waitFor();
  await surveyOf(acme, "acme").waitFor({ state: "detached" });
  assert.equal(await surveyOf(bigco, "acme").count(), 0);
  bigco.workspace = "acme";
  await bigco.page.evaluate(() => dispatchEvent(new Event("engage-user-change")));
  await surveyOf(bigco, "acme").waitFor();
  await surveyOf(bigco, "bigco").waitFor({ state: "detached" });
});

test("a switch removes a settled banner only if it depends on the tags", async () => {
  const banner = { kind: "banner", title: "You are on the free plan" };
  await putCampaign(node.api, "upgrade", banner, { audience: { match: { workspace: "free" } } });
  await node.api.publish(user, { id: "paid", payload: { kind: "toast", title: "Payment received" } });
  const tab = await open("free");
  for (const id of ["upgrade", "paid"]) {
    await until(`${id} is settled`, () => tab.page.evaluate((id) => engage.deliveries.some((one) => one.id === id && one.state === "completed"), id));
  }
  tab.workspace = "other";
  await navigateAndTrack(tab, "upgraded");
  await tab.page.getByRole("heading", { name: banner.title }).waitFor({ state: "detached" });
  assert.deepEqual(await tab.page.evaluate(() => engage.deliveries.map(({ id }) => id)), ["paid"]);
});

test("a view that waits for its page gets the values of the new workspace", async () => {
  const modal = { kind: "modal", where: "/billing", title: "The trial of {{workspace}} ends" };
  await putCampaign(node.api, "trial", modal, { audience: { match: { workspace: { $in: ["one", "two"] } } }, personalize: ["workspace"] });
  const tab = await open("one");
  await until("the view waits", () => tab.page.evaluate(() => engage.deliveries.length === 1));
  tab.workspace = "two";
  await navigateAndTrack(tab, "settings");
  await navigateAndTrack(tab, "billing");
  assert.equal(await tab.page.getByRole("heading", { name: "The trial of" }).innerText(), "The trial of two ends");
});

const surveyOf = ({ page }, workspace) => page.getByRole("textbox", { name: `How is ${workspace}?` });

function navigateAndTrack({ page }, event) {
  return page.evaluate((name) => {
    history.pushState(null, "", `/${name}`);
    return engage.track(name);
  }, event);
}

/** Each token has its own `jti`. */
function tokenFor(workspace) {
  return signed({ sub: user, exp: Math.floor(Date.now() / 1000) + 3600, jti: `${++tokenCount}`, tags: { workspace } });
}

/** Adds a frame's events and tokens to `sent`. */
function record({ payload }) {
  for (const { type, token } of [JSON.parse(payload)].flat()) {
    if (token) sent.push(`${type} ${JSON.parse(Buffer.from(token.split(".")[1], "base64url")).tags.workspace}`);
    else if (type === "track") sent.push(type);
  }
}

/** Opens a tab whose token route follows the result's `workspace`. */
async function open(workspace) {
  const page = await context.newPage();
  const tab = { page, workspace };
  faults.push(complaints(page));
  page.on("websocket", (socket) => socket.on("framesent", record));
  await page.route("**/token", (route) => route.fulfill({ body: tokenFor(tab.workspace) }));
  await page.goto(app);
  await until("the client is open", () => page.evaluate(() => window.engage?.state.name === "open"));
  return tab;
}
