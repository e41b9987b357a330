// The current client beside that of 0.8.0, in other tabs and on the same page, and with the data that releases stored.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, afterEach, before, beforeEach, describe, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { openBrowser } from "./lib/browser.mjs";
import { button, putCampaign, region } from "./lib/console.mjs";
import { fetchDocument, Protocol } from "./lib/documents.mjs";
import { startFaultProxy } from "./lib/fault-proxy.mjs";
import { startNode } from "./lib/node.mjs";
import { openTab, startApp } from "./lib/tab.mjs";
import { token } from "./lib/tokens.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const CURRENT = "current";
/** The releases that can run beside the current client. */
const SUPPORTED = ["a4dfb19"];
/** Releases 0.4.0 to 0.7.0, which only write data for the current client to read. */
const EARLIER = ["7caf48e", "5274d2f", "df277f4", "9293ea4"];
/** Both orders of each supported release and the current client. */
const PAIRS = SUPPORTED.flatMap((release) => [[release, CURRENT], [CURRENT, release]]);

let browser, app, site, node, proxy, protocol, context, faults, user;
let testCount = 0;

before(async () => {
  const nodes = [];
  [browser, app, site] = await Promise.all([openBrowser(), startApp(), startPages({ nodes })]);
  node = await startNode({ origins: [app.origin, site.origin], settings: { "visitors.enabled": true } });
  proxy = await startFaultProxy(node.url);
  nodes.push(proxy.url, proxy.url.replace("http", "ws"));
  protocol = new Protocol(await fetchDocument(node, "asyncapi"));
  const onRequest = { on_request: "repeat", automatic: false, visitors: true };
  await putCampaign(node.api, "help", { kind: "banner", title: "Help" }, onRequest);
  const onExport = { trigger: { event: "exported", match: { format: "csv" } }, visitors: true };
  await putCampaign(node.api, "exported", { kind: "banner", title: "Exported" }, onExport);
});

beforeEach(async () => {
  user = `user-${++testCount}`;
  faults = [];
  proxy.set("none");
  context = await browser.newContext({ reducedMotion: "reduce" });
  context.on("weberror", (error) => faults.push(String(error.error().stack)));
});

afterEach(async () => {
  await context.close();
  assert.deepEqual(faults, []);
});

after(() => Promise.all([browser?.close(), app?.close(), site?.close(), proxy?.close(), node?.remove()]));

/** Answers a page's requests for `url` with a version of the bundle `name`. */
function serveBundle(page, version, name, url = `**/${name}`) {
  const read = (path) => readFileSync(new URL(path, import.meta.url));
  const body =
    version === CURRENT ? read(`../../web/generated/${name}`) : gunzipSync(read(`released/${version}-${name}.gz`));
  return page.route(url, (route) => route.fulfill({ body, contentType: "text/javascript; charset=utf-8" }));
}

function waitForDelivery(id, matches) {
  let delivery;
  return until(
    () => `${id} has the expected state; last: ${JSON.stringify(delivery)}`,
    async () => {
      delivery = await node.api.delivery(user, id);
      return delivery && matches(delivery) && delivery;
    },
  );
}

describe("tabs", () => {
  async function loadTab(version) {
    const tab = await openTab(context, app, protocol, { url: node.url, user });
    await serveBundle(tab.page, version, "engage.js");
    await tab.load();
    return tab;
  }

  /** A leader of 0.8.0 does not report that it is visible, so the current client replaces it after three seconds. */
  function assertHasNotConnected(follower, leading) {
    if (leading === CURRENT) assert.deepEqual(follower.sockets, []);
  }

  function setVisibility(tab, value) {
    return tab.page.evaluate((value) => {
      Object.defineProperty(document, "visibilityState", { value, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));
    }, value);
  }

  for (const [leading, following] of PAIRS) {
    test(`a ${following} tab shares the device of a ${leading} leader, and takes over`, async () => {
      const leader = await loadTab(leading);
      const follower = await loadTab(following);
      const deviceOf = (tab) => tab.page.evaluate(() => engage.device);
      const device = await deviceOf(leader);
      assert.equal(await deviceOf(follower), device);

      await node.api.publish(user, { id: "survey", payload: {}, steps: 2, settle_on: "completed" });
      await follower.noted("offer", { id: "survey" });
      assert.equal((await follower.act("survey", "step", 1, { score: 9 })).step, 1);
      assert.deepEqual((await node.api.delivery(user, "survey")).data, { score: 9 });
      assert.deepEqual(leader.offers(), []);
      assertHasNotConnected(follower, leading);

      await leader.page.close();
      assert.equal((await follower.act("survey", "complete", { score: 10 })).state, "completed");
      assert.equal(await deviceOf(follower), device);
      assert.deepEqual([...leader.faults, ...follower.faults], []);
    });

    test(`a ${following} tab tracks and requests through a ${leading} leader`, async () => {
      await loadTab(leading);
      const follower = await loadTab(following);
      await follower.page.evaluate(() => engage.track("exported", { format: "csv" }));
      await follower.noted("offer", { id: "exported" });
      assert.equal(await follower.page.evaluate(() => engage.request("help")), "offered");
      await follower.noted("offer", { id: "help" });
      assert.deepEqual(follower.faults, []);
      assertHasNotConnected(follower, leading);
    });
  }

  for (const release of SUPPORTED) {
    test(`the current tab takes over from a hidden ${release} leader, which then follows it`, async () => {
      const [old, current] = [await loadTab(release), await loadTab(CURRENT)];
      await setVisibility(old, "hidden");
      await node.api.publish(user, { id: "survey", payload: {}, steps: 2, settle_on: "completed" });
      await current.noted("offer", { id: "survey" });
      await until("the current tab connects", () => current.sockets.length);
      assert.equal((await current.act("survey", "step", 1, { score: 9 })).step, 1);
      assert.equal(current.offers().length, 1);

      await setVisibility(current, "hidden");
      await setVisibility(old, "visible");
      await old.noted("offer", { id: "survey" });
      assert.equal((await old.act("survey", "complete", { score: 10 })).state, "completed");
      assert.deepEqual([old.sockets.length, current.sockets.length, ...old.faults, ...current.faults], [1, 1]);
    });
  }
});

const SCRIPT = 'addEventListener("engage", ({ detail }) => { window.engage = detail; });';
const waitUntilOpen = (page) => page.waitForFunction(() => window.engage?.state.name === "open");

/** Runs in the page. The beacon of a closed page could otherwise deliver the stored data in place of the reader. */
function dropBeacons() {
  const { fetch } = window;
  window.fetch = (url, init) => (init?.keepalive ? Promise.reject(new TypeError("offline")) : fetch(url, init));
}

for (const [writer, reader] of [...EARLIER.map((release) => [release, CURRENT]), ...PAIRS]) {
  describe(`${reader} reads what ${writer} stored`, () => {
    async function openViews(version, identity = `data-token="${token(user)}"`) {
      const page = await context.newPage();
      await page.addInitScript(dropBeacons);
      await serveBundle(page, version, "engage-ui.js");
      const tag = `<script type="module" src="/engage-ui.js" data-url="${proxy.url}" ${identity}></script>`;
      await page.goto(site.add({ script: SCRIPT, tag }));
      await waitUntilOpen(page);
      return page;
    }

    /** Closes an offline page once it has stored `text`, and opens the reader's page online. */
    async function handOver(page, text, identity) {
      await page.waitForFunction((text) => Object.values(localStorage).join().includes(text), text);
      await page.close();
      proxy.set("none");
      return openViews(reader, identity);
    }

    test("an offline answer", async () => {
      const payload = { kind: "survey", questions: [{ id: "why", type: "text", title: "Why?" }] };
      await node.api.publish(user, { id: "survey", payload, settle_on: "completed" });
      const page = await openViews(writer);
      await waitForDelivery("survey", ({ state }) => state === "shown");
      proxy.set("kill");
      await page.getByRole("textbox").fill("It is fast");
      await button(page, "Send").click();
      await handOver(page, "It is fast");
      const { data } = await waitForDelivery("survey", ({ state }) => state === "completed");
      assert.equal(data.why, "It is fast");
    });

    test("a visitor and their offline event", async () => {
      const page = await openViews(writer, "data-visitors");
      const identityOf = (page) => page.evaluate(() => [engage.user, engage.device]);
      const identity = await identityOf(page);
      proxy.set("kill");
      await page.evaluate(() => void engage.track("exported", { format: "csv" }).catch(() => {}));
      const next = await handOver(page, "csv", "data-visitors");
      assert.deepEqual(await identityOf(next), identity);
      await region(next, "Exported").waitFor();
    });

    test("a collapsed checklist and its ticks", async () => {
      const items = ["invite", "import"].map((id) => ({ id, text: id }));
      const payload = { kind: "engage.checklist", title: "Get started", items };
      await node.api.publish(user, { id: "start", payload, settle_on: "completed" });
      const page = await openViews(writer);
      await waitForDelivery("start", ({ state }) => state === "shown");
      proxy.set("kill");
      await button(page, "invite").click();
      await page.keyboard.press("Escape");
      await button(page, "Get started 1 / 2").waitFor();
      const next = await handOver(page, "invite");
      await button(next, "Get started 1 / 2").waitFor();
      await waitForDelivery("start", ({ data }) => data?.invite);
    });

    test("a tour's progress", async () => {
      const payload = { kind: "tour", stops: [{ title: "One" }, { title: "Two" }, { title: "Three" }] };
      await node.api.publish(user, { id: "tour", payload, steps: 3, settle_on: "completed" });
      const page = await openViews(writer);
      await waitForDelivery("tour", ({ state }) => state === "shown");
      proxy.set("kill");
      await button(page, "Next").click();
      const next = await handOver(page, '"step":1');
      await next.getByRole("heading", { name: "Two" }).waitFor();
    });
  });
}

for (const [first, second] of PAIRS) {
  test(`a ${second} script tag replaces the client of a ${first} tag only after it has closed`, async () => {
    const page = await context.newPage();
    await page.goto(site.add({ script: SCRIPT, tag: "", policy: "connect-src *" }));
    const dataset = { url: node.url, token: token(user) };
    let tagCount = 0;
    /** Returns whether the tag has started a client. */
    const addTag = async (version) => {
      const src = `${site.origin}/${++tagCount}/engage-ui.js`;
      await serveBundle(page, version, "engage-ui.js", src);
      return page.evaluate(
        async ({ src, dataset }) => {
          const previous = window.engage;
          const tag = Object.assign(document.createElement("script"), { src });
          Object.assign(tag.dataset, dataset);
          await new Promise((resolve) => document.head.appendChild(tag).addEventListener("load", resolve));
          return window.engage !== previous;
        },
        { src, dataset },
      );
    };

    assert.equal(await addTag(first), true);
    await waitUntilOpen(page);
    assert.equal(await addTag(second), false);
    await page.evaluate(() => engage.close());
    assert.equal(await addTag(second), true);
    await waitUntilOpen(page);
  });
}
