// A survey, from an empty form to the charts of its answers: somebody writes it in the console with a preview beside it, real clients answer, and what they say is counted as it comes.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, afterEach, before, test } from "node:test";
import { complaints, openBrowser, shot } from "./lib/browser.mjs";
import { People } from "./lib/console-people.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY } from "./lib/tokens.mjs";
import { barriers } from "./lib/ui-axe.mjs";
import { until } from "./lib/wait.mjs";

const SIZES = { wide: { width: 1280, height: 800 }, narrow: { width: 390, height: 844 } };
/** There are fewer controls in a form. */
const TABS_MAX = 100;
/** What must hold for people who see, hear or move differently. */
const RULES = ["wcag2a", "wcag2aa", "wcag21aa"];
/** What somebody wrote who hoped that it would be markup. */
const MARKUP = '<img src=x onerror="alert(1)"> & "quick"';

let browser, node, page, unseen, people;

before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  people = new People(node);
  const context = await browser.newContext({ viewport: SIZES.wide, colorScheme: "light" });
  page = await context.newPage();
  unseen = complaints(page);
  await page.goto(`${node.url}/console#campaigns`);
  await page.getByLabel(/API key/).fill(ADMIN_KEY);
  await page.keyboard.press("Enter");
  await page.getByText("No campaigns yet.").waitFor();
});

after(async () => {
  people?.close();
  await Promise.all([browser?.close(), node?.remove()]);
});

afterEach(() =>
  assert.deepEqual(
    // A free id is one that the node doesn't know.
    unseen.filter((text) => !/status of (400|401|404)/.test(text)),
    [],
  ),
);

const dialog = () => page.getByRole("dialog");
/** Each question has the same fields; one of them is open. */
const field = (name) => dialog().getByLabel(name, { exact: true }).filter({ visible: true });
const press = (name) => page.getByRole("button", { name, exact: true }).click();
const preview = () => dialog().getByRole("region", { name: "Preview" });
const question = (title) => page.getByRole("figure", { name: title });
const campaign = async (id) => (await node.api.call("GET", `/v1/campaigns/${id}`)).body;

async function begin(example) {
  await press("New campaign…");
  await dialog().waitFor();
  // What was written before is there again.
  const examples = dialog().getByRole("button", { name: "Examples", exact: true });
  if (await examples.isVisible()) await examples.click();
  await dialog()
    .getByRole("button", { name: new RegExp(`^${example}`) })
    .click();
}

/** A picture of each size, one of them dark; nothing may be wider than the page. */
async function shots(name, options) {
  for (const [size, viewport] of Object.entries(SIZES)) {
    const colorScheme = size === "wide" ? "light" : "dark";
    await page.setViewportSize(viewport);
    await page.emulateMedia({ colorScheme });
    await shot(page, `console-${name}-${size}-${colorScheme}`, options);
    const isWider = () => [document.documentElement, document.getElementById("dialog")].some((one) => one.scrollWidth > one.clientWidth);
    assert.ok(!(await page.evaluate(isWider)), `${name} is wider than a ${size} page`);
  }
  await page.setViewportSize(SIZES.wide);
  await page.emulateMedia({ colorScheme: "light" });
}

test("a survey is written with its preview beside it, and started", async () => {
  await begin("Recommendation");
  await preview().getByText("How likely are you to recommend us").waitFor();
  await field("Question").fill(`Would you recommend ${MARKUP}?`);
  await preview().getByText(`Would you recommend ${MARKUP}?`).waitFor();
  await press("Add a question: single choice");
  await until("the new question is opened", () => page.evaluate(() => document.activeElement.id === "campaign-payload-questions-2-title"));
  await page.keyboard.type("Where did you hear of us?");
  await field("Choice 1").fill("From a friend");
  await field("Choice 2").fill(MARKUP);
  await press("Add a choice");
  await until("the new choice can be written", () => page.evaluate(() => document.activeElement.id === "campaign-payload-questions-2-choices-2-text"));
  await page.keyboard.type("On a fair");
  await preview().getByText("On a fair").waitFor();
  assert.equal(await page.locator("img").count(), 0);
  assert.deepEqual(await barriers(page, RULES), []);
  await shots("survey-new");
  await press("Start");
  await page.getByRole("heading", { name: "nps" }).waitFor();
  const { engagement } = await campaign("nps");
  assert.deepEqual(
    [engagement.steps, engagement.settle_on, engagement.payload.questions.map(({ id }) => id)],
    [3, "completed", ["nps", "main_reason", "where_hear"]],
  );
  assert.deepEqual(
    engagement.payload.questions[2].choices.map(({ id }) => id),
    ["friend", "img_src_x_onerror_alert", "fair"],
  );
});

test("what people answer is counted as it comes, and what they wrote is text", async () => {
  const answers = [
    [10, "Quick"],
    [9, MARKUP],
    [7, null],
    [3, "It costs too much"],
  ];
  for (const [index, [nps, reason]] of answers.entries()) {
    await people.answer(`user-${index}`, "nps", 1, { nps });
    await people.answer(`user-${index}`, "nps", 3, { nps, main_reason: reason, where_hear: index < 3 ? "friend" : "fair" });
  }
  const score = question(/^Would you recommend/);
  await score.getByText("n = 4").waitFor();
  assert.match(await score.textContent(), /NPS 25 /);
  await people.answer("user-4", "nps", 1, { nps: 2 });
  await people.dismiss("user-4", "nps");
  await score.getByText("n = 5").waitFor();
  assert.match(await score.textContent(), /NPS 0 /);
  await question("What is the main reason for that?").getByText(MARKUP, { exact: true }).waitFor();
  assert.equal(await page.locator("main img").count(), 0);
  const bars = question("Where did you hear of us?").getByRole("listitem");
  assert.match(await bars.first().textContent(), /^From a friend 3 75 %/);
  const reach = page.getByRole("figure", { name: "Funnel" });
  await until("the funnel has them, with who left where", async () => /question 2 4 80 % 1 exited here/.test(await reach.textContent()));
  assert.deepEqual(await barriers(page, RULES), []);
  await shots("survey-answers", { fullPage: true });
});

test("all answers are saved as CSV", async () => {
  const [download] = await Promise.all([page.waitForEvent("download"), press("Save as CSV")]);
  assert.equal(download.suggestedFilename(), "responses-nps.csv");
  const lines = (await readFile(await download.path(), "utf8")).trimEnd().split("\r\n");
  assert.equal(lines.length, 6);
  assert.match(lines[0], /,data,attributes,time \(UTC\),where_hear in words$/);
  assert.equal(lines.filter((line) => /,\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,From a friend$/.test(line)).length, 3);
});

test("a running survey is corrected where it is: its words change, its questions and their ids stay", async () => {
  await press("Edit…");
  await dialog().getByText("you can't add, remove or reorder questions").waitFor();
  assert.equal(
    await dialog()
      .getByRole("button", { name: /^(Remove|Move up|Add a) question/ })
      .count(),
    0,
  );
  await field("Question").fill("Would you recommend us?");
  await field("Translate into").selectOption("de");
  await field("Question, German").fill("Würden Sie uns empfehlen?");
  await preview().getByText("Würden Sie uns empfehlen?").waitFor();
  const before = await campaign("nps");
  await press("Save");
  await dialog().waitFor({ state: "hidden" });
  const { engagement, revision } = await campaign("nps");
  const { questions } = engagement.payload;
  assert.equal(revision, before.revision + 1);
  assert.deepEqual(questions[0].title, { en: "Would you recommend us?", de: "Würden Sie uns empfehlen?" });
  assert.deepEqual(questions.slice(1), before.engagement.payload.questions.slice(1));
  await question("Would you recommend us?").getByText("n = 5").waitFor();
});

test("what the node refuses stands at its field, also where that is folded away", async () => {
  await page.getByRole("link", { name: "All campaigns" }).click();
  await begin("Recommendation");
  assert.equal(await field("ID").inputValue(), "nps-2");
  await press("Add a question: info");
  await until("the new question is opened", () => page.evaluate(() => document.activeElement.id === "campaign-payload-questions-2-title"));
  await page.keyboard.type("Read on");
  await field("Link URL").fill("javascript:alert(1)");
  await dialog().locator("summary", { hasText: "How likely" }).click();
  await until("the other one is folded away", async () => (await field("Link URL").count()) === 0);
  await press("Start");
  await until("the field is pointed to", () => page.evaluate(() => document.activeElement.id === "campaign-payload-questions-2-href"));
  assert.ok((await field("Link URL").getAttribute("aria-describedby")).includes("campaign-payload-questions-2-href-said"));
  assert.ok((await page.locator("#campaign-payload-questions-2-href-said").textContent()) !== "");
  await shot(page, "console-survey-fault-wide-light");
  await field("Link URL").fill("/more");
  await press("Cancel");
});

test("Enter in a line starts no campaign", async () => {
  const asked = [];
  const note = (request) => asked.push(new URL(request.url()).pathname);
  page.on("request", note);
  await begin("Poll");
  await field("Question").press("Enter");
  await field("Question").fill("Mine?");
  await preview().getByText("Mine?").waitFor();
  page.off("request", note);
  assert.deepEqual(asked.filter((path) => path.startsWith("/v1/campaigns/")), []);
  assert.equal((await node.api.call("GET", "/v1/campaigns/poll")).status, 404);
  await press("Cancel");
});

test("a phone and a keyboard are enough", async () => {
  await page.goto(`${node.url}/console#campaigns`);
  // What was written before is gone with that.
  await page.reload();
  await page.setViewportSize(SIZES.narrow);
  const key = (name) => page.keyboard.press(name);
  const focused = () => page.evaluate(() => document.activeElement.getAttribute("aria-label") ?? document.activeElement.textContent);
  const tabTo = async (name) => {
    for (let tabs = 0; !(await focused()).startsWith(name); tabs += 1) {
      assert.ok(tabs < TABS_MAX, `${name} can't be reached`);
      await key("Tab");
    }
  };
  await page.getByRole("button", { name: "New campaign…" }).focus();
  await key("Enter");
  await dialog().getByText("Poll").waitFor();
  await tabTo("Poll");
  await key("Enter");
  await preview().getByText("What should we build next?").waitFor();
  const below = await preview().boundingBox();
  assert.ok(below.y > (await field("Question").boundingBox()).y, "the preview stands below");
  await press("Add a question: text");
  await until("the new question is opened", () => page.evaluate(() => document.activeElement.id === "campaign-payload-questions-1-title"));
  await page.keyboard.type("Why that?");
  await tabTo("Move up question 2");
  await key("Enter");
  await until("it is the first", async () => /^1 Why that/.test(await dialog().locator("summary").first().textContent()));
  assert.equal(await page.evaluate(() => document.activeElement.closest("details")?.open), true, "the focus stays with it");
  await key("Escape");
  await dialog().waitFor({ state: "hidden" });
  await press("New campaign…");
  assert.equal(await field("Question").inputValue(), "Why that?", "Escape loses nothing that was typed");
  await press("Start");
  await page.getByRole("heading", { name: "poll" }).waitFor();
  assert.deepEqual(
    (await campaign("poll")).engagement.payload.questions.map(({ id }) => id),
    ["why", "build_next"],
  );
  await page.setViewportSize(SIZES.wide);
});

test("a question that is moved keeps the ways that led to it, and says which of them lead nowhere", async () => {
  await page.getByRole("link", { name: "All campaigns" }).click();
  await begin("Recommendation");
  await dialog().getByText("Branching").filter({ visible: true }).click();
  await press("Add a rule");
  const to = () => field("go to");
  await to().selectOption({ index: 0 });
  await press("Move down question 1");
  await dialog().getByText("a rule has no valid target").waitFor();
  assert.match(await to().locator("option:checked").textContent(), /^ignored: 1 comes earlier$/);
  await shot(page, "console-survey-moved");
  await to().selectOption("end");
  await until("the warning has gone", async () => (await dialog().getByText("a rule has no valid target").count()) === 0);
  await until("the focus is where it was", () => page.evaluate(() => document.activeElement.id === "campaign-payload-questions-1-next-0-to"));
  await page.keyboard.press("Escape");
});

test("what somebody is writing outlives a key that was taken out, and a reload asks before it takes it", async () => {
  await begin("Poll");
  await field("Question").fill("Mine?");
  await page.route("**/v1/cluster", (route) => route.fulfill({ status: 401, contentType: "application/problem+json", json: { code: "unauthorized" } }));
  await page.getByText("This key is no longer valid.").waitFor();
  await page.unroute("**/v1/cluster");
  await page.getByLabel(/API key/).fill(ADMIN_KEY);
  await page.keyboard.press("Enter");
  await press("New campaign…");
  assert.equal(await field("Question").inputValue(), "Mine?");
  const asked = page.waitForEvent("dialog");
  const reloaded = page.reload();
  const question = await asked;
  assert.equal(question.type(), "beforeunload");
  await question.accept();
  await reloaded;
});
