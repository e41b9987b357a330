// The results of a running survey while it changes: rates, added questions, deleted responses and retention.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  chooseDownload,
  download,
  downloadWorkbook,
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
import { startNode } from "./lib/node.mjs";
import { startNodeWithNpsQuarter } from "./lib/nps-quarter.mjs";
import { ADMIN_KEY, READ_KEY, token } from "./lib/tokens.mjs";

const NPS = { id: "nps", type: "rating", score: "nps", title: "Recommend us?" };
const WHY = { id: "why", type: "text", title: "Why?" };
const ROLE = { id: "role", type: "text", title: "Your role?" };
const survey = (...questions) => ({ kind: "survey", questions });
const ANSWERS = { nps: 9, why: "Fast" };

let browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser.close());

/** Starts a node with the survey `nps`. */
async function setUp(t, settings) {
  const node = await startNode();
  const people = new People(node);
  t.after(() => {
    people.close();
    return node.remove();
  });
  await putCampaign(node.api, "nps", survey(NPS, WHY), settings);
  const open = (path, options) => openConsole(t, browser, node, { path: `/campaigns${path}`, ...options });
  return { node, people, open };
}

const stat = (page, name) => page.getByRole("figure", { name, exact: true });
const rowOf = (page, name) => page.getByRole("row").filter({ has: link(page, name) });

test("rates survive snoozes and erasures, and agree with the list", async (t) => {
  const { node, people, open } = await setUp(t, { engagement: { snooze: "1d" } });
  for (const user of ["ann", "bob"]) await people.answer(user, "nps", 2, ANSWERS);
  await people.answer("cy", "nps", 1, { nps: 3 });
  await people.answer("dee", "nps", 0);
  for (const user of ["cy", "dee"]) await people.dismiss(user, "nps");
  const page = await open("/nps");
  await expectText(stat(page, "Response rate"), "75% 3 of 4 shown");
  assert.equal(await page.getByText("removed").count(), 0);

  people.disconnect("ann");
  await node.api.call("DELETE", "/v1/users/ann");
  await expectText(page.getByRole("status"), "At least 1 response was removed");
  await expectText(stat(page, "Responses"), "Responses 2");
  await expectText(stat(page, "Response rate"), "75% 3 of 4 shown");
  await expectText(stat(page, "Completion rate"), "50% 2 of 4 shown");
  await checkPage(page, "results-removed");
  await link(page, "Campaigns").click();
  await expectText(rowOf(page, "nps"), "75% 3 of 4");
  await checkPage(page, "campaigns-rates");
});

test("a survey that opens only on request has no response rate", async (t) => {
  const { node, open } = await setUp(t, { automatic: false, on_request: "once" });
  const member = await Member.join(node, "ann");
  t.after(() => member.close());
  const body = JSON.stringify({
    token: token("ann"),
    device: "crowd",
    messages: [{ type: "request", id: "nps", ref: 1 }],
  });
  const response = await fetch(`${node.url}/v1/messages`, { method: "POST", body });
  assert.ok(response.ok, await response.text());
  const page = await open("");
  await expectText(rowOf(page, "nps"), "Running 1 1 0 – –");
  await link(page, "nps").click();
  await expectText(stat(page, "Completion rate"), "1 of 1 shown");
  assert.equal(await stat(page, "Response rate").count(), 0);
});

test("an added question counts only those who were asked, and the page is the last column", async (t) => {
  const { node, people, open } = await setUp(t);
  for (const user of ["ann", "bob"]) await people.answer(user, "nps", 2, ANSWERS);
  await people.answer("cy", "nps", 1, { nps: 3 });
  await people.dismiss("cy", "nps");
  await putCampaign(node.api, "nps", { ...survey(NPS, ROLE, WHY), record_page: true });
  await people.answer("dee", "nps", 2, { ...ANSWERS, role: "Admin", $page: "/billing" });
  await people.answer("eve", "nps", 1, { nps: 5 });
  await people.dismiss("eve", "nps");
  const page = await open("/nps");
  const rows = "1. Recommend us? 5 100% 2. Your role? 1 20% 2 asked · 1 left here 3. Why? 3 60% 4 asked · 1 left here";
  await expectText(region(page, "Funnel"), rows);
  await checkPage(page, "results-added");
  await field(page, "Date range").selectOption("Last 7 days");
  await expectText(region(page, "Funnel"), `5 matching responses ${rows}`);

  await link(page, "Responses").click();
  await expectText(rowOf(page, "dee"), /Admin Fast \/billing$/);
  const { text } = await download(page, () => chooseDownload(page, "Export CSV"));
  assert.match(text, /^[^\n]*,\$page\r\n.*,\/billing\r\n/s);
  const sheet = await downloadWorkbook(page);
  assert.deepEqual([sheet.headings.at(-1), sheet.rows.find(([user]) => user === "dee").at(-1)], ["Page", "/billing"]);
  await node.api.call("DELETE", "/v1/campaigns/nps/responses/ann");
  await page.goto(`${node.url}/console#/campaigns/nps`);
  await expectText(stat(page, "Responses"), "Responses 4");
  await expectText(
    region(page, "Funnel"),
    /Shown 5 100% .* 4 stored responses\. 1\. Recommend us\? 4 100% .* Completed 3 60%/,
  );
});

test("a partial answer without a finished step is a response", async (t) => {
  const { node, people, open } = await setUp(t);
  await putCampaign(node.api, "short", survey(NPS));
  await people.answer("ann", "short", 1, { nps: 9 });
  await putCampaign(node.api, "short", survey(NPS, WHY));
  await people.answer("bob", "short", 0);
  await people.answer("bob", "short", 0, { nps: 3 });
  const page = await open("/short");
  await expectText(stat(page, "Response rate"), "100% 2 of 2 shown");
  await expectText(region(page, "Funnel"), /Recommend us\? 2 100% .* 0 0% 1 asked · 1 still open Completed 1 50%/);
  await link(page, "Responses").click();
  await expectText(rowOf(page, "bob"), /In progress 3/);
  await link(page, "bob").click();
  await expectText(region(page, "Answers"), /In progress .*Recommend us\?:? 3/);
});

test("respondents have names, which load only on screen and are not in the spreadsheet", async (t) => {
  const { node, people, open } = await setUp(t);
  await people.answer("oldest", "nps", 2, ANSWERS);
  await Promise.all(Array.from({ length: 30 }, (_, index) => people.answer(`u${index}`, "nps", 2, ANSWERS)));
  for (const user of ["ann", "bob"]) await people.answer(user, "nps", 2, ANSWERS);
  const traits = {
    ann: { name: MARKUP, email: "a@example.com" },
    bob: { email: "b@example.com" },
    oldest: { name: "Olga" },
  };
  const batch = Object.entries(traits).map(([userId, traits]) => ({ type: "identify", userId, traits }));
  await node.api.call("POST", "/v1/batch", { body: { batch } });
  const page = await open("/nps/responses", { key: READ_KEY });
  await link(page, "b@example.com").waitFor();
  assert.equal(await link(page, MARKUP).getAttribute("href"), "#/users/ann");
  assert.doesNotMatch((await downloadWorkbook(page)).rows.join(), /example\.com|bold/);
  await link(page, "oldest").scrollIntoViewIfNeeded();
  await link(page, "Olga").waitFor();
  assert.equal(await page.getByRole("checkbox").or(button(page, "Delete response")).count(), 0);
});

test("an editor deletes one response or several, and retries those that failed", async (t) => {
  const { node, people, open } = await setUp(t);
  for (const user of ["ann", "bob", "cy", "dee", "spam"]) await people.answer(user, "nps", 2, ANSWERS);
  const page = await open("/nps/responses");
  const dialog = page.getByRole("dialog");
  await button(rowOf(page, "spam"), "Delete response").click();
  await expectText(dialog, /From spam .* permanent.* totals .* stay.* still count towards a quota/);
  await button(dialog, "Delete").click();
  await expectText(region(page, "Responses"), /1–4 of 4.* Deleted 1 response\./);

  await field(page, "Select all on this page").check();
  await rowOf(page, "ann").getByRole("checkbox").uncheck();
  await checkPage(page, "responses-selected");
  await button(page, "Delete 3 selected").click();
  await node.api.call("DELETE", "/v1/campaigns/nps/responses/bob");
  await page.route(/responses\/cy/, (route) =>
    route.fulfill({ status: 503, json: { detail: "the shard has no leader" } }),
  );
  await button(dialog, "Delete").click();
  await expectText(dialog.getByRole("alert"), "Deleted 2 of 3. Could not delete 1 response. The shard has no leader.");
  await checkPage(page, "responses-delete");
  await page.unroute(/responses\/cy/);
  await button(dialog, "Try again").click();
  await expectText(region(page, "Responses"), /1–1 of 1.* Deleted 3 responses\..* ann /);
  await link(page, "Results").click();
  await expectText(page.getByRole("status"), "At least 4 responses were removed");
  await expectText(stat(page, "Response rate"), "5 of 5 shown");
});

test("emptying the last page shows the page before it", async (t) => {
  const { people, open } = await setUp(t);
  await Promise.all(Array.from({ length: 51 }, (_, index) => people.answer(`u${index}`, "nps", 2, ANSWERS)));
  const page = await open("/nps/responses");
  await button(page, "Older").click();
  await expectText(region(page, "Responses"), "51–51 of 51");
  await button(page, "Delete response").click();
  await button(page.getByRole("dialog"), "Delete").click();
  await expectText(region(page, "Responses"), /1–50 of 50.* Deleted 1 response/);
  await button(page, "Older").waitFor({ state: "detached" });
});

test("a filter selects the responses of a page", async (t) => {
  const { node, people, open } = await setUp(t);
  await putCampaign(node.api, "nps", { ...survey(NPS, WHY), record_page: true });
  await people.answer("ann", "nps", 2, { ...ANSWERS, $page: "/billing" });
  await people.answer("bob", "nps", 2, { ...ANSWERS, $page: "/reports" });
  const page = await open("/nps/responses");
  await button(page, "Add filter").click();
  await field(page, "Filter by").selectOption("Page");
  await page.locator('datalist option[value="/billing"]').waitFor({ state: "attached" });
  await field(page, "Value").fill("/billing");
  await button(page, "Apply").click();
  await expectText(region(page, "Responses"), /1–1 of 1.* ann /);
  await button(page, "Remove filter: Page is /billing").waitFor();
});

test("downloads keep words and decimal commas after an edit", async (t) => {
  const { node, people, open } = await setUp(t);
  const choices = ["Alerts", "Search", "Reports"].map((text, index) => ({ id: `item_${index}`, text }));
  const uses = { id: "uses", type: "some", title: "Uses", choices };
  const hours = { id: "item_h", type: "text", input: "number", title: "Hours for {{team|you}}" };
  await putCampaign(node.api, "edited", survey(uses, hours), { personalize: ["team"] });
  await people.answer("ann", "edited", 2, { uses: ["item_0"], item_h: "3.5" });
  await putCampaign(node.api, "edited", survey({ ...uses, choices: choices.slice(1) }, WHY));
  const page = await open("/edited/responses", { locale: "de-DE" });
  await expectText(region(page, "Responses"), /Hours .* \(removed\).* Alerts/);
  const raw = await download(page, () => chooseDownload(page, "Export CSV"));
  assert.match(raw.text, /;"3,5";.*;Alerts \(removed\)\r\n/);
  const { headings, rows } = await downloadWorkbook(page);
  assert.ok(rows[0].includes("Alerts") && rows[0].includes(3.5), rows.join());
  assert.doesNotMatch([headings, rows].join(), /item_/);
});

test("numbers stay numbers under repeated, removed and reserved titles", async (t) => {
  const { node, people, open } = await setUp(t);
  const number = (id, title = "Hours") => ({ id, type: "text", input: "number", title });
  const kept = [number("a"), number("b"), number("c", "language")];
  await putCampaign(node.api, "titles", survey(...kept, number("d"), number("e")), { engagement: { steps: 3 } });
  await people.answer("ann", "titles", 3, { a: "1.5", b: "2.5", c: "3.5", d: "4.5", e: "5.5" });
  await putCampaign(node.api, "titles", survey(...kept), { engagement: { steps: 3 } });
  const page = await open("/titles/responses", { locale: "de-DE" });
  await expectText(region(page, "Responses"), /\(removed\).* ann /);
  const { rows } = await downloadWorkbook(page);
  assert.deepEqual(rows[0].slice(2).filter(Number.isFinite), [1.5, 2.5, 3.5, 4.5, 5.5]);
});

test("a goal with conversions gets no warning after a restart", async (t) => {
  const { node, people, open } = await setUp(t, { goal: { event: "upgrade" } });
  await people.answer("ann", "nps", 2, ANSWERS);
  await node.api.call("POST", "/v1/users/ann/events", { body: { event: "upgrade" } });
  await putCampaign(node.api, "other", survey(NPS), { goal: { event: "upgrade" } });
  people.disconnect("ann");
  await node.stop();
  await node.start();
  const page = await open("/other/edit?step=review");
  await expectText(page.getByRole("main"), "Nobody converts");
  const loaded = page.waitForResponse(/nps\/experiment$/);
  await page.goto(`${node.url}/console#/campaigns/nps/edit?step=experiment`);
  await (await loaded).finished();
  await field(page, "Goal event").waitFor();
  assert.doesNotMatch(await page.getByRole("main").innerText(), /Nobody converts/);
});

test("only an admin sets retention, after seeing how many responses will go", async (t) => {
  const { node, responses } = await startNodeWithNpsQuarter(new Date(Date.now() - 100 * 86_400_000));
  t.after(() => node.remove());
  const stored = async () => (await node.api.call("GET", "/v1/settings")).body.keep_responses;
  async function save(page, confirmation) {
    await button(page, "Save settings").click();
    if (confirmation) {
      await expectText(page.getByRole("dialog"), confirmation);
      await checkPage(page, "settings-retention");
      await button(page, "Save and delete").click();
    }
    await page.getByText("Saved", { exact: true }).waitFor();
  }
  const admin = await openConsole(t, browser, node, { path: "/settings", key: ADMIN_KEY });
  await field(admin, "Delete old responses automatically").check();
  await field(admin, "Keep responses for").fill("29");
  await expectText(region(admin, "Retention"), "Enter at least 30 days");
  await field(admin, "Keep responses for").fill("900");
  await save(admin, "days? 0 responses will be deleted now");
  await field(admin, "Keep responses for").fill("30");
  await save(admin, `${responses.length} responses will be deleted now`);
  await field(admin, "Keep responses for").fill("60");
  await save(admin);

  const editor = await openConsole(t, browser, node, { path: "/settings" });
  await expectText(region(editor, "Retention"), "kept for 60 days. Only an admin can change this.");
  await field(editor, "Limit how many new campaigns a user sees").check();
  await save(editor);
  assert.equal(await stored(), "60d");
  await field(admin, "Delete old responses automatically").uncheck();
  await save(admin);
  assert.equal(await stored(), undefined);
});
