// The team's theme and the global cap.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  definitionOf,
  expectText,
  field,
  link,
  openConsole,
  putCampaign,
  region,
} from "./lib/console.mjs";
import { Member } from "./lib/crowd.mjs";
import { startNode } from "./lib/node.mjs";
import { until } from "./lib/wait.mjs";

let browser;
let node;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
});
after(() => Promise.all([browser.close(), node.remove()]));

const stored = async () => (await node.api.call("GET", "/v1/settings")).body;
const expectPage = (page, text) => expectText(page.getByRole("main"), text);

async function putSettings(body) {
  assert.equal((await node.api.call("PUT", "/v1/settings", { body })).status, 200);
}

async function save(page, label = "Save settings") {
  await button(page, label).click();
  await page.getByText("Saved", { exact: true }).waitFor();
}

test("saving settings never undoes a colleague's change without asking", async (t) => {
  const page = await openConsole(t, browser, node);
  await link(page, "Team settings").click();
  await field(page, "Limit how many new campaigns a user sees").check();
  await field(page, "Campaigns per user").fill("21");
  await expectPage(page, "Enter a whole number from 1 to 20");
  assert.ok(await button(page, "Save settings").isDisabled());
  await field(page, "Campaigns per user").fill("3");
  await putSettings({ theme: { radius: 4 } });
  await save(page);
  assert.deepEqual(await stored(), { theme: { radius: 4 }, cap: { max: 3, per: "1d" } });

  await field(page, "Accent colour").fill("#0a7d55");
  const accent = () =>
    region(page, "Preview")
      .getByRole("button", { name: /Send|Submit/ })
      .evaluate((element) => getComputedStyle(element).backgroundColor);
  await until("the preview has the accent", async () => (await accent()) === "rgb(10, 125, 85)");
  await field(page, "Campaigns per user").fill("1");
  await putSettings({ theme: { radius: 4 }, cap: { max: 5, per: "7d" } });
  await button(page, "Save settings").click();
  await expectText(page.getByRole("alert"), "Their cap: at most 5 new campaigns per user in 7 days");
  assert.equal((await stored()).cap.max, 5);
  await checkPage(page, "settings");

  // This change arrives between the console's read and its write.
  await page.route("**/v1/settings", async (route) => {
    if (route.request().method() === "PUT") await putSettings({ theme: { radius: 4 }, cap: { max: 6, per: "7d" } });
    await route.fallback();
  });
  await button(page, "Replace their change").click();
  await expectText(page.getByRole("alert"), "A colleague saved at the same moment");
  await page.unroute("**/v1/settings");
  await button(page, "Save settings").click();
  await expectText(page.getByRole("alert"), "at most 6 new campaigns");
  await save(page, "Replace their change");
  assert.deepEqual(await stored(), { theme: { accent: "#0a7d55", radius: 4 }, cap: { max: 1, per: "1d" } });
});

test("a maintenance notice starts with the team theme, and ignores the cap", async (t) => {
  await putSettings({ theme: { accent: "#0a7d55" } });
  await putCampaign(node.api, "newest", { kind: "toast", title: "A", theme: { accent: "#102a43" } }, { draft: true });
  const page = await openConsole(t, browser, node, { path: "/new?template=maintenance&step=timing" });
  assert.ok(await field(page, "Ignore the global cap").isChecked());
  const saveDraft = async (isIgnored) => {
    await button(page, "Save draft").click();
    return until("the draft is saved", async () => {
      const { engagement, ignore_cap } = await definitionOf(node.api, "maintenance-notice");
      return Boolean(ignore_cap) === isIgnored && engagement;
    });
  };
  assert.deepEqual((await saveDraft(true)).payload.theme, { accent: "#0a7d55" });
  await page.waitForURL(/maintenance-notice/);
  await field(page, "Ignore the global cap").uncheck();
  await saveDraft(false);
  await page.goto(`${node.url}/console#/campaigns/maintenance-notice/history`);
  await page.getByText("Global cap").first().waitFor({ state: "attached" });
});

test("the pages of a campaign and a user show that the cap holds it back", async (t) => {
  await putSettings({ cap: { max: 1, per: "1d" } });
  await putCampaign(node.api, "first", { kind: "toast", title: "First" });
  const ann = await Member.join(node, "ann");
  t.after(() => ann.close());
  await until("ann sees the first campaign", async () => (await node.api.delivery("ann", "first"))?.settled_at);
  await putCampaign(node.api, "second", { kind: "toast", title: "Second" });
  const page = await openConsole(t, browser, node, { path: "/users/ann" });
  await expectPage(page, /Waiting for global cap.*has reached the global cap/i);
  await page.goto(`${node.url}/console#/campaigns/second`);
  await expectPage(page, "holding this campaign back for about 1 connected user");
  await checkPage(page, "campaign-capped");

  await link(page, "change the cap").click();
  await field(page, "Limit how many new campaigns a user sees").uncheck();
  await save(page);
  await until("ann gets the second campaign", () => ann.offered.includes("second"));
});
