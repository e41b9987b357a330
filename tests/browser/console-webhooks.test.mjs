// Webhooks and named readers in the console, with a real node and a real receiver.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  expectText,
  field,
  link,
  MARKUP,
  openConsole,
  putCampaign,
  region,
} from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

let browser;
let node;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
});
after(() => Promise.all([browser.close(), node.remove()]));

const open = (t) => openConsole(t, browser, node, { path: "/webhooks", key: ADMIN_KEY });
const pathOf = (name) => `/v1/webhooks/${encodeURIComponent(name)}`;
const expectFocus = (locator) => locator.and(locator.page().locator(":focus")).waitFor();

/** Starts a receiver for the webhook `name`. Both are removed after the test. */
async function startReceiver(t, name) {
  const receiver = { status: 204, ids: [] };
  const server = createServer(async (request, response) => {
    const { type, data } = await json(request);
    if (type === "outcomes") receiver.ids.push(...data.map(({ id }) => id));
    response.writeHead((type === "test" && receiver.testStatus) || receiver.status).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(async () => {
    await node.api.call("DELETE", pathOf(name));
    server.close().closeAllConnections();
  });
  return Object.assign(receiver, { url: `http://127.0.0.1:${server.address().port}/hook` });
}

async function chooseAction(page, name) {
  await button(page, "More").click();
  await page.getByRole("menuitem", { name }).click();
}

async function readSecret(page) {
  const secret = await page
    .getByRole("dialog")
    .getByText(/^whsec_/)
    .innerText();
  await expectFocus(button(page, "Copy secret"));
  await button(page, "Close").click();
  assert.ok(!(await page.content()).includes(secret));
  return secret;
}

test("a webhook is created, rotated, replayed, edited and deleted", async (t) => {
  const name = `${MARKUP}%2F`;
  const receiver = await startReceiver(t, name);
  await node.api.publish("ann", { id: "earlier", payload: {} });
  const page = await open(t);
  const [dialog, card] = [page.getByRole("dialog"), region(page, name)];
  await button(page, "New webhook").click();
  await field(page, "Name").fill(name);
  await field(page, "URL").fill(receiver.url.replace("http", "ftp"));
  await button(page, "Create").click();
  await expectText(dialog.getByRole("alert"), /https/i);
  await field(page, "URL").fill(receiver.url);
  await field(page, "Published").check();
  await checkPage(page, "webhook-new");
  await button(page, "Create").click();
  const secret = await readSecret(page);
  await expectFocus(button(page, "New webhook"));
  await node.api.publish("ann", { id: "later", payload: {} });
  await until("the new outcome arrives", () => receiver.ids.includes("later"));

  await chooseAction(page, "Rotate secret");
  await button(dialog, "Rotate secret").click();
  assert.notEqual(await readSecret(page), secret);
  await expectFocus(button(card, "More"));

  assert.ok(!receiver.ids.includes("earlier"));
  await chooseAction(page, "Replay");
  await button(page, "Start replay").click();
  await button(page, "Close").click();
  await until("the earlier outcome arrives", () => receiver.ids.includes("earlier"));

  await button(card, "Edit").click();
  await expectText(dialog, "The saved URL is hidden");
  await field(page, "Campaign or message IDs").fill("nps\n tour \n\nnps");
  await button(page, "Save").click();
  await expectText(card, "Outcomes Published Only for nps and tour");

  await chooseAction(page, "Delete");
  await button(page, "Delete webhook").click();
  await page.getByText("No webhooks yet.").waitFor();
  await expectFocus(button(page, "New webhook"));
});

test("a failing receiver shows in tests, in the list and in the overview", async (t) => {
  const receiver = await startReceiver(t, "warehouse");
  await node.api.call("PUT", pathOf("warehouse"), { body: { url: receiver.url } });
  const page = await open(t);
  const card = region(page, "warehouse");
  await button(card, "Send test").click();
  await expectText(card, "The test succeeded: the receiver returned 204");
  receiver.status = 503;
  await node.api.publish("ann", { id: "rejected", payload: {} });
  await button(card, "Send test").click();
  await expectText(card, /Last error .*503.* Failing since .* Next retry .* The test failed: .*503/);
  await checkPage(page, "webhooks");
  await link(page, "Operations").click();
  await expectText(region(page, "Further warnings"), /Only one node stores data.*Webhook warehouse is failing/);
  await expectText(region(page, "Cluster health"), "Healthy");
});

test("a failing webhook counts only its own backlog, and the results of its campaigns warn", async (t) => {
  const receiver = await startReceiver(t, "sales");
  receiver.status = 503;
  for (const id of ["covered", "other"]) await putCampaign(node.api, id, { kind: "banner", title: id }, { audience: "listed" });
  await node.api.call("PUT", pathOf("sales"), { body: { url: receiver.url, campaigns: ["covered", "tip"] } });
  for (let index = 0; index < 20; index += 1) await node.api.publish(`user-${index}`, { id: index < 8 ? "tip" : "noise", payload: {} });
  const page = await open(t);
  const card = region(page, "sales");
  await expectText(card, /Status Failing .* Backlog 8 outcomes/);
  receiver.testStatus = 204;
  await button(card, "Send test").click();
  await expectText(card, /The test succeeded.* A test does not send the backlog, so the status stays “Failing”/);

  await page.goto(`${node.url}/console#/campaigns/covered`);
  await expectText(page.getByRole("status"), /The webhook sales is failing.* Backlog: 8 outcomes/);
  await checkPage(page, "results-failing-webhook");
  await page.goto(`${node.url}/console#/campaigns/other`);
  await expectText(page.getByRole("heading", { level: 1 }), "other");
  assert.equal(await link(page, "sales").count(), 0);
});

test("an editor adds and tests a Slack notification, and edits keep its URL and condition", async (t) => {
  const { url } = await startReceiver(t, "Detractors");
  const questions = [{ id: "score", type: "rating", score: "nps", title: "Would you recommend us?" }];
  await putCampaign(node.api, "nps", { kind: "survey", questions });
  const page = await openConsole(t, browser, node, { path: "/campaigns/nps" });
  await link(page, "Notifications").click();
  await button(page, "Add notification").click();
  await field(page, "Name").fill("Detractors");
  await field(page, "Webhook URL").fill(`${url}/credential`);
  await field(page, "Send").selectOption({ label: await page.getByRole("option", { name: /Detractors/ }).innerText() });
  await checkPage(page, "notification-new");
  await button(page, "Save").click();
  const card = region(page, "Detractors");
  await expectText(card, /Service Slack .* Answers Detractors/);
  const { body: saved } = await node.api.call("GET", pathOf("Detractors"));
  assert.deepEqual([saved.campaigns, saved.match], [["nps"], { $and: [{ "answer.score": { $gte: 0, $lte: 6 } }] }]);

  for (const editing of [page, await open(t)]) {
    await button(region(editing, "Detractors"), "Edit").click();
    await button(editing, "Save").click();
    await editing.getByRole("dialog").waitFor({ state: "detached" });
  }
  assert.deepEqual((await node.api.call("GET", pathOf("Detractors"))).body, saved);
  await button(card, "Send test").click();
  await expectText(card, "The test succeeded");
  assert.ok(!(await page.content()).includes("credential"));
  await checkPage(page, "notifications");
});

test("a new webhook does not overwrite one that a colleague just created", async (t) => {
  const { url } = await startReceiver(t, "crm");
  const page = await open(t);
  await button(page, "New webhook").click();
  await field(page, "Name").fill("crm");
  await field(page, "URL").fill(`${url}/mine`);
  await node.api.call("PUT", pathOf("crm"), { body: { url, batch: 7 } });
  await button(page, "Create").click();
  await expectText(page.getByRole("alert"), "already exists");
  assert.equal((await node.api.call("GET", pathOf("crm"))).body.batch, 7);
});

test("an edit keeps unknown outcome types, and a replay handles expired outcomes", async (t) => {
  const { url } = await startReceiver(t, "lake");
  const { body: stored } = await node.api.call("PUT", pathOf("lake"), { body: { url } });
  const settings = { url, outcomes: ["shown", "future_type"], campaigns: [" padded "], batch: 7 };
  const webhook = { ...stored, ...settings, secret: null };
  const page = await open(t);
  const requests = [];
  await page.route("**/v1/webhooks", (route) => route.fulfill({ json: { webhooks: [webhook] } }));
  await page.route("**/v1/webhooks/**", (route) => {
    const body = route.request().postDataJSON();
    requests.push(body);
    const isExpired = body.after && body.after !== "retained";
    return route.fulfill(isExpired ? { status: 410, json: { oldest: "retained" } } : { json: webhook });
  });
  await expectText(region(page, "lake"), "Future type");
  await button(page, "Edit").click();
  await button(page, "Save").click();
  await chooseAction(page, "Replay");
  assert.deepEqual(requests, [settings]);

  await field(page, "Start from").selectOption("cursor");
  await field(page, "Cursor").fill(stored.cursor);
  await button(page, "Start replay").click();
  await expectText(page.getByRole("alert"), "no longer retained");
  await field(page, "Start from").selectOption("oldest");
  await button(page, "Start replay").click();
  await expectText(page.getByRole("dialog"), "The replay has started");
});

test("a reader can be deleted, and one at risk raises an alert", async (t) => {
  const { body: feed } = await node.api.call("GET", "/v1/outcomes?limit=1", {
    headers: { accept: "application/json" },
  });
  const { body: reader } = await node.api.call("POST", "/v1/outcomes/readers/report", {
    body: { cursor: feed.cursor },
  });
  const page = await open(t);
  await button(page, "Delete report").click();
  await button(page, "Delete reader").click();
  await page.getByText("No readers yet.").waitFor();
  const readers = [{ ...reader, behind: 812_345, held_percent: 87, at_risk: true }];
  await page.route("**/v1/outcomes/readers", (route) => route.fulfill({ json: { readers } }));
  await expectText(region(page, "Named readers"), "812,345 At risk 87%");
  await link(page, "View cluster health").click();
  await expectText(region(page, "Further warnings"), "Urgent Reader report is about to lose outcomes");
});
