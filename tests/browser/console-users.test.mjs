// A user's page: search, attributes, answers, explanations, deliveries, export and erasure.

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
  region,
} from "./lib/console.mjs";
import { People } from "./lib/console-people.mjs";
import { press, type } from "./lib/keyboard.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY, READ_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const SURVEY = {
  kind: "survey",
  questions: [
    { id: "nps", type: "rating", score: "nps", title: "Would you recommend us?" },
    { id: "why", type: "text", title: "Why?" },
  ],
};

let browser;
let node;
let people;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  people = new People(node);
  await putCampaign(node.api, "nps", SURVEY, { name: "Quarterly NPS" });
  await putCampaign(node.api, "upgrade", SURVEY, { name: "Upgrade survey", audience: { match: { plan: "free" } } });
});
after(() => {
  people.close();
  return Promise.all([browser.close(), node.remove()]);
});

const openAsAdmin = (t, user) =>
  openConsole(t, browser, node, { key: ADMIN_KEY, path: `users/${encodeURIComponent(user)}` });

async function erase(page, user) {
  await press(button(page, "Erase"));
  assert.ok(await button(page, "Erase user").isDisabled());
  await type(field(page, `Type ${user} to confirm`), user);
  await press(button(page, "Erase user"));
  await expectText(page.getByRole("dialog"), `Erased ${user}.`);
}

test("a read key finds a user's attributes, answers and explanations", async (t) => {
  await node.api.call("PATCH", "/v1/users/joanna/attributes", { body: { constructor: MARKUP, plan: "pro", seats: 5 } });
  await people.answer("joanna", "nps", 2, { nps: 9, why: MARKUP });
  await node.api.publish("joanna", { id: "welcome", payload: {} });
  const page = await openConsole(t, browser, node, { key: READ_KEY, path: "/users" });
  await type(field(page, "Search users"), "ANN");
  await page.keyboard.press("Enter");
  await press(link(region(page, "Matching users"), "joanna"));
  await expectText(region(page, "Attributes"), `constructor ${MARKUP} Text plan pro Text seats 5 Number`);
  await expectText(region(page, "Campaigns"), "Upgrade survey Not in audience");
  await press(page.getByText("Devices and technical details"));
  await expectText(page.getByRole("table", { name: "Devices" }), "phone n1 Yes");
  await expectText(region(page, "Deliveries"), "welcome Offered On phone");
  assert.equal(await page.getByRole("button", { name: /Export|Erase|Withdraw|Reset/ }).count(), 0);
  await expectText(region(page, "Answers"), /Quarterly NPS.*Would you recommend us\? 9/);
  await expectText(region(page, "Answers"), MARKUP);
  await checkPage(page, "user");
});

test("a search covers attributes, and reports an unknown ID", async (t) => {
  const batch = Array.from({ length: 25 }, (_, index) => ({
    type: "identify",
    userId: `u-${index}`,
    traits: { email: `Person${index}@example.com`, floor: 7 },
  }));
  await node.api.call("POST", "/v1/batch", { body: { batch } });
  const page = await openConsole(t, browser, node, { key: READ_KEY, path: "/users/nobody" });
  const matches = region(page, "Matching users");
  async function search(text) {
    await field(page, "Search users").fill(text);
    await button(page, "Find").click();
  }
  await expectText(page.getByRole("main"), /No user has this ID\..*No user's ID, email or name contains “nobody”/);
  assert.equal(await region(page, "Campaigns").count(), 0);
  await search("person12@example.com ");
  await expectText(matches, /^Matching users u-12 Person12@example.com$/);
  await field(page, "Search in").selectOption("floor");
  await search("7");
  await button(matches, "Search more users").click();
  await until("all users on the floor are listed", async () => (await matches.getByRole("link").count()) === 25);
  await link(matches, "u-3").click();
  await expectText(region(page, "Attributes"), "Person3@example.com");
  await expectText(page.getByRole("heading", { level: 1 }), /^Person3@example.com$/);
  await node.api.call("PATCH", "/v1/users/u-3/attributes", { body: { name: "Pat Lee" } });
  await expectText(page.getByRole("main"), /^Pat Lee Offline ID: u-3/);
  await checkPage(page, "user-name");
});

test("an estimate links to a user, whose page has running campaigns first and plain reasons", async (t) => {
  await node.api.call("PATCH", "/v1/users/dee/attributes", { body: { team: "red" } });
  await putCampaign(node.api, "nps", SURVEY, { name: "Quarterly NPS", remember: ["nps"] });
  const match = { $campaign: { id: "nps", match: { "answer.nps": { $lte: 6 } } } };
  await putCampaign(node.api, "sorry", SURVEY, { name: "Apology", audience: { match } });
  await putCampaign(node.api, "red", SURVEY, { name: "Red team", audience: { match: { team: "red" } }, draft: true });
  const page = await openConsole(t, browser, node, { path: "/campaigns/red/edit?step=audience" });
  const [tab] = await Promise.all([page.context().waitForEvent("page"), link(page, "dee").click()]);
  const campaigns = region(tab, "Campaigns");
  await expectText(campaigns, /Apology.*Upgrade survey.*Quarterly NPS.*Red team Draft/);
  await expectText(campaigns, "No answer to “Would you recommend us?” in “Quarterly NPS” is remembered for this user");
  await expectText(campaigns, /Upgrade survey User offline The audience tests plan, .* Login details cannot be checked/);
});

test("a user's page reports an unchecked login detail, the last connection, and the result of an ended campaign", async (t) => {
  await putCampaign(node.api, "past", SURVEY, { name: "Past", audience: { tags: { tier: "gold" } } });
  people.setTags("flo", { tier: "gold" });
  await people.answer("flo", "past", 2, { nps: 9 });
  people.disconnect("flo");
  await node.api.call("PATCH", "/v1/campaigns/past", { body: { ended: true } });
  await until("flo is offline", async () => (await node.api.user("flo")).devices.every((device) => device.lease_until));
  await putCampaign(node.api, "gold", SURVEY, { name: "Gold", audience: { tags: { tier: "gold" } } });
  t.after(() => Promise.all(["past", "gold"].map((id) => node.api.call("DELETE", `/v1/campaigns/${id}`))));
  const campaigns = region(await openAsAdmin(t, "flo"), "Campaigns");
  await expectText(campaigns, /Gold User offline The audience tests the login detail tier\. Login details cannot be checked[^.]*\. The user was last connected at most/);
  await expectText(campaigns, "Past Ended The campaign has ended. The user completed it");
});

test("an editor resets a completed survey, and its response stays", async (t) => {
  await people.answer("rita", "nps", 2, { nps: 3 });
  const page = await openConsole(t, browser, node, { path: "/users/rita" });
  await press(button(page, "Reset Quarterly NPS"));
  await expectText(page.getByRole("dialog"), "A stored response stays in the results");
  await checkPage(page, "user-reset");
  await press(button(page, "Reset campaign"));
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await expectText(region(page, "Campaigns"), /Quarterly NPS (Open|Waiting|User offline)/);
  assert.equal(await button(page, "Reset Quarterly NPS").count(), 0);
  await expectText(region(page, "Answers"), /Would you recommend us\? 3/);
});

test("an admin pages through deliveries, withdraws one and reads its timeline", async (t) => {
  const user = `a/b%2F,${"x".repeat(120)}`;
  for (let index = 0; index < 100; index += 1) {
    await node.api.publish(user, { id: `old-${index}`, payload: {} });
    await node.api.withdraw(user, `old-${index}`);
  }
  await node.api.publish(user, { id: "tip/1", payload: {} });
  const page = await openAsAdmin(t, user);
  await press(button(region(page, "Deliveries"), "Newer"));
  await press(button(page, "Withdraw tip/1"));
  await press(button(page, "Withdraw delivery"));
  await expectText(region(page, "Deliveries"), "tip/1 Withdrawn");
  await expectText(page.locator(":focus"), /^Withdraw$/);
  await press(button(page, "Timeline of tip/1"));
  await expectText(page.getByRole("dialog"), /Published.*Withdrawn/);
  await checkPage(page, "user-timeline");
});

test("an admin exports and erases a user", async (t) => {
  await people.answer("bob", "nps", 2, { nps: 3, why: "Too slow" });
  const page = await openAsAdmin(t, "bob");
  const file = await download(page, () => button(page, "Export").click());
  assert.deepEqual([file.name, JSON.parse(file.text).responses[0].data.why], ["user-bob.json", "Too slow"]);
  await erase(page, "bob");
  await press(button(page, "Close"));
  await expectText(page.getByRole("main"), "No user has this ID.");
  await page.getByText("Look for older data under this ID").click();
  await button(page, "Export").click();
  await expectText(page.getByRole("alert"), "No data is held");
});

test("a merged ID links to its user, and erasing it shows the node's warning", async (t) => {
  await node.api.publish("anon-17", { id: "welcome", payload: {} });
  await node.api.call("POST", `/v1/users/${encodeURIComponent("zoë%")}/merge`, { body: { from: "anon-17" } });
  const page = await openAsAdmin(t, "anon-17");
  await link(page, "zoë%").click();
  await expectText(region(page, "Answers"), "merged IDs: anon-17");
  await page.goBack();
  await link(page, "zoë%").waitFor();
  await erase(page, "anon-17");
  await expectText(page.getByRole("dialog"), "zoë%");
});

test("a user's answer keeps its meaning after an edit", async (t) => {
  const modal = (...texts) => ({ kind: "modal", title: "Upgrade?", buttons: texts.map((text) => ({ text })) });
  await putCampaign(node.api, "offer", modal("Yes", "No thanks"));
  await people.answer("cy", "offer", 1, { button: 1 });
  await putCampaign(node.api, "offer", modal("No thanks"));
  await expectText(region(await openAsAdmin(t, "cy"), "Answers"), "Button clicked: Yes");
});
