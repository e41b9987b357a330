// Campaigns in the console: a list of people becomes a campaign, people answer it, and whoever runs it follows, edits, pauses and takes it back.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, afterEach, before, test } from "node:test";
import { Refused } from "../../web/console/api.js";
import { bodyOf, usersOf, valuesOf } from "../../web/console/campaign-values.js";
import { othersOf, stagesOf, whyNot } from "../../web/console/campaigns.js";
import { readJson } from "../../web/console/json-text.js";
import { PART, listUsers, listedWords } from "../../web/console/listing.js";
import { chosen, pasted } from "../../web/console/pasted-users.js";
import { complaints, openBrowser, shot } from "./lib/browser.mjs";
import { Member } from "./lib/crowd.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY, token } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const SIZES = { wide: { width: 1440, height: 900 }, narrow: { width: 360, height: 780 } };
/** What somebody wrote who hoped that it would be markup. */
const WORDS = '<img src=x onerror="alert(1)"> & "quick"';

let browser, node, page, unseen;
const members = new Map();

before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  const context = await browser.newContext({ viewport: SIZES.wide, colorScheme: "light" });
  page = await context.newPage();
  unseen = complaints(page);
  await page.goto(`${node.url}/console`);
  await page.getByLabel(/API key/).fill(ADMIN_KEY);
  await page.keyboard.press("Enter");
  await page.getByRole("navigation", { name: "Views" }).waitFor();
});

after(async () => {
  for (const member of members.values()) member.close();
  await Promise.all([browser?.close(), node?.remove()]);
});

afterEach(() =>
  assert.deepEqual(
    unseen.filter((text) => !/status of (400|403|404|409|410|503)/.test(text)),
    [],
  ),
);

/** Somebody is there, is offered a campaign, and does its steps up to this one. */
async function act(user, id, step, data) {
  if (!members.has(user)) members.set(user, await Member.join(node, user, { device: "phone", acks: false }));
  await until(`${user} is offered ${id}`, () => members.get(user).offered.includes(id));
  const { body: delivery } = await node.api.call("GET", `/v1/users/${user}/engagements/${id}`);
  const messages = [{ type: "ack", id, window: delivery.window, step, data }];
  const answer = await fetch(`${node.url}/v1/messages`, { method: "POST", body: JSON.stringify({ token: token(user), device: "phone", messages }) });
  assert.ok(answer.ok, await answer.text());
}

async function shots(name) {
  for (const [size, viewport] of Object.entries(SIZES)) {
    await page.setViewportSize(viewport);
    for (const colorScheme of ["light", "dark"]) {
      await page.emulateMedia({ colorScheme });
      await shot(page, `console-${name}-${size}-${colorScheme}`);
    }
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= document.documentElement.clientWidth), `${name} is wider than a ${size} page`);
  }
  await page.setViewportSize(SIZES.wide);
  await page.emulateMedia({ colorScheme: "light" });
}

const goTo = (view) => page.getByRole("navigation", { name: "Views" }).getByRole("link", { name: view }).click();
const press = (name) => page.getByRole("button", { name, exact: true }).click();
const dialog = () => page.getByRole("dialog");
/** Opens the limits, or folds them away. */
const unfold = () => dialog().getByText("Limits, repeats and priority").click();
const item = (id) => page.getByRole("listitem").filter({ has: page.getByRole("heading", { name: id }) });
const reach = () => page.getByRole("figure", { name: "Funnel" });

test("a campaign is made for people out of a spreadsheet, and what is wrong in the form is said where it is", async () => {
  await goTo("Campaigns");
  await page.getByText("A campaign delivers a survey").waitFor();
  await press("New campaign…");
  await dialog()
    .getByRole("button", { name: /^Custom JSON/ })
    .click();
  await dialog().getByLabel("ID").fill("nps");
  await page.keyboard.press("Escape");
  await dialog().waitFor({ state: "hidden" });
  await press("New campaign…");
  assert.equal(await dialog().getByLabel("ID").inputValue(), "nps", "Escape loses nothing that was typed");
  await dialog().getByLabel("Payload").fill('{\n  "title": "Would you recommend us?"\n  "scale": 10\n}');
  await dialog().getByText("Line 3, column 3: expected a comma or }.").waitFor();
  await press("Go to error");
  assert.equal(await page.evaluate(() => document.activeElement.value.slice(0, document.activeElement.selectionStart).split("\n").length), 3);
  await press("Start");
  await dialog().getByRole("alert").getByText("Fix the error above").waitFor();
  await dialog().getByLabel("Payload").fill('{\n  "title": "Would you recommend us?",\n  "scale": 10\n}');
  await dialog().getByLabel("Steps").fill("3");
  await dialog().getByLabel("a list of users").check();
  await dialog().getByLabel("Users", { exact: true }).fill('"user_id","name"\n"ann","Ann ""A"" Arbor"\n"bob","Bob, senior"\n"carl","Carl"\n"..","nobody"\n');
  await dialog().getByText("4 users: ann, bob, carl and ..").waitFor();
  await unfold();
  await dialog().getByLabel("Spacing").fill("7d");
  await unfold();
  await shots("campaign-new");
  await press("Start");
  await until("the field that the node refuses is pointed to", () => page.evaluate(() => document.activeElement.id === "campaign-spacing"));
  await dialog().getByLabel("Group").fill("survey");
  await press("Start");
  await dialog().getByText("Added 3 users.").waitFor();
  await dialog().getByText("Could not add 1 user").waitFor();
  await until("who has no mouse goes on", () => page.evaluate(() => document.activeElement.textContent === "Close"));
  await press("Close");
  await page.getByRole("heading", { name: "nps" }).waitFor();
  assert.ok(page.url().endsWith("#campaigns/nps"));
});

test("how far people came is followed, as a funnel and as a table, and what they wrote is text", async () => {
  await act("ann", "nps", 3, { score: 9, why: WORDS });
  await act("bob", "nps", 1, { score: 3 });
  await until("both are counted", async () => /reached 2/.test(await reach().textContent()));
  await page.getByRole("row", { name: /ann/ }).waitFor();
  assert.equal(await page.getByRole("row", { name: /ann/ }).locator("td.answers dd").last().textContent(), WORDS);
  assert.equal(await page.locator("main img").count(), 0);
  await shots("campaign");
  await press("Funnel as a table");
  const cells = await reach().getByRole("row", { name: "completed" }).getByRole("cell").allTextContents();
  assert.deepEqual(cells, ["1", "50 %", "100 %"]);
  await press("Funnel as a table");
});

test("all answers are saved as CSV, and the outcomes of the past are a step away", async () => {
  const [download] = await Promise.all([page.waitForEvent("download"), press("Save as CSV")]);
  assert.equal(download.suggestedFilename(), "responses-nps.csv");
  const lines = (await readFile(await download.path(), "utf8")).trimEnd().split("\r\n");
  assert.equal(lines.length, 3);
  await page.getByText("Saved.").waitFor();
  await page.getByRole("link", { name: "Past outcomes" }).click();
  await page.getByRole("heading", { name: "Past outcomes" }).waitFor();
  assert.equal(await page.getByLabel("Engagement", { exact: true }).inputValue(), "nps");
  await page.goBack();
});

test("it is edited where it is open, unless somebody else was faster", async () => {
  await press("Edit…");
  await dialog().getByText("1 user has an unfinished offer. It updates in place").waitFor();
  await dialog().getByLabel("Payload").fill('{"title": "How likely would you recommend us?"}');
  await dialog().getByLabel("Show again to users who completed").check();
  await unfold();
  await dialog().getByLabel("completed", { exact: true }).fill("5000");
  await shots("campaign-edit");
  const [request] = await Promise.all([page.waitForRequest((one) => one.method() === "PUT"), press("Save")]);
  const { again, engagement, audience, stop_after: stop } = request.postDataJSON();
  assert.deepEqual([again, engagement.steps, engagement.group, audience, stop], [true, 3, "survey", "listed", { completed: 5000 }]);
  await dialog().waitFor({ state: "hidden" });
  await page.getByText("5,000 completed").waitFor();
});

test("what somebody else has changed meanwhile is not undone", async () => {
  await press("Edit…");
  await page.getByRole("dialog", { name: "Edit nps" }).waitFor();
  const changed = { ...(await page.evaluate(readOne, ADMIN_KEY)), revision: 99 };
  await page.route("**/v1/campaigns/nps", (route) => route.fulfill({ json: changed }));
  await dialog().getByLabel("Payload").fill('{"title": "Mine"}');
  await press("Save");
  await dialog().getByRole("alert").getByText("Someone else changed this campaign").waitFor();
  assert.equal(await dialog().getByLabel("Payload").inputValue(), '{"title": "Mine"}', "who was slower loses nothing");
  await press("Discard changes");
  await press("Cancel");
  await page.unroute("**/v1/campaigns/nps");
});

/** Reads a campaign from within the page. */
const readOne = (key) => fetch("v1/campaigns/nps", { headers: { authorization: `Bearer ${key}` } }).then((answer) => answer.json());

test("it is paused, goes on, and is taken back once somebody who knows how many have it open confirms that", async () => {
  const head = page.locator("main section").first();
  await press("Pause");
  await head.getByText("paused", { exact: true }).waitFor();
  await press("Resume");
  await head.getByText("running", { exact: true }).waitFor();
  await press("Add users…");
  await dialog().getByLabel("Users", { exact: true }).fill("carl, dora");
  await press("Add users");
  await dialog().getByText("Added 1 user. Skipped 1 user already on the list.").waitFor();
  await press("Close");
  await press("End…");
  const { open } = (await page.evaluate(readOne, ADMIN_KEY)).totals;
  assert.ok(open > 0);
  await dialog()
    .getByText(new RegExp(`^${open} (user has|users have) an unfinished offer`))
    .waitFor();
  await shot(page, "console-campaign-take-back-wide-light");
  await page.keyboard.press("Escape");
  await dialog().waitFor({ state: "hidden" });
  await head.getByText("running", { exact: true }).waitFor();
  await press("End…");
  await press("End campaign");
  await dialog()
    .getByText(/It was offered \d times and was completed 1 time\./)
    .waitFor();
  await press("Close");
  await page.getByText("This campaign was ended manually.").waitFor();
  assert.equal(await page.getByRole("button", { name: "Pause" }).count(), 0);
});

test("the list has the newest first, with how far people came", async () => {
  await press("Duplicate…");
  // The answers of the one before stand under its id.
  assert.equal(await dialog().getByLabel("ID").inputValue(), "nps-2");
  await dialog().getByLabel("ID").fill("tour / 2 ü");
  await dialog().getByLabel("users with tags").check();
  await dialog().getByLabel("Tags", { exact: true }).fill("lang = de\nplan: pro, team");
  await dialog().getByLabel("Start").fill("2099-01-02T03:04");
  await press("Start");
  await page.getByRole("heading", { name: "tour / 2 ü" }).waitFor();
  await page.getByRole("link", { name: "All campaigns" }).click();
  await item("nps")
    .getByText(/^Not completed: \d withdrawn\.$/)
    .waitFor();
  await item("tour / 2 ü").getByText("starts 2 Jan 2099, 03:04").waitFor();
  await item("tour / 2 ü").getByText("for users with lang de and plan pro or team").waitFor();
  assert.deepEqual(await page.locator("main h3").allTextContents(), ["tour / 2 ü", "nps"]);
  await shots("campaigns");
  await page.getByLabel("Filter campaigns").fill("ended");
  await item("tour / 2 ü").waitFor({ state: "detached" });
  await page.getByLabel("Filter campaigns").fill("");
  await item("tour / 2 ü").getByRole("link").click();
  await page.getByRole("heading", { name: "tour / 2 ü" }).waitFor();
  await page.reload();
  await page.getByRole("heading", { name: "tour / 2 ü" }).waitFor();
});

test("the figures stay while the node can't say them, and an earlier version and a key that is not enough are told kindly", async () => {
  await goTo("Campaigns");
  await item("nps").waitFor();
  const problem = (status, code, detail) => (route) => route.fulfill({ status, contentType: "application/problem+json", json: { code, detail } });
  await page.route("**/v1/campaigns", problem(503, "unavailable", "shard 1 has no leader"));
  await page.getByText("Could not load campaigns: shard 1 has no leader.").waitFor();
  await item("nps").waitFor();
  await page.unroute("**/v1/campaigns");
  await page.getByText("Could not load").waitFor({ state: "detached" });
  await page.route("**/v1/campaigns", problem(403, "forbidden", "this needs a key of role read"));
  await page.getByText("Your key can't view campaigns").waitFor();
  await page.unroute("**/v1/campaigns");
  await page.route("**/v1/campaigns", problem(404, "not_found", "there is no such route"));
  await page.getByText("older version that does not support campaigns").waitFor();
  await page.unroute("**/v1/campaigns");
  await page.goto(`${node.url}/console#campaigns/nobody`);
  await page.getByText("Campaign nobody was not found.").waitFor();
});

test("campaigns are asked for only while they are shown", async () => {
  const asked = [];
  page.on("request", (request) => asked.push(new URL(request.url()).pathname));
  await goTo("Operations");
  const looks = () => asked.filter((path) => path === "/v1/cluster").length;
  const before = looks();
  await until("the page has looked on", () => looks() > before + 4);
  assert.ok(asked.filter((path) => path.startsWith("/v1/campaigns")).length <= 1, "one may have been on its way");
});

test("JSON that is wrong is told with its place, and all that is right is read", () => {
  const place = (text) => (({ line, column, said }) => `${line}:${column} ${said}`)(readJson(text));
  assert.deepEqual(readJson('\ufeff{"a": [1, -2.5e3, null, "\\n"], "b": {}}').value, { a: [1, -2500, null, "\n"], b: {} });
  assert.equal(place('{"a": 1,\n}'), "2:1 trailing comma before }");
  assert.equal(place("{“a”: 1}"), '1:2 strings must use straight double quotes: "…"');
  assert.equal(place('{\n"a": "b\n}'), "2:6 this string has no closing quote");
  assert.equal(place('{"a": [1}'), "1:9 expected a comma or ]");
  assert.equal(place('{"a": 1'), "1:8 missing closing }");
  assert.equal(place('{"order": 12345678901234567891}'), "1:11 this number is too long for browsers to store exactly; put it in quotes");
});

test("people are found in what is copied and saved from anywhere", () => {
  const ids = (text) => pasted(text).ids;
  for (const text of [
    "ann\nbob\n",
    "ann, bob",
    '"ann","bob"',
    "User ID\r\nann\r\nbob",
    "External ID\nann\nbob",
    "\ufeffuser\tname\nann\tA\nbob\tB",
    'name;"user"\n"A; a";ann\nB;bob',
    "ann,\nbob,\n",
    "ann\nann\n\nbob",
  ])
    assert.deepEqual(ids(text), ["ann", "bob"], JSON.stringify(text));
  assert.deepEqual(ids('"o""hara"\n\'+491234'), ['o"hara', "+491234"], "what our own files have put before a sign is taken away");
  const table = pasted("ann,Ann\nbob,Bob");
  assert.deepEqual([table.column, table.ids], ["", []], "it is asked where the ids are");
  assert.deepEqual([chosen(table, { column: "0" }).ids, chosen(table, { column: "all" }).ids.length], [["ann", "bob"], 4]);
  assert.match(pasted('"ann\nbob').fault, /unclosed quote/);
  assert.equal(pasted("1.23457E+11\n17").shortened, "1.23457E+11");
});

test("long lists go in parts, again where that helps, and each person gets one answer", async () => {
  const users = Array.from({ length: 2 * PART + 5 }, (_, index) => `person-${index}`);
  const sizes = [];
  const api = {
    call: async (method, path, { body }) => {
      sizes.push(body.users.length);
      if (sizes.length === 2) throw new Refused(503, { code: "unavailable" });
      const isBusy = (user) => sizes.length === 1 && user === "person-7";
      const one = (user) =>
        isBusy(user)
          ? { user, status: "error", code: "unavailable", detail: "no leader", retry_after: 1 }
          : { user, status: user === "person-9" ? "duplicate" : "listed" };
      return { results: body.users.map(one) };
    },
  };
  const told = [];
  const found = await listUsers(api, "v1/campaigns/nps/users", users, { progress: (words) => told.push(words), signal: new AbortController().signal });
  assert.deepEqual(sizes, [PART, 1, 1, PART, 5]);
  assert.deepEqual(found, { listed: users.length - 1, duplicate: 1, refused: [] });
  assert.match(told[1], /^Added 10,000 of 20,005 users/);
  const refused = ["a", "b"].map((user) => ({ user, detail: "an id is too long" }));
  assert.equal(listedWords({ listed: 1, duplicate: 0, refused }), "Added 1 user. Could not add 2 users (a and b): an id is too long.");
});

test("what nobody touched in the form goes back as it came", () => {
  const campaign = {
    id: "nps",
    engagement: {
      payload: { a: 1 },
      steps: 2,
      settle_on: "completed",
      targets: "all",
      window: "forever",
      ttl: null,
      snooze: "4h",
      priority: 3,
      group: null,
      spacing: null,
    },
    audience: { tags: { place: ["here, there", "a: b"] } },
    starts_at: 1_700_000_001_234,
    ends_at: null,
    stop_after: { completed: 5, dismissed: 7 },
  };
  const { payload, steps, settle_on, targets, window, snooze, priority } = campaign.engagement;
  const body = { engagement: { payload, steps, settle_on, targets, window, snooze, priority }, audience: campaign.audience, starts_at: campaign.starts_at };
  assert.deepEqual(bodyOf(valuesOf(campaign), campaign, false), { ...body, stop_after: campaign.stop_after });
  const fresh = { ...valuesOf(null), payload: "{}" };
  assert.deepEqual(bodyOf(fresh, null, true), { engagement: { payload: {}, steps: 1, settle_on: "shown", priority: 0 }, audience: "everyone" });
  assert.throws(() => bodyOf({ ...fresh, audience: "tags", tags: "pro" }, null, true), /“pro” is not a valid tag line/);
  assert.throws(() => usersOf({ audience: "listed", users: pasted("a,b\nc,d") }), /choose the one with the user IDs/);
});

test("a start or an end with a mistyped year is refused, and never left out", () => {
  const fresh = { ...valuesOf(null), payload: "{}" };
  for (const field of ["starts_at", "ends_at"]) {
    assert.throws(() => bodyOf({ ...fresh, [field]: "20266-12-24T17:00" }, null, true), { field, message: /four digits/ });
    assert.equal(bodyOf({ ...fresh, [field]: "2026-12-24T17:00" }, null, true)[field], new Date(2026, 11, 24, 17).getTime());
  }
});

test("the funnel counts people", () => {
  const totals = { offered: 40, shown: 30, steps: [20, 10], completed: 10, waiting: 0, open: 12, dismissed: 3, expired: 0, withdrawn: 0, dropped: 0 };
  assert.deepEqual(
    stagesOf(totals).map(({ name, people, part }) => `${name} ${people} ${part}`),
    ["reached 40 1", "shown 30 0.75", "step 1 20 0.5", "step 2 10 0.25", "completed 10 0.25"],
  );
  assert.deepEqual(
    stagesOf({ ...totals, offered: 0, steps: [1] }).map(({ name, part }) => `${name} ${part}`),
    ["reached 0", "shown 0", "completed 0"],
  );
  assert.deepEqual(
    othersOf(totals).map(({ name }) => name),
    ["open", "dismissed"],
  );
  assert.match(whyNot(new Refused(404)), /older version/);
});
