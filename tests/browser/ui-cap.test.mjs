// An offer that the built-in views cannot show does not hold the global cap, with a real node.

import assert from "node:assert/strict";
import { after, afterEach, before, beforeEach, test } from "node:test";
import { complaints, openBrowser } from "./lib/browser.mjs";
import { startNode } from "./lib/node.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const SCRIPT = `addEventListener("engage", ({ detail }) => { window.engage = detail; });`;
const UNCAPPED = { ignore_cap: true };

let browser, site, node, context, user, faults;
let userCount = 0;
const campaigns = new Set();

before(async () => {
  const nodes = [];
  [browser, site] = await Promise.all([openBrowser(), startPages({ nodes })]);
  node = await startNode({ origins: [site.origin] });
  nodes.push(node.url, node.url.replace("http", "ws"));
});

beforeEach(async () => {
  context = await browser.newContext({ reducedMotion: "reduce" });
  user = `user-${++userCount}`;
  await setCap(1);
});

afterEach(async () => {
  await context.close();
  for (const id of campaigns) await node.api.call("DELETE", `/v1/campaigns/${id}`);
  campaigns.clear();
  assert.deepEqual(faults, []);
});

after(() => Promise.all([browser?.close(), node?.remove(), site?.close()]));

test("an offer that waits for its slot frees the cap, and then needs a grant", async () => {
  const page = await open();
  await launch("maintenance", { kind: "banner" }, UNCAPPED);
  await view(page, "maintenance").waitFor();
  await launch("news", { kind: "banner" });
  await waitsFor("news", "app");
  await launch("tip", { kind: "toast" });
  await view(page, "tip").waitFor();

  await node.api.withdraw(user, idOf("maintenance"));
  await waitsFor("news", "cap");
  // The slot stays free during the wait for the grant.
  await launch("outage", { kind: "banner" }, UNCAPPED);
  await view(page, "outage").waitFor();
  assert.equal(await view(page, "news").count(), 0);
  await node.api.withdraw(user, idOf("outage"));
  await setCap(2);
  await view(page, "news").waitFor();
});

test("a waiting offer is deferred while the page is hidden", async () => {
  const page = await open({ html: "<dialog>Cookies</dialog>" });
  await page.evaluate(() => document.querySelector("dialog").showModal());
  await launch("news", { kind: "banner" });
  await page.waitForFunction(() => engage.deliveries.length);
  await page.evaluate(() => {
    engage.setVisible(false);
    document.querySelector("dialog").close();
  });
  await waitsFor("news", "app");
  await page.evaluate(() => engage.setVisible(true));
  await view(page, "news").waitFor();
});

test("a custom payload frees the cap, and reaches a later handler only after a grant", async () => {
  const page = await open();
  await launch("custom", {});
  await waitsFor("custom", "app");
  await launch("tip", { kind: "toast" });
  await view(page, "tip").waitFor();

  await page.evaluate(() => {
    window.offered = [];
    engage.on("offer", ({ payload }) => offered.push(payload.title));
  });
  await waitsFor("custom", "cap");
  assert.deepEqual(await page.evaluate(() => offered), []);
  await setCap(2);
  await page.waitForFunction(() => offered.includes("custom"));
});

test("an uncapped offer keeps its group's turn while it waits for its slot", async () => {
  const page = await open();
  await launch("maintenance", { kind: "banner" }, UNCAPPED);
  await view(page, "maintenance").waitFor();
  await launch("news", { kind: "banner" }, UNCAPPED, { group: "news" });
  await page.waitForFunction(() => engage.deliveries.length === 2);
  // The server handles a device's messages in order, so a deferral would arrive before this event.
  await page.evaluate(() => engage.track("sync"));
  assert.equal((await node.api.delivery(user, idOf("news"))).holders.length, 1);
});

const idOf = (title) => `${title}-${user}`;
const view = (page, title) => page.getByRole("region", { name: title });

async function setCap(max) {
  assert.equal((await node.api.call("PUT", "/v1/settings", { body: { cap: { max, per: "1d" } } })).status, 200);
}

async function launch(title, payload, fields, engagement) {
  const body = { engagement: { payload: { ...payload, title }, settle_on: "completed", ...engagement }, audience: "everyone", ...fields };
  const response = await node.api.call("PUT", `/v1/campaigns/${idOf(title)}`, { body });
  assert.equal(response.status, 201, JSON.stringify(response.body));
  campaigns.add(idOf(title));
}

async function open(content) {
  const page = await context.newPage();
  faults = complaints(page);
  const attributes = `data-url="${node.url}" data-token-url="/engage-token?user=${user}"`;
  await page.goto(site.add({ tag: `<script type="module" src="/engage-ui.js" ${attributes}></script>`, script: SCRIPT, ...content }));
  await page.evaluate(() => engage.ready());
  return page;
}

function waitsFor(title, reason) {
  const delivery = () => node.api.delivery(user, idOf(title));
  return until(
    async () => `${title} waits for ${reason}; it is ${JSON.stringify(await delivery())}`,
    async () => (await delivery())?.waits?.for === reason,
  );
}
