// A product manager targets a survey in the campaign editor, saves it as a draft, tests it and launches it.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { complaints, openBrowser, shot } from "./lib/browser.mjs";
import { startNode } from "./lib/node.mjs";
import { fillRule } from "./lib/rule-builder.mjs";
import { ADMIN_KEY, token } from "./lib/tokens.mjs";
import { barriers } from "./lib/ui-axe.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const WIDTHS = [390, 1280];
const TARGETING = {
  name: "Checkout CSAT",
  audience: { match: { plan: { $in: ["pro"] }, seats: { $gt: 5 }, signed_up: { $olderThan: "30d" } } },
  percent: 10,
  trigger: { event: "checkout", match: { total: { $gt: 50 } }, count: 3, delay: "10s", expires: "1h" },
  record: ["plan", "seats"],
};

let browser;
let node;
let site;
let page;
let errors;

before(async () => {
  const allowedNodes = [];
  site = await startPages({ nodes: allowedNodes });
  [browser, node] = await Promise.all([openBrowser(), startNode({ origins: [site.origin] })]);
  allowedNodes.push(node.url, node.url.replace("http", "ws"));
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 } });
  page = await context.newPage();
  errors = complaints(page);
  await page.goto(`${node.url}/console#campaigns`);
  await page.getByLabel(/API key/).fill(ADMIN_KEY);
  await page.keyboard.press("Enter");
});

after(() => Promise.all([browser?.close(), site?.close(), node?.remove()]));

afterEach(() => {
  const unexpected = errors.filter((text) => !/status of (400|404)/.test(text));
  assert.deepEqual(unexpected, []);
});

const dialog = () => page.getByRole("dialog");
const group = (name, parent = dialog()) => parent.getByRole("group", { name, exact: true });
const field = (label, parent = dialog()) => parent.getByLabel(label, { exact: true }).filter({ visible: true });
const press = (name, parent = dialog()) => parent.getByRole("button", { name, exact: true }).click();
const shows = (text) => dialog().getByText(text).waitFor();
const focused = (id) => until(`${id} has the focus`, () => page.evaluate((one) => document.activeElement.id === one, id));
const campaign = async (id) => (await node.api.call("GET", `/v1/campaigns/${id}`)).body;
const targetingOf = (stored) => Object.fromEntries(Object.keys(TARGETING).map((name) => [name, stored[name]]));

async function submit(name) {
  await press(name);
  await dialog().waitFor({ state: "hidden" });
}

async function openApp(signed) {
  const app = await (await browser.newContext()).newPage();
  const tag = `<script type="module" src="/engage-ui.js" data-url="${node.url}" data-token="${signed}"></script>`;
  await app.goto(site.add({ tag }));
  return app;
}

async function checkLayout(name, locator) {
  for (const width of WIDTHS) {
    await page.setViewportSize({ width, height: 900 });
    await locator.evaluate((element) => element.scrollIntoView({ block: "start" }));
    await shot(page, `console-targeting-${name}-${width}`);
    assert.ok(await dialog().evaluate((element) => element.scrollWidth <= element.clientWidth), `${name} at ${width}`);
  }
}

test("a targeted survey is built in the editor, and a test saves it as a draft", async () => {
  await press("New campaign…", page);
  await dialog().getByRole("button", { name: /^Satisfaction/ }).click();
  await field("Name").fill("Checkout CSAT");
  await field("ID").fill("csat");
  await field("users with tags").check();
  await field("Tags").fill("seats: >5");
  await press("Start");
  await shows("To compare values, choose “users who match rules”");

  await field("users who match rules").check();
  const audience = group("Audience rules");
  await fillRule(group("Rule 1", audience), ["plan", "is", "pro"]);
  await press("Add a rule", audience);
  await fillRule(group("Rule 2", audience), ["seats", "is more than", "5"]);
  await press("Add a rule", audience);
  await fillRule(group("Rule 3", audience), ["signed_up", "is older than", "30"]);
  await press("Save draft");
  await focused("campaign-match-rules-2-value");
  await field("Value", group("Rule 3", audience)).fill("30 days");
  await shows("Sent to users where plan is pro and seats is more than 5 and signed_up is more than 30 days ago.");
  await field("Percentage of users").fill("10 %");

  await field("after an event").check();
  await field("Event").fill("checkout");
  await field("Number of events").fill("3");
  await press("Add a rule", group("Event rules"));
  await fillRule(group("Rule 1", group("Event rules")), ["total", "is more than", "50,00"]);
  await field("Delay").fill("10 seconds");
  await shows("Shown 10 seconds after the 3rd checkout event where total is more than 50.");
  await field("Attributes to record").fill("plan, seats");
  await checkLayout("audience", dialog().getByText("Audience and schedule"));

  await press("Send me a test");
  await focused("editor-test-user");
  await page.keyboard.type("ann");
  await checkLayout("trigger", group("Show it"));
  assert.deepEqual(await barriers(page, ["wcag2a", "wcag2aa", "wcag21aa"]), []);
  await page.keyboard.press("Enter");
  await shows("Draft saved. Test queued: ann doesn't have your app open.");
  await checkLayout("tested", dialog().getByRole("heading", { name: "Edit csat" }));
  const stored = await campaign("csat");
  assert.deepEqual([stored.state, targetingOf(stored)], ["draft", TARGETING]);
});

test("a test reaches the author's app, and the draft's questions can still change", async () => {
  const app = await openApp(token("ann"));
  await app.getByRole("heading", { name: "How satisfied are you with us?" }).waitFor();

  const { steps } = (await campaign("csat")).engagement;
  await dialog().getByRole("button", { name: /^Add a question/ }).first().click();
  await focused(`campaign-payload-questions-${steps}-title`);
  await page.keyboard.type("Anything else?");
  await press("Send me a test");
  await shows("Draft saved. Test sent to ann.");
  await submit("Save draft");
  const stored = await campaign("csat");
  assert.deepEqual([stored.state, stored.engagement.steps, stored.totals.offered], ["draft", steps + 1, 0]);
  assert.deepEqual(targetingOf(stored), TARGETING);
});

test("a draft is launched from the editor, and a test then saves nothing", async () => {
  await press("Edit…", page);
  await submit("Launch");
  const launched = await campaign("csat");
  assert.deepEqual([launched.state, targetingOf(launched)], ["running", TARGETING]);

  await page.getByRole("button", { name: /^Pause/ }).waitFor();
  await press("Edit…", page);
  await field("Percentage of users").fill("100");
  await press("Send me a test");
  await shows("The test shows the saved version, without your unsaved changes.");
  await press("Change user");
  await field("Your user ID").fill("bob");
  await press("Send me a test");
  await shows("Test queued: bob");
  assert.equal(await field("Percentage of users").inputValue(), "100");
  await submit("Cancel");
  const { revision, percent } = await campaign("csat");
  assert.deepEqual([revision, percent], [launched.revision, 10]);
});

test("a duplicate keeps the targeting, and server errors appear at their fields", async () => {
  await press("Duplicate…", page);
  const audience = group("Audience rules");
  await field("Match", audience).selectOption("any rule");
  await field("Attribute", group("Rule 2", audience)).fill("s".repeat(200));
  await press("Save draft");
  await focused("campaign-match-rules-1-attribute");
  await field("Attribute", group("Rule 2", audience)).fill("seats");
  await field("Event").fill("e".repeat(200));
  await press("Save draft");
  await focused("campaign-trigger-event");
  await field("Event").fill("checkout");

  await press("Edit as JSON", audience);
  assert.equal(JSON.parse(await field("Condition as JSON").inputValue()).$or.length, 3);
  await field("Condition as JSON").fill('{"seats": {"$over": 5}}');
  await press("Save draft");
  await audience.locator(".bad").getByText("$over").waitFor();
  const match = { $not: { plan: "free" } };
  await field("Condition as JSON").fill(JSON.stringify(match));
  await press("Edit as rules", audience);
  await shows("the rule builder can't show this condition");
  await submit("Save draft");
  assert.deepEqual(targetingOf(await campaign("csat-2")), { ...TARGETING, audience: { match } });
});

test("the same rules match token tags and stored attributes", async () => {
  await page.goto(`${node.url}/console#campaigns`);
  await press("New campaign…", page);
  await dialog().getByRole("button", { name: /^Toast/ }).click();
  await field("Title").fill("For teams");
  await field("users who match rules").check();
  await fillRule(group("Rule 1"), ["team", "is", "42"]);
  await press("Add a rule");
  await fillRule(group("Rule 2"), ["spend", "equals", "9,5"]);
  await press("Add a rule");
  await field("Attribute", group("Rule 3")).fill("beta");
  await field("Operator", group("Rule 3")).selectOption("is yes");
  await submit("Start");

  await node.api.call("PATCH", "/v1/users/stored/attributes", { body: { team: 42, spend: 9.5, beta: true } });
  const tags = { team: ["7", "42"], spend: "9.5", beta: "true" };
  for (const signed of [token("stored"), token("tagged", { tags })]) {
    const app = await openApp(signed);
    await app.getByText("For teams").waitFor();
  }
});
