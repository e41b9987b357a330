// The results page, ending and deleting a campaign, and exporting and erasing a user, on a real node.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, afterEach, before, test } from "node:test";
import { complaints, openBrowser, shot } from "./lib/browser.mjs";
import { People } from "./lib/console-people.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY } from "./lib/tokens.mjs";
import { barriers } from "./lib/ui-axe.mjs";
import { until } from "./lib/wait.mjs";

const WIDE = { width: 1280, height: 800 };
const NARROW = { width: 390, height: 844 };
const MARKUP = "<img src=x onerror=alert(1)>";
const SURVEY = {
  kind: "survey",
  questions: [
    { id: "ces", type: "rating", score: "ces", title: "Was it easy?" },
    { id: "via", type: "one", title: "Where?", choices: ["web", "app"].map((id) => ({ id, text: `In the ${id}` })) },
    { id: "why", type: "text", title: "Why?" },
  ],
};
const INVALID_RATINGS = [9999, "n/a", [3, 4], { toString: 1 }];

let browser, node, people, page, errors;
const requests = [];

before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  people = new People(node);
  await putCampaign(node, "effort");
  await respond("ann", { plan: "pro", team: ["red", "blue"] }, { ces: 7, via: "web", why: MARKUP });
  await respond("bob", { plan: "pro" }, { ces: 6, via: "app", why: "=1+1" });
  await respond("cy", { plan: MARKUP }, { ces: 2, via: "web", why: null });
  for (const [index, ces] of INVALID_RATINGS.entries()) await respond(`odd-${index}`, {}, { ces, via: ces, why: [ces] });
  // The browser's date differs from the UTC date for most of the day.
  const context = await browser.newContext({ viewport: WIDE, colorScheme: "light", timezoneId: "Pacific/Kiritimati" });
  page = await context.newPage();
  errors = complaints(page);
  page.on("request", (request) => requests.push(new URL(request.url())));
  await logIn(node, "#campaigns/effort");
});

after(async () => {
  people?.close();
  await Promise.all([browser?.close(), node?.remove()]);
});

afterEach(() =>
  assert.deepEqual(
    errors.filter((text) => !/status of (400|404)/.test(text)),
    [],
  ),
);

async function putCampaign({ api }, id, more = {}) {
  const engagement = { payload: SURVEY, steps: 3, settle_on: "completed" };
  const { status, body } = await api.call("PUT", `/v1/campaigns/${id}`, { body: { engagement, audience: "everyone", ...more } });
  assert.ok(status < 300, JSON.stringify(body));
}

async function respond(user, tags, data) {
  people.setTags(user, tags);
  await people.answer(user, "effort", 3, data);
}

async function logIn({ url }, hash) {
  await page.goto(`${url}/console${hash}`);
  await page.getByLabel(/API key/).fill(ADMIN_KEY);
  await page.keyboard.press("Enter");
  await page.getByRole("navigation", { name: "Views" }).waitFor();
}

const open = (hash) => page.goto(`${node.url}/console${hash}`);
const button = (name) => page.getByRole("button", { name, exact: true });
const field = (name) => page.getByLabel(name, { exact: true });
const figure = (name) => page.getByRole("figure", { name, exact: true });
const dialog = () => page.getByRole("dialog");
const campaign = async () => (await node.api.call("GET", "/v1/campaigns/effort")).body;

/** Waits until a figure's table has these rows. */
async function expectRows(name, expected) {
  const rows = () =>
    figure(name)
      .locator("tbody tr")
      .evaluateAll((all) => all.map((row) => [...row.cells].map((cell) => cell.textContent).join(" | ")));
  await until(
    async () => `${name} has ${expected}, not ${await rows()}`,
    async () => JSON.stringify(await rows()) === JSON.stringify(expected),
  );
}

async function download(label) {
  const [file] = await Promise.all([page.waitForEvent("download"), button(label).click()]);
  return { name: file.suggestedFilename(), text: await readFile(await file.path(), "utf8") };
}

async function confirmByTyping(text, verb) {
  await dialog().getByLabel(/to confirm/).fill(text);
  await button(verb).click();
}

/** Checks accessibility and width at both sizes, and takes screenshots. */
async function checkLayout(name) {
  assert.deepEqual(await barriers(page, ["wcag2a", "wcag2aa", "wcag21aa"]), []);
  for (const viewport of [NARROW, WIDE]) {
    await page.setViewportSize(viewport);
    await page.evaluate(() => window.scrollTo(0, 0));
    await shot(page, `console-${name}-${viewport.width}`, { fullPage: true });
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= document.documentElement.clientWidth));
  }
}

test("invalid answers are counted and affect no score", async () => {
  await figure("Was it easy?").getByText("CES 5 mean out of 7, n = 3").waitFor();
  await figure("Was it easy?").getByText("3 answers, 4 invalid").waitFor();
  await figure("Where?").getByText("3 answers, 4 invalid").waitFor();
  await figure("Why?").getByText("2 answers, 1 skipped, 4 invalid").waitFor();
  await figure("Why?").getByText(MARKUP, { exact: true }).waitFor();
  assert.equal(await figure("Why?").getByRole("listitem").count(), 2);
  await page.getByText("Newest responses").click();
  await page.getByRole("row", { name: /odd-0/ }).getByText("9999").first().waitFor();
  assert.equal(await page.locator("main img").count(), 0);
  await page.getByText("Newest responses").click();
});

test("the page never downloads all responses", () => {
  const lists = requests.filter(({ pathname }) => /\/(answers|responses)$/.test(pathname));
  assert.deepEqual([...new Set(lists.map(({ pathname, search }) => pathname + search))], ["/v1/campaigns/effort/responses?limit=1000"]);
});

test("results are split by an attribute", async () => {
  assert.deepEqual(await field("Attribute").locator("option").allTextContents(), ["None", "plan", "team"]);
  await field("Attribute").selectOption("plan");
  await expectRows("Split by attribute", ["(not set) | – | 4 | 0 | 4", "pro | 6.5 | 2 | 2 | 0", `${MARKUP} | 2 | 1 | 1 | 0`]);
  await checkLayout("results");
  await figure("Split by attribute").getByLabel("Question").selectOption("via");
  await field("Attribute").selectOption("team");
  const member = "100 % | 0 % | 1 | 1 | 0";
  await expectRows("Split by attribute", ["(not set) | 50 % | 50 % | 6 | 2 | 4", `blue | ${member}`, `red | ${member}`]);
});

test("a refresh keeps the selections and the focus", async () => {
  await field("Date range").selectOption("Last 7 days");
  await field("Interval").selectOption("Week");
  await field("Attribute").focus();
  await respond("dee", {}, { ces: 1, via: "app", why: "Slow" });
  await figure("Was it easy?").getByText("CES 4 mean out of 7, n = 4").waitFor();
  await figure("Split by attribute").getByRole("row", { name: "(not set) 33 % 67 % 7" }).waitFor();
  const values = await Promise.all(["Date range", "Interval", "Attribute"].map((name) => field(name).inputValue()));
  assert.deepEqual(values, ["week", "week", "team"]);
  assert.equal(await page.evaluate(() => document.activeElement.id), "split-by");
});

test("the date range filters the results and the CSV by UTC day", async () => {
  await field("From").fill("2020-01-01");
  await field("To").fill("31 Jan 2020");
  await page.getByText(/^Read as from .*1 Jan 2020.* until .*1 Feb 2020/).waitFor();
  await page.getByText("0 responses", { exact: true }).waitFor();
  assert.equal(await field("Date range").inputValue(), "custom");
  assert.match(await figure("Funnel").textContent(), /question 1 8 /, "the funnel ignores the range");
  const { name, text } = await download("Save as CSV");
  assert.equal(name, "responses-effort-from-2020-01-01-to-2020-01-31.csv");
  assert.equal(text.trimEnd().split("\r\n").length, 1);
  const { search } = requests.findLast(({ pathname, searchParams }) => pathname.endsWith("/responses") && !searchParams.has("limit"));
  assert.equal(search, `?from=${Date.UTC(2020, 0, 1)}&to=${Date.UTC(2020, 1, 1)}`);
});

test("a reversed date range is explained", async () => {
  await field("From").fill("2020-02-01");
  await page.getByRole("alert").getByText("The From date (2020-02-01) is after the To date (2020-01-31).").waitFor();
  assert.ok(await button("Save as CSV").isDisabled());
  assert.equal(await figure("Was it easy?").count(), 0);
  assert.equal(await page.evaluate(() => document.activeElement.id), "range-from");
  await field("Date range").selectOption("All time");
  await page.getByText("8 responses", { exact: true }).waitFor();
});

test("the CSV has every round and a column per attribute", async () => {
  await putCampaign(node, "effort", { again: true });
  await until("ann is asked again", async () => (await node.api.delivery("ann", "effort")).state === "offered");
  await people.answer("ann", "effort", 3, { ces: 4, via: "app", why: "Second round" });
  const { name, text } = await download("Save as CSV");
  const [header, ...rows] = text.trimEnd().split("\r\n");
  assert.equal(name, "responses-effort.csv");
  assert.match(header, /,ces,via,why,.*attributes\.plan,attributes\.team,/);
  assert.equal(rows.length, 9);
  assert.equal(rows.filter((row) => row.startsWith("ann,")).length, 2);
  assert.match(text, /,"?'=1\+1/);
});

test("the trend table counts every response", async () => {
  await field("Interval").selectOption("Month");
  await button("Trend as a table").click();
  // The responses fall into two periods if the month changes during the test.
  await until("the trend has all responses", async () => {
    const counts = await figure("Trend").locator("tbody td:nth-child(3)").allTextContents();
    return counts.reduce((sum, count) => sum + Number(count), 0) === 9;
  });
  assert.match(await figure("Trend").getByRole("rowheader").first().textContent(), /^\d{4}-\d\d$/);
  await button("Trend as a table").click();
});

test("the trend chart can be read with the keyboard", async () => {
  // A node stamps responses with its own clock, so earlier periods have to be simulated.
  const group = (period, responses, score) => ({
    period,
    value: null,
    responses,
    questions: { ces: { count: score === null ? 0 : responses, invalid: 0, counts: {}, score } },
  });
  const groups = [group("2026-W51", 12, 3.5), group("2026-W52", 30, 4.25), group("2026-W53", 2, null), group("2027-W03", 21, 6)];
  await page.route(/interval=week/, (route) => route.fulfill({ json: { groups, attributes: [], progress: {} } }));
  await field("Interval").selectOption("Week");
  const chart = figure("Trend").getByRole("slider");
  const expectValue = (text) => until(text, async () => (await chart.getAttribute("aria-valuetext")).startsWith(text));
  await page.mouse.move(0, 0);
  await chart.press("End");
  await expectValue("2027-W03: CES 6, Responses 21");
  await chart.press("ArrowLeft");
  await expectValue("2026-W53: CES –, Responses 2");
  await chart.press("Home");
  await expectValue("2026-W51: CES 3.5, Responses 12");
  await checkLayout("results-trend");
  await page.unroute(/interval=week/);
  await field("Interval").selectOption("Day");
});

test("a split with too many values shows the node's error", async () => {
  await putCampaign(node, "wide");
  const PER_USER = 16;
  await Promise.all(
    Array.from({ length: 32 }, (_, user) => {
      people.setTags(`wide-${user}`, { org: Array.from({ length: PER_USER }, (_, index) => `o${user * PER_USER + index}`) });
      return people.answer(`wide-${user}`, "wide", 3, { ces: 4 });
    }),
  );
  const { status, body } = await node.api.call("GET", "/v1/campaigns/wide/summary?by=org");
  assert.equal(status, 400);
  await open("#campaigns/wide");
  await field("Attribute").selectOption("org");
  await figure("Split by attribute").getByText(body.detail).waitFor();
  await figure("Was it easy?").getByText("n = 32").waitFor();
});

test("End keeps the results", async () => {
  await open("#campaigns/effort");
  await page.getByRole("heading", { name: "effort" }).waitFor();
  await button("End…").click();
  await dialog().getByText("The results are kept").waitFor();
  await button("End campaign").click();
  await button("Close").click();
  await page.getByText("This campaign was ended manually. Its results are kept").waitFor();
  const { state, deleted_at: deletedAt, responses } = await campaign();
  assert.deepEqual([state, deletedAt, responses], ["ended", null, 9]);
  await page.getByText("9 responses", { exact: true }).waitFor();
});

test("a user is exported and erased", async () => {
  await open("#users/bob");
  await page.getByRole("heading", { name: "Devices" }).waitFor();
  const { name, text } = await download("Export");
  assert.equal(name, "user-bob.json");
  assert.equal(JSON.parse(text).responses[0].data.why, "=1+1");
  people.disconnect("bob");
  await button("Erase…").click();
  await dialog().getByText(/earlier backups, exported files or data that webhook receivers already have/).waitFor();
  await confirmByTyping("bob", "Erase user");
  await dialog().getByText("Erased bob.", { exact: true }).waitFor();
  await button("Close").click();
  await page.getByText("User bob was not found").waitFor();
  await button("Export").click();
  await page.getByText("No data is stored about bob.").waitFor();
  assert.equal((await campaign()).responses, 8);
});

test("a user with only past outcomes is exported and erased", async (t) => {
  const brief = await startNode({ settings: { "window.length": "1s", "window.carry": "0s" } });
  t.after(async () => {
    await page.goto("about:blank");
    await brief.remove();
  });
  await brief.api.publish("gone", { id: "note", payload: {}, ttl: "1s" });
  await until("the ledger has dropped the user", async () => (await brief.api.user("gone")) === null);
  await logIn(brief, "#users/gone");
  await page.getByText("User gone was not found").waitFor();
  assert.ok(JSON.parse((await download("Export")).text).outcomes.length > 0);
  await checkLayout("past-user");
  await button("Erase…").click();
  await confirmByTyping("gone", "Erase user");
  await button("Close").click();
  assert.equal((await brief.api.call("GET", "/v1/users/gone/export")).status, 404);
});

test("erasing a merged ID shows the node's warning", async () => {
  await node.api.publish("visitor", { id: "note", payload: {} });
  assert.equal((await node.api.call("POST", "/v1/users/zoë/merge", { body: { from: "visitor" } })).status, 200);
  await open("#users/visitor");
  await page.getByText("This user was merged into").waitFor();
  await button("Erase…").click();
  await dialog().getByText("Erasing it does not erase that user.").waitFor();
  await confirmByTyping("visitor", "Erase user");
  await dialog().getByText(/^Erased visitor\. Warning: .*zoë/).waitFor();
  await button("Close").click();
});

test("Delete says how many responses will be lost", async () => {
  await node.api.call("PATCH", "/v1/campaigns/wide", { body: { ended: true } });
  await open("#campaigns/effort");
  await page.getByText("8 responses", { exact: true }).waitFor();
  await button("Delete…").click();
  await dialog().getByText(/^8 responses will be permanently lost after the retention period/).waitFor();
  assert.ok(await button("Delete campaign").isDisabled());
  await shot(page, "console-campaign-delete");
  await confirmByTyping("effort", "Delete campaign");
  await button("Close").click();
  await page.getByText(/^This campaign was deleted on /).waitFor();
  assert.equal(await button("Delete…").count(), 0);
  await page.getByRole("link", { name: "All campaigns" }).click();
  const badges = () => page.locator(".campaign .badge").allTextContents();
  await until("the list tells the two apart", async () => (await badges()).join() === "ended,deleted");
});

test("a full response store is shown on the campaign pages", async (t) => {
  const small = await startNode({ settings: { "responses.max_bytes": "64KiB" } });
  const crowd = new People(small);
  t.after(async () => {
    await page.goto("about:blank");
    crowd.close();
    await small.remove();
  });
  await putCampaign(small, "big");
  // Everyone has the survey open before the store fills up, because open deliveries can still finish.
  const users = Array.from({ length: 20 }, (_, index) => `user-${index}`);
  await Promise.all(users.map((user) => crowd.answer(user, "big", 0)));
  await Promise.all(users.map((user) => crowd.answer(user, "big", 3, { ces: 4, why: "long ".repeat(780) })));
  await logIn(small, "#campaigns/big");
  await page.getByText("not being offered to more users, because the response store is full").waitFor();
  await page.getByText(/^The response store is full \(/).waitFor();
  await page.getByRole("link", { name: "All campaigns" }).click();
  await page.locator(".campaign").getByText("blocked").waitFor();
  await page.getByText(/^The response store is full \(/).waitFor();
  await checkLayout("store-full");
});
