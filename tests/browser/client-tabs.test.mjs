// What people do to the tabs of an app: sign out in one, duplicate one, open seven; and what browsers do to them: freeze one, block what they keep.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { Protocol, fetchDocument } from "./lib/documents.mjs";
import { startNode } from "./lib/node.mjs";
import { startFaultProxy } from "./lib/fault-proxy.mjs";
import { openTab, startApp } from "./lib/tab.mjs";
import { token } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

/** More than a browser has connections to a host. */
const MANY = 7;

let browser, site, plain, node, protocol;
let users = 0;
let contexts = [];
let tabs = [];

before(async () => {
  // A name that is not localhost: over plain http its pages have no Web Locks.
  [browser, site] = await Promise.all([openBrowser({ args: ["--host-resolver-rules=MAP app.test 127.0.0.1"] }), startApp()]);
  plain = { origin: site.origin.replace("127.0.0.1", "app.test") };
  node = await startNode({ origins: [site.origin, plain.origin] });
  protocol = new Protocol(await fetchDocument(node, "asyncapi"));
});

afterEach(async () => {
  const faults = tabs.flatMap((tab) => tab.faults);
  await Promise.all(contexts.map((context) => context.close()));
  [contexts, tabs] = [[], []];
  assert.deepEqual(faults, []);
});

after(async () => {
  await Promise.all([browser?.close(), node?.remove(), site?.close()]);
});

test("who signs out in one tab is signed out in the other, and what comes waits for them elsewhere", async () => {
  const session = { user: person() };
  const ann = session.user;
  const context = await newContext();
  const [one, two] = [await newTab(context, { of: session }), await newTab(context, { of: session })];
  await one.load();
  await two.load();
  session.user = null;
  await one.page.evaluate(() => window.engage.close());
  await two.noted("state", { name: "closed", code: "unauthorized" });
  await node.api.publish(ann, { id: "private", payload: {} });
  session.user = person();
  await one.reload();
  await node.api.publish(session.user, { id: "news", payload: {} });
  await one.noted("offer", { id: "news" });
  assert.deepEqual([one.offers(), two.offers()], [["news"], []]);
  assert.equal((await node.api.delivery(ann, "private")).state, "queued");
});

test("a duplicated tab is a device of its own, and the first one goes on when it is closed", async () => {
  const user = person();
  const context = await newContext();
  const one = await newTab(context, { user, at: plain });
  await one.load();
  assert.equal(await one.page.evaluate(() => "locks" in navigator), false);
  const [copy] = await Promise.all([context.waitForEvent("page"), one.page.evaluate(() => void window.open("/away"))]);
  const kept = await copy.evaluate(() => JSON.stringify(sessionStorage));
  assert.match(kept, /engage:tab/, "the copy has what the tab has kept");
  const two = await newTab(context, { user, at: plain, page: copy });
  await two.load();
  await until("there are two devices", async () => (await node.api.devices(user)).length === 2);
  await copy.close();
  await node.api.publish(user, { id: "news", payload: {} });
  await one.noted("offer", { id: "news" });
});

test("a tab that the browser has frozen leaves its connection to the one that is looked at", async () => {
  const user = person();
  const context = await newContext();
  const [one, two] = [await newTab(context, { user }), await newTab(context, { user })];
  await one.load();
  await two.load();
  await look(one, "hidden");
  const session = await context.newCDPSession(one.page);
  const { result } = await session.send("Runtime.evaluate", { expression: "1" });
  assert.equal(result.value, 1);
  // Its scripts stop in their tracks, with all that they hold.
  await session.send("Debugger.enable");
  await session.send("Debugger.pause");
  void session.send("Runtime.evaluate", { expression: "2" }).catch(() => {});
  await until("the other one connects", () => two.sockets.length === 1);
  await node.api.publish(user, { id: "news", payload: {} });
  await two.noted("offer", { id: "news" });
  await session.send("Debugger.disable");
  await until("it joins the others", async () => (await one.page.evaluate(() => window.engage.state.name)) === "open" && (await node.api.devices(user)).length === 1);
  assert.equal(one.notes.some(({ name }) => name === "closed"), false);
  assert.equal((await two.act("news", "shown")).yours, true);
});

test("what an app says last, as its page goes, is recorded", async () => {
  const user = person();
  const tab = await newTab(await newContext(), { user });
  await tab.load();
  await node.api.publish(user, { id: "survey", payload: {}, steps: 3 });
  await tab.noted("offer", { id: "survey" });
  await tab.page.evaluate(() => {
    const survey = window.deliveries.get("survey");
    addEventListener("pagehide", () => void survey.step(1, { said: "in pagehide" }));
    document.addEventListener("visibilitychange", () => void survey.step(2, { said: "in visibilitychange" }));
  });
  await tab.page.goto(`${site.origin}/away`);
  await until("both arrived", async () => (await node.api.delivery(user, "survey")).step === 2);
  assert.deepEqual((await node.api.delivery(user, "survey")).data, { said: "in visibilitychange" });
});

test("a page whose site data is blocked connects", async () => {
  const user = person();
  const tab = await newTab(await newContext(), { user });
  await tab.page.addInitScript(() => {
    const denied = () => Promise.reject(new DOMException("denied", "SecurityError"));
    Object.defineProperty(navigator, "locks", { value: { request: denied } });
    for (const name of ["indexedDB", "localStorage", "sessionStorage"]) {
      Object.defineProperty(window, name, {
        get() {
          throw new DOMException("denied", "SecurityError");
        },
      });
    }
  });
  await tab.load();
  await node.api.publish(user, { id: "news", payload: {} });
  await tab.noted("offer", { id: "news" });
});

test("seven tabs on streams leave room for the app, and the one that is looked at shows what comes", async () => {
  const proxy = await startFaultProxy(node.url);
  proxy.set("no-websocket");
  try {
    const user = person();
    const context = await newContext();
    const all = [];
    for (let count = 0; count < MANY; count += 1) {
      if (count > 0) await look(all.at(-1), "hidden");
      const tab = await newTab(context, { user, at: plain, options: { url: proxy.url, transport: "stream" } });
      await tab.load();
      all.push(tab);
    }
    await node.api.publish(user, { id: "news", payload: {} });
    await all.at(-1).noted("offer", { id: "news" });
    assert.equal((await all.at(-1).act("news", "shown")).yours, true);
    await look(all.at(-1), "hidden");
    await look(all[0], "visible");
    await node.api.publish(user, { id: "more", payload: {} });
    await all[0].noted("offer", { id: "more" });
  } finally {
    await proxy.close();
  }
});

test("a forgotten user's tab begins anew", async () => {
  const user = person();
  const tab = await newTab(await newContext(), { user });
  await tab.load();
  await node.api.publish(user, { id: "survey", payload: {}, steps: 3 });
  await tab.noted("offer", { id: "survey" });
  await tab.act("survey", "step", 1);
  const before = tab.notes.length;
  assert.equal((await node.api.call("DELETE", `/v1/users/${user}`)).status, 204);
  await tab.noted("withdraw", { id: "survey" }, before);
  await tab.opened(before);
  await node.api.publish(user, { id: "survey", payload: {}, steps: 3 });
  assert.equal((await tab.noted("offer", { id: "survey" }, before)).nextStep, 1);
});

function person() {
  return `tabs-${++users}-${process.pid}`;
}

async function newContext() {
  const context = await browser.newContext();
  contexts.push(context);
  return context;
}

/** A tab of a user, or of whoever is signed in (`of`). */
async function newTab(context, { user, of = { user }, at = site, options = {}, page }) {
  const from = page ? { newPage: async () => page } : context;
  const tab = await openTab(from, at, protocol, { url: node.url, ...options }, () => of.user && token(of.user));
  tabs.push(tab);
  return tab;
}

/** The page goes out of view, or comes back into it. */
function look({ page }, visibility) {
  return page.evaluate((visibility) => {
    Object.defineProperty(document, "visibilityState", { configurable: true, get: () => visibility });
    document.dispatchEvent(new Event("visibilitychange"));
  }, visibility);
}
