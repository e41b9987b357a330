// The campaign list, and the state and actions of one campaign.

import assert from "node:assert/strict";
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
import { People } from "./lib/console-people.mjs";
import { Member } from "./lib/crowd.mjs";
import { press, type } from "./lib/keyboard.mjs";
import { startNode } from "./lib/node.mjs";
import { READ_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const BANNER = { kind: "banner", text: "Maintenance tonight" };
const SURVEY = {
  kind: "survey",
  questions: [
    { id: "nps", type: "rating", score: "nps", title: "Would you recommend us?" },
    { id: "why", type: "text", title: "Why?" },
  ],
};

let browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser.close());

async function setUp(t, settings) {
  const node = await startNode({ settings });
  const people = new People(node);
  t.after(() => {
    people.close();
    return node.remove();
  });
  return { node, people };
}

async function chooseAction(page, name) {
  await press(button(page, "More"));
  await press(page.getByRole("menuitem", { name, exact: true }));
}

test("an empty cluster shows templates, and detects the first device", async (t) => {
  const { node } = await setUp(t);
  const page = await openConsole(t, browser, node);
  const install = region(page, "Install Engage");
  await expectText(install, "Waiting for a device");
  await expectText(install, `src="${node.url}/engage-ui.js"`);
  await page.getByRole("link", { name: /NPS/ }).first().waitFor();
  const device = await Member.join(node, "ann");
  t.after(() => device.close());
  await expectText(install, "1 device is connected");
  await checkPage(page, "campaigns-empty");
  await putCampaign(node.api, "notice", BANNER);
  await button(page, "Install").click();
  await expectText(page.getByRole("dialog"), "Engage is installed");
});

test("the list shows rates and scores, and is sorted, searched and filtered", async (t) => {
  const { node, people } = await setUp(t);
  await putCampaign(node.api, "nps", SURVEY, { name: "Quarterly NPS" });
  await putCampaign(node.api, "notice", BANNER, { name: MARKUP, starts_at: Date.now() + 86_400_000 });
  const targeting = { audience: { match: { plan: "pro" } }, trigger: { event: "checkout" }, percent: 20 };
  await putCampaign(node.api, "a/b%2F", SURVEY, { draft: true, ...targeting });
  for (const [user, nps] of Object.entries({ ann: 10, bob: 9, cem: 2 })) await people.answer(user, "nps", 2, { nps });
  await people.answer("dan", "nps", 0);
  const page = await openConsole(t, browser, node);
  const names = page.getByRole("table").getByRole("link");
  await expectText(page.getByRole("row", { name: "Quarterly" }), /Running 4 3 3 75% 3 of 4 NPS \+33/);
  await expectText(names, `a/b%2F ${MARKUP} Quarterly NPS`);
  await checkPage(page, "campaigns");
  await button(page, "Response rate").click();
  await expectText(names, /^Quarterly NPS/);
  await field(page, "Search campaigns").pressSequentially("SURVEY");
  await link(page, "Draft 1").click();
  await page.reload();
  await link(page, "All 2").waitFor();
  await expectText(names, /^a\/b%2F$/);

  await names.click();
  await expectText(region(page, "Settings"), /plan.*checkout/);
  const review = await link(page, "Review and launch").getAttribute("href");
  assert.equal(review, "#/campaigns/a%2Fb%252F/edit?step=review");
  await page.getByText("Details for developers").click();
  await checkPage(page, "campaign-draft");
  await page.goto(`${node.url}/console#campaigns/unknown`);
  await expectText(page.getByRole("heading"), "Campaign not found");
});

test("scores load only on screen, three at a time, and are cached", async (t) => {
  const { node, people } = await setUp(t);
  for (let index = 0; index < 20; index += 1) {
    await putCampaign(node.api, `survey-${index}`, SURVEY);
    await people.answer("ann", `survey-${index}`, 2, { nps: 10 });
  }
  const page = await openConsole(t, browser, node, { path: "/users" });
  const requests = [];
  let isHolding = true;
  await page.route("**/summary*", (route) => {
    requests.push(route);
    return isHolding || route.continue();
  });
  const countOf = (id) => requests.filter((route) => route.request().url().includes(`/${id}/`)).length;
  const expectScore = (id) => expectText(page.getByRole("row", { name: id }), "NPS +100");
  await link(page, "Campaigns").click();
  await until("scores are requested", () => requests.length >= 3);
  await page.waitForResponse("**/v1/campaigns?archived=false");
  assert.equal(requests.length, 3);
  isHolding = false;
  await Promise.all(requests.map((route) => route.continue()));
  await expectScore("survey-19");
  await expectScore("survey-14");
  assert.equal(countOf("survey-0"), 0);
  await link(page, "Users").click();
  await link(page, "Campaigns").click();
  await expectScore("survey-19");
  await link(page, "survey-0").scrollIntoViewIfNeeded();
  await expectScore("survey-0");
  assert.equal(countOf("survey-19"), 1);
});

test("a campaign is paused, resumed, ended and deleted with the keyboard", async (t) => {
  const { node, people } = await setUp(t);
  await putCampaign(node.api, "nps", SURVEY, { name: "Quarterly NPS" });
  await people.answer("ann", "nps", 1, { nps: 9 });
  const page = await openConsole(t, browser, node, { path: "campaigns/nps" });
  const [dialog, status] = [page.getByRole("dialog"), page.getByRole("status")];
  await page.route("**/v1/campaigns/nps", (route) =>
    route.request().method() === "PATCH" ? route.abort() : route.continue(),
  );
  await press(button(page, "Pause"));
  await expectText(page.getByRole("alert"), "may have been applied");
  await page.unrouteAll({ behavior: "wait" });
  await press(button(page, "Pause"));
  await expectText(status, "Paused");
  await press(button(page, "Resume"));
  await expectText(status, "Running");

  await chooseAction(page, "End");
  await expectText(dialog, "withdrawn from 1 user");
  await press(button(dialog, "End campaign"));
  await expectText(status, "was ended manually");
  await expectText(page.locator(":focus"), /^More/);
  assert.equal(await link(page, "Edit").count(), 0);

  await chooseAction(page, "Delete");
  await expectText(dialog, "1 response will be permanently lost");
  assert.ok(await button(dialog, "Delete campaign").isDisabled());
  await type(field(dialog, "Type nps to confirm"), "nps");
  await checkPage(page, "campaign-delete");
  await press(button(dialog, "Delete campaign"));
  await expectText(status, "was deleted on");
  await press(link(page, "Settings"));
  await expectText(region(page, "Settings"), /everyone/i);
  await press(link(page, "Campaigns"));
  await link(page, "Deleted 1").waitFor();
});

test("a read key sees storage warnings, and can change nothing", async (t) => {
  const { node, people } = await setUp(t, { "responses.max_bytes": "64KiB" });
  await putCampaign(node.api, "big", SURVEY);
  // Only users who already have the survey can answer once the store is full.
  const users = Array.from({ length: 20 }, (_, index) => `user-${index}`);
  await Promise.all(users.map((user) => people.answer(user, "big", 0)));
  await Promise.all(users.map((user) => people.answer(user, "big", 2, { nps: 4, why: "long ".repeat(780) })));
  const page = await openConsole(t, browser, node, { key: READ_KEY });
  await expectText(page.getByRole("row"), "Blocked");
  await expectText(page.getByRole("alert"), "The response store is full");
  assert.equal(await link(page, "New campaign").or(button(page, "Upload")).count(), 0);
  await link(page, "big").click();
  await expectText(page.getByRole("alert"), /not being offered to more users.*The response store is full/);
  assert.equal(await link(page, "Edit").or(button(page, "Pause")).count(), 0);
  await button(page, "More").click();
  await expectText(page.getByRole("menuitem"), /^Download as file View outcomes$/);
});

test("a campaign that is blocked for visitors names the limit, and is not shown as blocked for users", async (t) => {
  const { node, people } = await setUp(t, { "visitors.enabled": true });
  // The audience needs a known user who is not connected.
  await putCampaign(node.api, "other", SURVEY);
  await people.answer("ann", "other", 0);
  people.disconnect("ann");
  await until("Ann has left", async () => (await node.api.call("GET", "/v1/users/ann")).body.devices.length === 0);
  await putCampaign(node.api, "poll", SURVEY, { visitors: true });
  const page = await openConsole(t, browser, node);
  for (const [blocked_by, setting] of [
    ["visitor_storage", "responses.max_bytes"],
    ["visitor_ledger", "limits.ledger_bytes_per_shard"],
  ]) {
    await page.route(/\/v1\/campaigns(\/poll)?(\?|$)/, async (route) => {
      const json = await (await route.fetch()).json();
      for (const campaign of json.campaigns ?? [json]) Object.assign(campaign, { blocked_by });
      await route.fulfill({ json });
    });
    await page.reload();
    await expectText(page.getByRole("row"), "Visitors blocked");
    await link(page, "poll").click();
    for (const text of ["Signed-in users still get it", setting, "Waiting for users"]) {
      await expectText(page.getByRole("main"), text);
    }
    assert.doesNotMatch(await page.getByRole("main").innerText(), /Blocked|Campaigns are blocked/);
    await checkPage(page, `campaign-${blocked_by}`);
    await link(page, "Campaigns").click();
  }
  await page.unrouteAll({ behavior: "wait" });
});
