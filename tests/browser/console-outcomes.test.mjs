// Live and past outcomes, and the audit log.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  download,
  expectText,
  field,
  link,
  MARKUP,
  openConsole,
  putCampaign,
} from "./lib/console.mjs";
import { People } from "./lib/console-people.mjs";
import { press } from "./lib/keyboard.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY, READ_KEY } from "./lib/tokens.mjs";

const ODD_ID = "a/b&c=d%20 é#?";

let browser;
let node;
const publish = (id, user = "bob") => node.api.publish(user, { id, payload: {} });
const open = (t, path) => openConsole(t, browser, node, { path, key: READ_KEY });

before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  const people = new People(node);
  await node.api.publish("ann", { id: "nps", payload: {}, steps: 2 });
  await people.answer("ann", "nps", 2, { score: 9, why: MARKUP });
  people.close();
  await publish(ODD_ID);
  for (let index = 0; index < 60; index += 1) await publish(`banner-${index}`, `user-${index % 7}`);
});
after(() => Promise.all([browser.close(), node.remove()]));

test("past outcomes are paged from either end, and past an expired cursor", async (t) => {
  const page = await open(t, "outcomes");
  const table = page.getByRole("table");
  await link(page, "Past").click();
  await expectText(table, /banner-59 .*banner-20 /);
  await press(button(page, "Older"));
  await expectText(table, /banner-0 .*nps/);
  await expectText(page.locator(":focus"), /^Older$/);
  assert.ok(await button(page, "Older").isDisabled());
  await checkPage(page, "outcomes-past");
  await field(page, "Order").selectOption("Oldest first");
  await expectText(table, /nps.*banner-0 /);

  const oldest = (await node.api.call("GET", "/v1/outcomes?limit=60")).headers.get("engage-cursor");
  await page.route("**/v1/outcomes?*", (route) => route.fulfill({ status: 410, json: { oldest, gone: 10 } }), {
    times: 1,
  });
  await button(page, "Newer").click();
  await expectText(page.getByRole("status"), "10 outcomes are no longer retained");
  await button(page, "Newer").click();
  await expectText(table, "banner-59");
});

test("filters are in the URL, in the old console's format, and apply to the export", async (t) => {
  const page = await open(t, `outcomes/${new URLSearchParams({ id: ODD_ID, outcome: "published,shown" })}`);
  await expectText(page.getByRole("row").nth(1), `Published bob ${ODD_ID}`);
  assert.equal(await field(page, "Outcome").inputValue(), "published,shown");
  await field(page, "User").fill("ann");
  await page.keyboard.press("Enter");
  await page.getByText("No outcomes found").waitFor();
  assert.equal(await field(page, "Campaign or message").inputValue(), ODD_ID);
  await field(page, "Campaign or message").fill("nps");
  await field(page, "Outcome").selectOption("Completed");
  await page.reload();
  await expectText(page.getByRole("table"), MARKUP);
  const file = await download(page, () => page.getByRole("button", { name: "CSV" }).click());
  assert.equal(file.name, "outcomes-nps-ann-completed.csv");
  assert.equal(file.text.trim().split("\n").length, 2);
});

test("the live feed misses nothing while paused, hidden or disconnected, and is bounded", async (t) => {
  const page = await open(t, "outcomes");
  const main = page.getByRole("main");
  const setVisibility = (value) =>
    page.evaluate((value) => {
      Object.defineProperty(document, "visibilityState", { value, configurable: true });
      document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
    }, value);
  const isPoll = (request) => request.url().includes("wait=");
  await expectText(main, "0 received");
  await button(page, "Pause").click();
  await publish("while-paused");
  await expectText(main, "Paused. 0 received");
  await Promise.all([page.waitForRequest(isPoll), button(page, "Resume").click()]);
  await Promise.all([page.waitForEvent("requestfailed", isPoll), setVisibility("hidden")]);
  await publish("while-hidden");
  await setVisibility("visible");
  await node.kill();
  await expectText(main, "Reconnecting");
  await node.start();
  await publish("after-restart");
  await expectText(main, /3 received Pause Time.*after-restart.*while-hidden.*while-paused/);
  await checkPage(page, "outcomes-live");

  const users = Array.from({ length: 600 }, (_, index) => `bulk-${index}`);
  await node.api.call("POST", "/v1/engagements", { body: { users, engagement: { id: "bulk", payload: {} } } });
  await publish("last", "cem");
  await expectText(main, "604 received, showing the last 500");
  await field(page, "Filter").fill("LAST");
  await expectText(page.getByRole("table").getByRole("link"), /^cem$/);
});

test("the audit log is paged, filtered and refreshed, and counts repeats", async (t) => {
  for (let index = 0; index < 55; index += 1) await putCampaign(node.api, `draft-${index}`, {}, { draft: true });
  const page = await openConsole(t, browser, node, { path: "audit", key: ADMIN_KEY });
  const targets = page.getByRole("table").getByRole("link");
  await expectText(targets, /^draft-54 .* draft-5$/);
  await button(page, "Older").click();
  await expectText(targets, /^draft-4 .* draft-0$/);
  await checkPage(page, "audit");
  await field(page, "Search").fill("DRAFT-17");
  await expectText(targets, /^draft-17$/);
  for (let count = 0; count < 2; count += 1) await node.api.call("GET", "/v1/campaigns/draft-17/responses");
  await button(page, "Refresh").click();
  await field(page, "Action").selectOption("campaign.export");
  await expectText(page.getByRole("table"), /admin campaign.export \(2 times\) draft-17 \S+$/);
});
