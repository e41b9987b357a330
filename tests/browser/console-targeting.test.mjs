// The editor's Audience and Timing steps, and the dialog that adds users to a list.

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
  MARKUP,
  openConsole,
  putCampaign,
  region,
  section,
} from "./lib/console.mjs";
import { Member } from "./lib/crowd.mjs";
import { choose, press, type } from "./lib/keyboard.mjs";
import { startNode } from "./lib/node.mjs";
import { COLLEAGUE_KEY } from "./lib/tokens.mjs";
import { DEADLINE_MS, until } from "./lib/wait.mjs";

const TOAST = { kind: "toast", title: "Hello" };

let browser;
let node;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  const batch = Array.from({ length: 40 }, (_, seats) => ({
    type: "identify",
    userId: `user-${seats}`,
    traits: { plan: seats % 2 ? "pro" : "free", seats, beta: seats < 8 },
  }));
  await node.api.call("POST", "/v1/batch", { body: { batch } });
});
after(() => Promise.all([browser.close(), node.remove()]));

const get = async (path) => (await node.api.call("GET", path)).body;
const group = (scope, name) => scope.getByRole("group", { name, exact: true });
const step = (page, name) => page.getByRole("link", { name: new RegExp(`^${name}`) });
const expectFocus = (locator) => locator.and(locator.page().locator(":focus")).waitFor();

async function fillRule(scope, number, name, operator, value) {
  const rule = group(scope, `Rule ${number}`);
  await type(rule.getByLabel(/^(Attribute|Property)$/), name);
  await choose(field(rule, "Operator"), operator);
  await type(field(rule, "Value"), value);
}

async function editDraft(t, id, stepName, { payload = TOAST, ...settings }, options) {
  await putCampaign(node.api, id, payload, { name: id, draft: true, ...settings });
  const page = await openConsole(t, browser, node, { path: `/campaigns/${id}/edit`, ...options });
  await step(page, stepName).click();
  return page;
}

async function saveDraft(page, id) {
  const { revision } = await get(`/v1/campaigns/${id}`);
  await button(page, "Save draft").click();
  await until(`${id} is saved`, async () => (await get(`/v1/campaigns/${id}`)).revision > revision);
  return definitionOf(node.api, id);
}

test("job: size an audience", async (t) => {
  const page = await openConsole(t, browser, node, { path: "/new?template=nps" });
  await press(step(page, "Audience"));
  const users = region(page, "Users");
  await expectText(users, "40 of 40 known users");
  await press(field(users, "Users who match rules"));
  await fillRule(users, 1, "plann", "is", "pro");
  await expectText(users.getByRole("status"), /Unknown until users connect: 0 of 40 known users so far.*plann/);
  await fillRule(users, 1, "beta", "is", "true");
  await expectText(users, "8 of 40 known users");
  await fillRule(users, 1, "plan", "is", "pro");
  await expectText(users, "20 of 40 known users");
  const suggestions = (label) =>
    field(users, label).evaluate((input) => [...input.list.options].map(({ value }) => value).sort());
  assert.deepEqual(await suggestions("Attribute"), ["beta", "plan", "seats"]);
  assert.deepEqual(await suggestions("Value"), ["free", "pro"]);

  await press(button(users, "Add rule"));
  await expectFocus(field(group(users, "Rule 2"), "Attribute"));
  await expectText(users, "Complete the rules");
  await fillRule(users, 2, "seats", "is at least", "20");
  await expectText(users, /Users where plan is pro and seats is at least 20\..*10 of 40 known users/);
  await press(field(users, "Match any rule"));
  await type(field(users, "Percentage of users"), "50");
  await expectText(users, "15 of 40 known users");
  await checkPage(page, "audience");
});

test("job: CSAT after the third checkout, launched by a colleague", async (t) => {
  const author = await openConsole(t, browser, node, { path: "/new?template=csat" });
  await type(field(author, "Name"), "Checkout CSAT");
  await press(step(author, "Timing"));
  await press(field(author, "After an event"));
  await type(field(author, "Event"), "checkout");
  await type(field(author, "Number of events"), "3");
  await press(button(author, "Add rule"));
  await fillRule(author, 1, "total", "is more than", "50");
  await press(button(author, "Save draft"));
  const { id, state } = await until("the draft is saved", async () =>
    (await get("/v1/campaigns")).campaigns.find(({ name }) => name === "Checkout CSAT"),
  );
  assert.equal(state, "draft");

  const colleague = await openConsole(t, browser, node, { key: COLLEAGUE_KEY });
  await press(link(colleague, "Checkout CSAT"));
  await press(link(colleague, "Review and launch"));
  await button(colleague, "Launch").waitFor();
  await expectText(colleague.getByRole("main"), "right after the 3rd checkout event where total is more than 50");
  await press(button(colleague, "Launch"));
  await colleague.getByText("Running", { exact: true }).waitFor();

  const user = await Member.join(node, "user-1", { acks: false });
  t.after(() => user.close());
  for (const total of [60, 10, 70, 80]) {
    const { campaigns } = await get("/v1/users/user-1/campaigns");
    assert.deepEqual([campaigns.find((campaign) => campaign.id === id).reason, user.offered], ["trigger", []]);
    await node.api.call("POST", "/v1/users/user-1/events", { body: { event: "checkout", properties: { total } } });
  }
  await until("the survey is offered", () => user.offered.includes(id));
});

test("rules are copied, recorded and edited as JSON, and problems appear at their fields", async (t) => {
  const match = { plan: { $in: ["pro", MARKUP] }, signed_up: { $olderThan: "30d" } };
  await putCampaign(node.api, "source", TOAST, { draft: true, audience: { match } });
  const page = await editDraft(t, "rules", "Audience", {});
  await button(page, "Copy rules…").click();
  await expectText(page.getByRole("dialog"), `plan is pro or “${MARKUP}” and signed_up is more than 30 days ago`);
  await button(page, "Copy rules").click();
  await button(page, "Add rule").click();
  await field(group(page, "Rule 3"), "Attribute").fill("email");
  await button(page, "Save draft").click();
  await expectFocus(field(group(page, "Rule 3"), "Value"));
  await fillRule(page, 3, "email", "does not contain", "@example.com");
  await step(page, "Review").click();
  await field(page, "email").uncheck();
  await field(page, "Attribute to record").fill("country");
  await page.keyboard.press("Enter");
  const saved = await saveDraft(page, "rules");
  assert.deepEqual(saved.audience.match, { ...match, email: { $not: { $contains: "@example.com" } } });
  assert.deepEqual(saved.record.sort(), ["country", "plan", "signed_up"]);

  await step(page, "Audience").click();
  await button(page, "Edit as JSON").click();
  await field(page, "Condition as JSON").fill('{"seats": {"$over": 5}}');
  await button(page, "Save draft").click();
  await expectFocus(field(page, "Condition as JSON"));
  await expectText(group(page, "Audience rules"), "operator");
  for (const [condition, message] of [
    ['{"seats": {"$gt": 5}, "seats": {"$lt": 50}}', /“seats” appears more than once.*\$and/],
    ['{"signed_up": {"$gte": "07/17/2025"}}', "2025-07-17"],
  ]) {
    await field(page, "Condition as JSON").fill(condition);
    await button(page, "Save draft").click();
    await expectText(group(page, "Audience rules"), message);
  }
  await field(page, "Condition as JSON").fill('{"$not": {"plan": "free"}}');
  await button(page, "Edit as rules").click();
  await expectText(region(page, "Users"), /only be edited as JSON.*not \(plan is free\)/);
  assert.deepEqual((await saveDraft(page, "rules")).audience.match, { $not: { plan: "free" } });
});

test("tags and a tour's devices are editable", async (t) => {
  const payload = { kind: "tour", stops: [{ title: "Welcome" }] };
  const page = await editDraft(t, "tour", "Audience", { payload, audience: { tags: { plan: ["pro"] } } });
  await section(page, "Devices").click();
  assert.equal(await field(page, "Show on").inputValue(), "Web only");
  await field(page, "Value").fill('"a, b", pro');
  await field(page, "Show on").selectOption("All devices");
  const { audience, engagement } = await saveDraft(page, "tour");
  assert.deepEqual([audience, engagement.show_on], [{ tags: { plan: ["a, b", "pro"] } }, {}]);
  await field(page, "Show on").selectOption("By platform and app version");
  await field(group(page, "Rule 2"), "Value").fill("2.1");
  const { show_on } = (await saveDraft(page, "tour")).engagement;
  assert.deepEqual(show_on, { platform: { $in: ["ios", "android"] }, app_version: { $vgte: "2.1" } });
});

test("timing rejects incomplete input, uses the local time zone and keeps other settings", async (t) => {
  const settings = {
    ends_at: Date.UTC(2091, 0),
    trigger: { event: "login" },
    engagement: { ttl: "2d", max_offers: 3, targets: "all" },
  };
  const page = await editDraft(t, "timing", "Timing", settings, { timezoneId: "America/New_York" });
  const original = await definitionOf(node.api, "timing");
  await expectText(region(page, "Schedule"), "America/New York");
  await type(field(page, "Start"), "0115");
  await step(page, "Audience").click();
  await press(button(page, "Save draft"));
  await expectFocus(field(page, "Start"));
  await expectText(region(page, "Schedule"), "Enter a complete date and time");
  await page.keyboard.type("011520900930A");
  // Retyping the month keeps the rest of the date.
  await field(page, "End").press("Backspace");
  await page.keyboard.type("03");
  await section(page, "Quota").click();
  await field(page, "Completed").pressSequentially("5e");
  await button(page, "Save draft").click();
  await expectFocus(field(page, "Completed"));
  await button(page, "Clear").click();
  await page.keyboard.type("500");
  await section(page, "Frequency").click();
  await field(page, "Repeat").selectOption("Quarterly (90 days)");
  await field(page, "Snooze for").pressSequentially("1.5");
  await field(page, "Snooze for unit").selectOption("hours");
  await page.getByText("Advanced settings").click();
  await field(page, "Priority").pressSequentially("-5");
  await checkPage(page, "timing");
  assert.deepEqual(await saveDraft(page, "timing"), {
    ...original,
    starts_at: Date.parse("2090-01-15T09:30-05:00"),
    ends_at: Date.parse("2090-03-31T19:00-04:00"),
    stop_after: { completed: 500 },
    engagement: { ...original.engagement, window: "90d", snooze: "90m", priority: -5 },
  });
});

test("a list is uploaded in batches or pasted, and failures are retried", async (t) => {
  const page = await editDraft(t, "list", "Audience", { audience: "listed" });
  // A debug build on a busy machine is slow with this many users.
  page.setDefaultTimeout(6 * DEADLINE_MS);
  const dialog = page.getByRole("dialog");
  const ids = [
    ...Array.from({ length: 10_001 }, (_, index) => `zoë-${index}`),
    "",
    "zoë-1",
    "x".repeat(129),
    "1,2E+15",
  ];
  const buffer = Buffer.from(`Name;Account\r\n${ids.map((id) => `Lee, Ann;${id}`).join("\r\n")}`, "latin1");
  await button(page, "Add users").click();
  await field(dialog, "Upload a file").check();
  await field(dialog, "File").setInputFiles({ name: "users.csv", mimeType: "text/csv", buffer });
  await field(dialog, "Column with user IDs").selectOption("2");
  await field(dialog, "Encoding").selectOption("windows-1252");
  await expectText(dialog, /Name, Account.*title or header.*too long.*1,2E\+15.*rounded/);
  await field(dialog, "Unclear rows").selectOption("Leave them out");
  await expectText(dialog, /zoë-0.*Skipped 4 rows.*Ignored 1 duplicate/);
  await checkPage(page, "add-users");
  await page.route("**/list/users", (route) => route.fulfill({ status: 503 }), { times: 1 });
  await button(dialog, "Add 10,001 users").click();
  await dialog.getByText("Added 10,001 of 10,001 users.").waitFor();
  await press(button(dialog, "Close"));
  await expectText(region(page, "Users"), "The list has 10,001 users");

  await button(page, "Add users").click();
  await field(dialog, "User IDs").fill("zoë-7\nann\n");
  const results = [{ status: "duplicate" }, { status: "error", detail: "the buffer is full" }];
  await page.route("**/list/users", (route) => route.fulfill({ json: { results } }), { times: 1 });
  await button(dialog, "Add 2 users").click();
  await expectText(dialog.getByRole("table"), "ann the buffer is full");
  await button(dialog, "Try again").click();
  await expectText(dialog, "Added 1 of 2 users. 1 was already on the list.");
});
