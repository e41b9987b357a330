// An offer that the built-in views cannot show does not hold the global cap, with a real node.

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { setUpViews } from "./lib/ui-live.mjs";

const live = setUpViews();

const UNCAPPED = { ignore_cap: true };

const view = (page, title) => page.getByRole("region", { name: title });
const withdraw = (title) => live.node.api.withdraw(live.user, live.idOf(title));
const waitsFor = (title, reason) => live.reaches(({ waits }) => waits?.for === reason, title);

async function launch(title, payload, fields, engagement) {
  const body = { engagement: { payload: { ...payload, title }, settle_on: "completed", ...engagement }, audience: "everyone", ...fields };
  const response = await live.node.api.call("PUT", `/v1/campaigns/${live.idOf(title)}`, { body });
  assert.equal(response.status, 201, JSON.stringify(response.body));
  live.campaigns.add(live.idOf(title));
}

async function setCap(max) {
  assert.equal((await live.node.api.call("PUT", "/v1/settings", { body: { cap: { max, per: "1d" } } })).status, 200);
}

beforeEach(() => setCap(1));

test("an offer that waits for its slot frees the cap, and then needs a grant", async () => {
  const page = await live.open();
  await launch("maintenance", { kind: "banner" }, UNCAPPED);
  await view(page, "maintenance").waitFor();
  await launch("news", { kind: "banner" });
  await waitsFor("news", "app");
  await launch("tip", { kind: "toast" });
  await view(page, "tip").waitFor();

  await withdraw("maintenance");
  await waitsFor("news", "cap");
  // The slot stays free during the wait for the grant.
  await launch("outage", { kind: "banner" }, UNCAPPED);
  await view(page, "outage").waitFor();
  assert.equal(await view(page, "news").count(), 0);
  await withdraw("outage");
  await setCap(2);
  await view(page, "news").waitFor();
});

test("a waiting offer is deferred while the page is hidden", async () => {
  const page = await live.open({ html: "<dialog>Cookies</dialog>" });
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
  const page = await live.open();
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
  const page = await live.open();
  await launch("maintenance", { kind: "banner" }, UNCAPPED);
  await view(page, "maintenance").waitFor();
  await launch("news", { kind: "banner" }, UNCAPPED, { group: "news" });
  await page.waitForFunction(() => engage.deliveries.length === 2);
  // The server handles a device's messages in order, so a deferral would arrive before this event.
  await page.evaluate(() => engage.track("sync"));
  assert.equal((await live.node.api.delivery(live.user, live.idOf("news"))).holders.length, 1);
});
