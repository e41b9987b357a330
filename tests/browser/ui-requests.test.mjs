// The script tag with a real node: elements and buttons that open a campaign, and visitors.

import assert from "node:assert/strict";
import { after, afterEach, before, beforeEach, test } from "node:test";
import { complaints, openBrowser, shot } from "./lib/browser.mjs";
import { startNode } from "./lib/node.mjs";
import { token } from "./lib/tokens.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const SURVEY = { kind: "survey", where: "/elsewhere", thanks: "Thank you!", questions: [{ id: "text", type: "text", title: "Any feedback?" }] };
const BUTTON = '<a href="/away" data-engage-request="feedback"><b>Feedback</b></a>';
const RECORDER = `window.results = [];
  addEventListener("engage", ({ detail }) => { window.engage = detail; });
  addEventListener("engage-request", ({ detail }) => results.push(detail.result));`;

let browser, site, node, context, user, faults, sent;
let userCount = 0;
const campaigns = new Set();

before(async () => {
  const nodes = [];
  [browser, site] = await Promise.all([openBrowser(), startPages({ nodes })]);
  node = await startNode({ origins: [site.origin], settings: { "visitors.enabled": "true" } });
  nodes.push(node.url, node.url.replace("http", "ws"));
});

beforeEach(async () => {
  context = await browser.newContext({ reducedMotion: "reduce" });
  user = `user-${++userCount}`;
  faults = [];
  sent = [];
});

afterEach(async () => {
  await context.close();
  for (const id of campaigns) await node.api.call("DELETE", `/v1/campaigns/${id}`);
  campaigns.clear();
  assert.deepEqual(faults.flat(), []);
});

after(() => Promise.all([browser?.close(), node?.remove(), site?.close()]));

/**
 * @param {string} id
 * @param {object} payload
 * @param {object} [fields]
 */
async function putCampaign(id, payload, fields = { on_request: "repeat", automatic: false }) {
  const response = await node.api.call("PUT", `/v1/campaigns/${id}`, { body: { engagement: { payload }, audience: "everyone", ...fields } });
  assert.ok(response.status < 300, JSON.stringify(response.body));
  campaigns.add(id);
}

/**
 * Opens a tab. Its sockets and their messages are added to `sent`.
 * @param {{ html?: string, lang?: string, attributes?: string }} options
 */
async function open({ html = BUTTON, lang, attributes = `data-token-url="/engage-token?user=${user}"` } = {}) {
  const page = await context.newPage();
  faults.push(complaints(page));
  page.on("websocket", (socket) => {
    sent.push({ type: "socket" });
    socket.on("framesent", ({ payload }) => sent.push(...[JSON.parse(payload)].flat()));
  });
  const tag = `<script type="module" src="/engage-ui.js" data-url="${node.url}" ${attributes}></script>`;
  await page.goto(site.add({ html, lang, tag, script: RECORDER }));
  return page;
}

/** @param {string} type */
const countSent = (type) => sent.filter((message) => message.type === type).length;

/** @param {import("playwright-core").Page} page */
const feedbackField = (page) => page.getByRole("textbox", { name: "Any feedback?" });

/**
 * @param {import("playwright-core").Page} page
 * @param {string} text
 */
async function answer(page, text) {
  assert.equal(await feedbackField(page).inputValue(), "");
  await feedbackField(page).fill(text);
  await page.getByRole("button", { name: "Send" }).click();
  await page.getByRole("heading", { name: "Thank you!" }).waitFor();
}

/** @param {string} id */
async function responsesOf(id) {
  const { body } = await node.api.call("GET", `/v1/campaigns/${id}/responses`);
  return body.split("\n").filter(Boolean).map((line) => JSON.parse(line));
}

test("a double click before the connection requests once, and the next request starts empty", async () => {
  await putCampaign("feedback", SURVEY);
  const tokenRequest = new Promise((resolve) => context.route("**/engage-token*", resolve, { times: 1 }));
  const page = await open();
  await page.getByText("Feedback", { exact: true }).dblclick();
  await (await tokenRequest).continue();
  await page.locator("h2:focus").waitFor();
  await answer(page, "first");
  await page.getByRole("link", { name: "Feedback" }).click();
  await answer(page, "second");
  await until("both responses", async () => (await responsesOf("feedback")).filter(({ state }) => state === "completed").length === 2);
  assert.deepEqual([countSent("request"), await page.evaluate(() => results)], [2, ["offered", "offered"]]);
});

test("a new element in a shadow root of a modal dialog works, and a failure shows a toast", async () => {
  await putCampaign("feedback", SURVEY, { on_request: "once", automatic: false });
  const page = await open({ html: "<dialog></dialog>", lang: "en" });
  await page.evaluate(() => {
    const root = document.querySelector("dialog").appendChild(document.createElement("div")).attachShadow({ mode: "open" });
    for (const id of ["feedback", "unknown"]) {
      const button = root.appendChild(document.createElement("button"));
      button.textContent = button.dataset.engageRequest = id;
      button.onclick = (event) => event.stopPropagation();
    }
    document.querySelector("dialog").showModal();
  });
  await page.getByRole("button", { name: "feedback" }).click();
  await answer(page, "once");
  await page.getByRole("button", { name: "feedback" }).click();
  await page.getByRole("status").getByText("You have already completed this.").waitFor({ state: "attached" });
  await shot(page, "ui-request-completed");
  await page.evaluate(() => document.documentElement.setAttribute("lang", "de"));
  await page.getByRole("button", { name: "unknown" }).click();
  await page.getByRole("region", { name: "Das ist gerade nicht verfügbar." }).waitFor();
  assert.deepEqual(await page.evaluate(() => results), ["offered", "completed", "unavailable"]);
});

test("a button's request only hides the view in its slot, and is sent before its link is followed", async () => {
  await putCampaign("feedback", SURVEY);
  await node.api.publish(user, { id: "other", settle_on: "completed", payload: { kind: "survey", questions: [{ id: "why", type: "text", title: "Why?" }] } });
  await node.api.publish(user, { id: "ask", payload: { kind: "banner", title: "Got a minute?", buttons: [{ text: "Yes", request: "feedback", href: "#next" }] } });
  const page = await open();
  await page.getByRole("textbox", { name: "Why?" }).fill("typed");
  await page.getByRole("link", { name: "Yes" }).click();
  await feedbackField(page).waitFor();
  await page.waitForURL(/#next$/);
  assert.equal(await page.getByRole("textbox", { name: "Why?" }).count(), 0);
  await page.getByRole("button", { name: "Close" }).click();
  assert.equal(await page.getByRole("textbox", { name: "Why?" }).inputValue(), "typed");
});

test("a requested tour opens the page of its target", async () => {
  const tag = `<script type="module" src="/engage-ui.js" data-url="${node.url}" data-token="${token(user)}"></script>`;
  const { pathname } = new URL(site.add({ html: '<button id="export">Export</button>', tag }));
  await putCampaign("feedback", { kind: "tour", where: pathname, stops: [{ target: "#export", title: "Export here" }] });
  const page = await open();
  await page.getByRole("link", { name: "Feedback" }).click();
  await page.getByRole("heading", { name: "Export here" }).waitFor();
});

test("the requesting tab takes the view from the other tab", async () => {
  await putCampaign("feedback", SURVEY);
  const tabs = [await open(), await open()];
  for (const index of [1, 0, 1]) {
    await tabs[index].getByRole("link", { name: "Feedback" }).click();
    await feedbackField(tabs[index]).waitFor();
    await feedbackField(tabs[1 - index]).waitFor({ state: "detached" });
  }
  assert.equal(countSent("socket"), 1);
});

test("without a campaign for visitors, the page opens no socket and stores nothing", async () => {
  await putCampaign("feedback", SURVEY);
  const page = await open({ attributes: "data-visitors" });
  await page.evaluate(() => window.engageEvents.push(["viewed"]));
  await page.getByRole("link", { name: "Feedback" }).click();
  await page.getByRole("region", { name: "This is not available right now." }).waitFor();
  const stored = await page.evaluate(async () => [localStorage.length, sessionStorage.length, await indexedDB.databases(), document.cookie]);
  assert.deepEqual([sent, stored], [[], [0, 0, [], ""]]);
});

test("two tabs share a visitor, whose offline answer counts for the user who signs in", async () => {
  await putCampaign("feedback", SURVEY, { on_request: "once", automatic: false, visitors: true });
  const tabs = await Promise.all([open({ attributes: "data-visitors" }), open({ attributes: "data-visitors" })]);
  const [first, second] = await Promise.all(tabs.map((tab) => tab.evaluate(async () => (await engage.ready()).user)));
  assert.deepEqual([first, countSent("socket")], [second, 1]);
  await tabs[1].close();
  await tabs[0].getByRole("link", { name: "Feedback" }).click();
  await feedbackField(tabs[0]).waitFor();
  await tabs[0].evaluate(() => {
    WebSocket.prototype.send = () => {};
  });
  await context.route("**/v1/messages", (route) => route.fulfill({ body: "[]", headers: { "access-control-allow-origin": "*" } }));
  await answer(tabs[0], "as a visitor");
  await tabs[0].evaluate(() => engage.close());
  await tabs[0].close();
  await context.unroute("**/v1/messages");

  const page = await open({ attributes: `data-token-url="/engage-token?user=${user}" data-merge-visitor` });
  assert.equal(await page.evaluate(() => engage.request("feedback")), "completed");
  assert.deepEqual((await responsesOf("feedback")).map((one) => [one.user, one.data.text]), [[first, "as a visitor"]]);
  assert.deepEqual(await page.evaluate(() => Object.keys(localStorage).filter((key) => key.startsWith("engage:visitor"))), []);
});

test("a poll that a visitor answered returns after a sign-in and a sign-out only on request or in a new round", async () => {
  await putCampaign("feedback", { ...SURVEY, where: undefined }, { on_request: "once", visitors: true });
  const visitor = await open({ attributes: "data-visitors" });
  await answer(visitor, "once");
  await visitor.close();
  const signedIn = await open({ attributes: `data-token-url="/engage-token?user=${user}" data-merge-visitor` });
  await signedIn.evaluate(() => engage.ready());
  await signedIn.close();

  const page = await open({ attributes: "data-visitors" });
  const next = await page.evaluate(async () => (await engage.ready()).user);
  await until("the offer is deferred", async () => (await node.api.delivery(next, "feedback"))?.waits?.for === "app");
  assert.deepEqual([await feedbackField(page).count(), (await responsesOf("feedback")).length], [0, 1]);
  await page.getByRole("link", { name: "Feedback" }).click();
  await feedbackField(page).waitFor();
  await answer(page, "twice");
  await until("the second answer is stored", async () => (await responsesOf("feedback")).length === 2);
  await page.close();

  await putCampaign("feedback", { ...SURVEY, where: undefined }, { on_request: "once", visitors: true, again: true });
  await feedbackField(await open({ attributes: "data-visitors" })).waitFor();
});

test("a visitor that the server has merged or rejects is replaced", async () => {
  await putCampaign("feedback", SURVEY, { on_request: "once", automatic: false, visitors: true });
  const page = await open({ attributes: "data-visitors" });
  const seen = [];
  const nextVisitor = async () => {
    await page.waitForFunction((known) => window.engage?.state.name === "open" && !known.includes(engage.user), seen);
    seen.push(await page.evaluate(() => engage.user));
  };
  await nextVisitor();
  const merged = await node.api.call("POST", `/v1/users/${user}/merge`, { body: { from: seen[0] } });
  assert.ok(merged.status < 300, JSON.stringify(merged.body));
  await nextVisitor();
  await page.evaluate((url) => localStorage.setItem(`engage:visitor:${url}`, `${localStorage.getItem(`engage:visitor:${url}`).slice(0, -8)}AAAAAAAA`), node.url);
  await page.reload();
  await nextVisitor();
});
