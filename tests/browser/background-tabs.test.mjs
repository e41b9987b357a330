// S6 with tabs that the browser really hides, throttles and freezes.

import assert from "node:assert/strict";
import { after, afterEach, before, beforeEach, test } from "node:test";
import { openBackgroundBrowser } from "./lib/background-browser.mjs";
import { startFaultProxy } from "./lib/fault-proxy.mjs";
import { startNode } from "./lib/node.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const SURVEY = { kind: "survey", questions: [{ id: "reason", title: "reason", type: "text" }] };

let site, node, browser, proxy, user;
let users = 0;

before(async () => {
  [node, site] = await Promise.all([startNode(), startPages()]);
});

beforeEach(async () => {
  user = `user-${++users}`;
  [browser, proxy] = await Promise.all([openBackgroundBrowser(), startFaultProxy(node.url)]);
});

afterEach(() => Promise.all([browser?.close(), proxy?.close()]));

after(() => Promise.all([node?.remove(), site?.close()]));

test("the tab in use takes over from a frozen tab, which changes nothing when it resumes", async () => {
  const frozen = await openApp();
  await frozen.hide();
  await frozen.freeze();
  await publishSurvey();
  const used = await openApp();
  await waitForSurvey(used);
  await used.evaluate(() => engage.track("export"));
  await typeInSurvey(used, "It is");

  await frozen.resume();
  await until("the resumed tab has joined", async () => (await connectionOf(frozen)) === (await connectionOf(used)));
  await used.type(" fast");
  await assertSurveyIsSent(used, "It is fast");
  assert.deepEqual(await frozen.evaluate(() => [observed.hellos, observed.offers, observed.errors]), [1, 0, []]);
  assert.deepEqual(await used.evaluate(() => [observed.hellos, observed.errors]), [1, []]);
});

test("a takeover costs one connection, and keeps the view, its text and the focus", async (t) => {
  const [hidden, used] = [await openApp(), await openApp()];
  await publishSurvey();
  await waitForSurvey(used);
  await until("the survey is acked", async () => (await node.api.delivery(user, "survey")).state === "shown");
  await typeInSurvey(used, "It is");
  const connection = await connectionOf(used);
  const costBefore = await readCost();
  assert.equal(await used.evaluate(() => observed.hellos), 0);

  await hidden.hide();
  await until("the tab in use has its own connection", async () => ![connection, undefined].includes(await connectionOf(used)));
  await until("the hidden tab has joined", async () => (await connectionOf(hidden)) === (await connectionOf(used)));
  const cost = await readCost();
  t.diagnostic(`commands that the takeover committed: ${cost.commands - costBefore.commands}`);
  await used.type(" fast");
  await assertSurveyIsSent(used, "It is fast");
  assert.equal((await readCost()).connections - costBefore.connections, 1);
});

test("the tab in use reconnects after an outage, although the first tab is throttled", async () => {
  const throttled = await openApp();
  await throttled.hide();
  await throttled.evaluate(observeTimers);
  await until("the hidden tab's timers have stopped", () => throttled.evaluate(() => performance.now() - firedAt > 2500));
  // An attempt that times out is retried from a timer, and only such chains of timers are throttled.
  proxy.set("kill");
  proxy.set("stall");
  const used = await openApp({ isConnected: false });
  await until("the tab in use makes its own attempt", () => used.evaluate(() => observed.sockets));
  await publishSurvey();
  proxy.set("none");
  await waitForSurvey(used);
  assert.equal(await used.evaluate(() => observed.hellos), 1);
});

/** Runs in the page. */
function observe() {
  window.observed = { sockets: 0, hellos: 0, offers: 0, withdrawals: 0, errors: [] };
  window.find = (selector) =>
    [...document.querySelectorAll("engage-view")].map((view) => view.shadowRoot.querySelector(selector)).find(Boolean);
  window.WebSocket = class extends WebSocket {
    constructor(...args) {
      super(...args);
      observed.sockets++;
    }
  };
  addEventListener("engage", ({ detail }) => {
    window.engage = detail;
    engage.on("message", ({ message }) => message.type === "hello" && observed.hellos++);
    engage.on("offer", () => observed.offers++);
    engage.on("withdraw", () => observed.withdrawals++);
    engage.on("error", ({ code }) => observed.errors.push(code));
  });
}

/** Runs in the page. A tab that is only hidden fires this timer every second. */
function observeTimers() {
  const fire = () => {
    window.firedAt = performance.now();
    setTimeout(fire, 100);
  };
  fire();
}

async function openApp({ isConnected = true } = {}) {
  const tag = `<script type="module" src="/engage-ui.js" data-url="${proxy.url}" data-token-url="/engage-token?user=${user}"></script>`;
  const tab = await browser.openTab(site.add({ tag, script: `(${observe})()`, policy: "connect-src *" }));
  await until("the client has started", () => tab.evaluate(() => !!window.engage));
  if (isConnected) await until("the tab is connected", () => connectionOf(tab));
  return tab;
}

const connectionOf = (tab) => tab.evaluate(() => engage.state.connection);
const publishSurvey = () => node.api.publish(user, { id: "survey", payload: SURVEY, steps: 1, settle_on: "completed" });
const waitForSurvey = (tab) => until("the survey is open", () => tab.evaluate(() => !!find(".field")));

async function typeInSurvey(tab, text) {
  await tab.evaluate(() => find(".field").focus());
  await tab.type(text);
}

/** Sends the survey, which must have been offered once, and never withdrawn. */
async function assertSurveyIsSent(tab, text) {
  assert.deepEqual(await tab.evaluate(() => [observed.offers, observed.withdrawals]), [1, 0]);
  await tab.evaluate(() => find("[name=next]").click());
  await until("the survey is completed", async () => (await node.api.delivery(user, "survey")).state === "completed");
  assert.equal((await node.api.delivery(user, "survey")).data.reason, text);
}

async function readCost() {
  const { body } = await node.api.call("GET", "/metrics");
  const read = (series) => Number(body.split(`\n${series} `)[1].split("\n")[0]);
  return {
    connections: read('engage_connections_opened_total{kind="websocket"}'),
    commands: read('engage_proposals_total{result="applied"}'),
  };
}
