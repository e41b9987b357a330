// A campaign's Results and Responses tabs: scores, trend, funnel, filters, responses and downloads.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  chooseDownload,
  definitionOf,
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
import { choose, press } from "./lib/keyboard.mjs";
import { startNode } from "./lib/node.mjs";
import { NPS_ID, startNodeWithNpsQuarter } from "./lib/nps-quarter.mjs";
import { READ_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const choices = (...ids) => ids.map((id) => ({ id, text: `In the ${id}` }));
const EASE = { id: "ease", type: "rating", score: "ces", title: "Was it easy?" };
const VIA = { id: "constructor", type: "some", title: "Where?", choices: choices("web", "app"), other: true };
const WHY = { id: "why", type: "text", title: "Why?", optional: true };
const survey = (...questions) => ({ kind: "survey", questions });

let browser;
let node;
let people;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  people = new People(node);
  await putCampaign(node.api, "effort", survey(EASE, VIA, WHY));
  people.setTags("ann", { plan: "pro" });
  people.setTags("bob", { plan: "pro" });
  people.setTags("cy", { plan: MARKUP });
  const answers = {
    ann: { ease: 7, constructor: ["web", "app"], why: `${MARKUP}\n${"long ".repeat(300)}`, $lang: "en" },
    bob: { ease: 6, constructor: ["other"], "constructor.other": "Kiosk", why: "=1+1", $lang: "de" },
    cy: { ease: 2, constructor: ["web"], why: null, $lang: "de" },
    odd: { ease: 9999, constructor: { toString: 1 }, why: [1], $lang: { toString: 1 } },
  };
  for (const [user, data] of Object.entries(answers)) await people.answer(user, "effort", 3, data);
});
after(() => {
  people.close();
  return Promise.all([browser.close(), node.remove()]);
});

const open = (t, path, options) => openConsole(t, browser, node, { path: `/campaigns/${path}`, ...options });
const visit = (page, path) => page.goto(`${node.url}/console#/campaigns/${path}`);
const stat = (page, name) => page.getByRole("figure", { name, exact: true });
const rowOf = (page, user) => page.getByRole("row").filter({ has: link(page, user) });

async function exportRows(page) {
  const { name, text } = await download(page, () => chooseDownload(page, "Export CSV"));
  const [header, ...rows] = text.split("\r\n").slice(0, -1);
  return { name, header, rows: rows.sort() };
}

async function addFilter(page, subject, condition, value) {
  await press(button(page, "Add filter"));
  await choose(field(page, "Filter by"), subject);
  await choose(field(page, "Condition"), condition);
  if (value) await field(page, "Value").fill(value);
  await press(button(page, "Apply"));
}

test("job: quarterly NPS by month and plan, with the detractors' comments", async (t) => {
  const now = new Date();
  const quarter = await startNodeWithNpsQuarter(now);
  t.after(() => quarter.node.remove());
  const page = await openConsole(t, browser, quarter.node);
  // The quarter may end during the test.
  await page.clock.setFixedTime(now);
  await press(link(page, "Quarterly NPS"));
  await expectText(region(page, "Funnel"), /improve first\? 21 40% 26 asked · 5 left here .* Completed 47 /);

  await choose(field(page, "Date range"), "Last quarter");
  await choose(field(page, "Interval"), "Month");
  await choose(field(page, "Split by"), "plan");
  await expectText(stat(page, "NPS"), "+25.5 51 answers");
  await expectText(region(page, "Comparison"), /free 0 .* pro \+40 .* team \+58.3 /);
  // The 36 users who left without an answer are not among the responses.
  await expectText(
    region(page, "Funnel"),
    /Of 51 matching responses 1\. .*Acme\? 51 100% 2\. .*\? 20 39% 25 asked · 5 left here 3\. .*\? 46 90% /,
  );
  await expectText(stat(page, "Responses"), "Not running in the previous period");
  await expectText(region(page, "Trend"), "free pro team");
  await checkPage(page, "results");
  for (const name of ["Trend", "Funnel"]) {
    const bottom = await region(page, name).evaluate((card) => card.getBoundingClientRect().bottom + scrollY);
    assert.ok(bottom <= 800, `${name} ends at ${bottom} px`);
  }
  await press(page.getByRole("radio", { name: "Table" }));
  const scores = [
    ["−25", "+20", "+50"],
    ["0", "+40", "+50"],
    ["+25", "+60", "+75"],
  ];
  for (const [index, [free, pro, team]] of scores.entries()) {
    const month = new Date(quarter.dates[index]).toUTCString().split(" ")[2];
    const row = region(page, "Trend").getByRole("row", { name: month });
    await expectText(row, ` ${free} (n = 8) ${pro} (n = 5) ${team} (n = 4)`);
  }

  await press(link(page, "Detractors"));
  await region(page, "Responses").waitFor();
  await addFilter(page, "What is the main reason for your score?", "Has a comment");
  await page.reload();
  const detractors = quarter.responses.filter(({ data }) => data.nps <= 6 && data.why);
  await expectText(region(page, "Responses"), `1–${detractors.length} of ${detractors.length},`);
  for (const { user, data, tags } of detractors) {
    await expectText(rowOf(page, user), new RegExp(` ${data.nps} \\w+ ${data.why} .*plan: ${tags.plan}`));
  }
  await checkPage(page, "responses");
  await page.setViewportSize({ width: 390, height: 800 });
  const card = page.getByRole("listitem").filter({ has: link(page, detractors[0].user) });
  await expectText(card, new RegExp(`Acme\\? ${detractors[0].data.nps} .*score\\? ${detractors[0].data.why}`));
  await page.setViewportSize({ width: 1280, height: 800 });
  await press(link(page, "Results"));
  await expectText(region(page, "Trend"), /Month free pro \w+ \d+ −100/);
  await expectText(stat(page, "Response rate"), "52 of 88 shown · not filtered");
  const { rows } = await exportRows(page);
  assert.deepEqual(
    rows.map((row) => row.split(",")[0]),
    detractors.map(({ user }) => user).sort(),
  );
  await checkPage(page, "results-filtered");

  const third = new Date(quarter.dates[2]);
  const day = (months, date) => new Date(Date.UTC(third.getUTCFullYear(), third.getUTCMonth() + months, date)).toISOString().slice(0, 10);
  const results = `${quarter.node.url}/console#/campaigns/${NPS_ID}`;
  await page.goto(`${results}?from=${day(0, 1)}&to=${day(1, 0)}`);
  await expectText(stat(page, "NPS"), /\+47.1 17 answers Up 23.6 from \+23.5 in 1 – 3[01] /);
  await expectText(stat(page, "Responses"), "Unchanged from 17 in");
  await checkPage(page, "results-change");

  // The campaign is still running three months after its last response.
  await page.clock.setFixedTime(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() + 3, 15));
  await page.goto(`${results}?metric=responses&interval=month&view=table`);
  await expectText(region(page, "Trend"), / 1( \w+ \d+ 0){3} \w+ \d+ is not over yet/);
});

test("filters select by answer, attribute and language, and survive a refresh", async (t) => {
  const page = await open(t, "effort", { key: READ_KEY });
  await expectText(region(page, "1. Was it easy?"), /3 answers CES 5 .* 1 invalid answer/);
  await expectText(region(page, "2. Where?"), "In the web 2 67% In the app 1 33% Other 1 33%");
  await expectText(region(page, "3. Why?"), "2 answers · 1 skipped Read all answers");
  await expectText(region(page, "Comments"), `Why? ${MARKUP}`);
  await expectText(page.getByRole("heading", { level: 2 }), /3\. Why\? Preview/);
  // A click anywhere on a bar opens its responses.
  const bar = region(page, "2. Where?").getByRole("listitem").first();
  await bar.click({ position: { x: 300, y: 26 } });
  await expectText(region(page, "Responses"), /1–2 of 2.* cy .* ann /);
  await button(page, "Clear filters").click();
  await expectText(rowOf(page, "odd"), '9999 (invalid) {"toString":1}');
  await expectText(rowOf(page, "bob"), "6 Other: Kiosk =1+1 plan: pro Language: German");
  await link(page, "Results").click();
  for (const [filter, score] of [
    [["Where?", "In the web"], "4.5 2 answers"],
    [["Where? (Other)", "Contains", "kiosk"], "6 1 answer"],
    [["Was it easy?", "2"], "2 1 answer"],
    [["Language", "German"], "4 2 answers"],
    [["plan", "Is", MARKUP], "2 1 answer"],
    [["Why?", "Contains", "bold"], "7 1 answer"],
  ]) {
    await addFilter(page, ...filter);
    await expectText(stat(page, "CES"), `CES ${score}`);
    await page.getByRole("button", { name: `Remove filter: ${filter[0]}` }).click();
  }

  await addFilter(page, "Was it easy?", "At most", "6");
  await field(page, "Metric").selectOption("In the web · Where?");
  await choose(field(page, "Split by"), "Language");
  await expectText(region(page, "Comparison"), "German 50% 0% 50% 2 2");
  await people.answer("dee", "effort", 3, { ease: 1, constructor: ["app"] });
  await expectText(region(page, "Comparison"), "(not set) 0% 100% 0% 1 1");
  await expectText(stat(page, "CES"), "CES 3 3 answers");
  assert.ok(await field(page, "Split by").evaluate((select) => select.matches(":focus")));
  await button(page, "Add filter").click();
  await checkPage(page, "results-add-filter");
});

test("dates are UTC days, and an invalid link shows no results", async (t) => {
  const page = await open(t, "effort?interval=constructor&metric=gone", { timezoneId: "Pacific/Kiritimati" });
  await field(page, "Date range").selectOption("Custom");
  await field(page, "From").fill("2020-01-01");
  await field(page, "To").fill("2020-01-31");
  await expectText(stat(page, "Responses"), "Responses 0");
  const request = page.waitForRequest((request) => request.headers().accept === "text/csv");
  const { name, rows } = await exportRows(page);
  assert.deepEqual([name, rows], ["responses-effort-from-2020-01-01-to-2020-01-31.csv", []]);
  assert.equal(new URL((await request).url()).search, `?from=${Date.UTC(2020, 0)}&to=${Date.UTC(2020, 1)}`);
  for (const [query, message] of [
    ["from=2020-02-01&to=2020-01-31", "The start date is after the end date."],
    ['filter=["plan","is"', "invalid filter"],
    ['filter=["$bad","is","x"]', "$bad"],
  ]) {
    await visit(page, `effort?${query}`);
    await expectText(page.getByRole("alert"), message);
    // The previous results stay until their own request has failed too.
    await page.getByRole("figure").first().waitFor({ state: "detached" });
  }
  await button(page, "Clear filters").click();
  await stat(page, "CES").waitFor();
});

test("the export suits the locale, and can fail or be cancelled", async (t) => {
  const page = await open(t, "effort", { locale: "de-DE" });
  const files = [];
  page.on("download", (file) => files.push(file));
  await page.route(/responses$/, (route) => route.fulfill({ contentType: "text/csv", body: "user,at\r\nan" }));
  await chooseDownload(page, "Export CSV");
  await expectText(page.getByRole("alert"), "no file was saved");
  await page.route(/responses$/, () => {});
  await chooseDownload(page, "Export CSV");
  await button(page, "Cancel export").click();
  await page.unroute(/responses$/);
  const { header, rows } = await exportRows(page);
  assert.match(header, /^\ufeffuser;.*;attributes\.plan;.*;time \(UTC\);constructor in words$/);
  assert.match(rows[0], /;\d{4}-\d\d-\d\d \d\d:\d\d:\d\d;"In the web, In the app"$/);
  assert.match(rows[1], /;'=1\+1;.*;Other: Kiosk$/);
  assert.equal(files.length, 1);
  assert.equal(await page.getByRole("alert").count(), 0);

  const size = { id: "size", type: "text", input: "number", title: "Size" };
  await putCampaign(node.api, "sheet", survey(VIA, size, WHY));
  await people.answer("ann", "sheet", 3, { constructor: ["web", "app"], size: 3.5, why: "1.5", $lang: "en" });
  await visit(page, "sheet/responses");
  await rowOf(page, "ann").waitFor();
  // A proxy has ended an aborted workbook normally.
  const cut = (route) => route.fulfill({ contentType: route.request().headers().accept, body: "PK" });
  await page.route(/responses\?include=topics$/, cut, { times: 1 });
  await chooseDownload(page, "Download spreadsheet");
  await expectText(page.getByRole("alert"), "no file was saved. The download was interrupted");
  const sheet = await downloadWorkbook(page);
  assert.deepEqual([sheet.name, files.length], ["sheet.xlsx", 2]);
  assert.equal(sheet.headings.join(), "User,Time (UTC),Where?,Where? (other),Size,Why?,Language,Status,plan");
  assert.deepEqual(sheet.rows[0].toSpliced(1, 1), ["ann", "In the web\nIn the app", null, 3.5, "1.5", "en", "completed", "pro"]);
});

test("answers keep their meaning after an edit", async (t) => {
  await putCampaign(node.api, "edited", survey(EASE, VIA, WHY));
  await people.answer("ann", "edited", 3, { ease: 7, constructor: ["app"], why: "Quick" });
  const info = { id: "more", type: "info", title: "Read more" };
  await putCampaign(
    node.api,
    "edited",
    survey({ ...EASE, score: "csat" }, { ...VIA, choices: choices("web", "shop") }, info),
  );
  const page = await open(t, "edited");
  await expectText(region(page, "Was it easy? (revision 1)"), "CES 7");
  await expectText(region(page, "2. Where?"), "In the app (removed) 1 100%");
  await expectText(region(page, "Why? (removed)"), "1 answer");
  await expectText(region(page, "Comments"), "Why? (removed) Quick");
  await addFilter(page, "Was it easy? (revision 1)", "7");
  await link(page, "Responses").click();
  await expectText(rowOf(page, "ann"), "– In the app – 7 Quick");

  const buttons = [{ text: "Try it" }, { text: "Read on" }];
  await putCampaign(node.api, "news", { kind: "banner", text: "News", buttons });
  await people.answer("ann", "news", 1, { button: 1 });
  await putCampaign(node.api, "news", { kind: "banner", text: "News", buttons: buttons.toReversed() });
  await visit(page, "news");
  await addFilter(page, "Button clicked", "Try it");
  await expectText(region(page, "Button clicked"), "Read on 0 Try it 1 There are no rates");
  await link(page, "Responses").click();
  await expectText(rowOf(page, "ann"), "Try it");
  assert.match((await exportRows(page)).rows[0], /,Try it$/);
});

test("a click rate is a share of the users who were shown the variant", async (t) => {
  const banner = { kind: "banner", text: "Offer", buttons: [{ text: "Try it" }, { text: "Later", does: "dismiss" }] };
  const variants = [
    { id: "a", weight: 1 },
    { id: "b", weight: 1, payload: { ...banner, text: "Last chance" } },
  ];
  await putCampaign(node.api, "offer", banner, { variants });
  const users = Array.from({ length: 24 }, (_, index) => `viewer${index}`);
  await Promise.all(users.map((user) => people.answer(user, "offer", 0)));
  const assigned = (await node.api.call("GET", "/v1/campaigns/offer/assignments")).body.trim().split("\n").map(JSON.parse);
  const [a, b] = ["a", "b"].map((id) => assigned.filter(({ variant, shown }) => shown && variant === id));
  await people.answer(a[0].user, "offer", 1, { button: 1 });
  await people.answer(a[1].user, "offer", 1, { button: 1 });
  await people.answer(b[0].user, "offer", 1, { button: 2 });
  const page = await open(t, "offer");
  const rate = (clicks, { length }) => `${Math.round((100 * clicks) / length)}% ${clicks} of ${length}`;
  const table = `a ${a.length} ${rate(2, a)} ${rate(2, a)} ${rate(0, a)} b ${b.length} ${rate(0, b)} ${rate(0, b)} ${rate(1, b)}`;
  await expectText(region(page, "Clicks by variant"), table);
  await expectText(stat(page, "Click rate"), "8% 2 of 24 shown Without “Later”");
  await expectText(region(page, "Button clicked"), "Try it 2 8% Later 1 4% Shares of 24 shown");
  await checkPage(page, "results-banner");
  await addFilter(page, "Button clicked", "Later");
  await expectText(stat(page, "Clicks"), "0 Of 2 in total");
  await expectText(region(page, "Clicks by variant"), new RegExp(`Not filtered .*${table}`));
  const { headings, rows } = await downloadWorkbook(page);
  assert.equal(headings.join(), "User,Time (UTC),Button,Status,Variant");
  assert.match(rows.join(), new RegExp(`^${b[0].user},[\\d.]+,Later,completed,b$`));
});

test("empty results name what is missing", async (t) => {
  const audience = { match: { plan: "gold" } };
  await putCampaign(node.api, "empty", { ...survey(EASE), where: "/billing/*" }, { audience, trigger: { event: "Checkout" } });
  const track = (user, event) => node.api.call("POST", `/v1/users/${user}/events`, { body: { event } });
  await track("ann", "checkout");
  const page = await open(t, "empty", { key: READ_KEY });
  const notices = page.getByRole("status");
  await expectText(notices, /Nobody is in the audience\. Among \d+ known users, none is selected/);
  await expectText(notices, /No matching event\. No “Checkout” event has arrived since .* Your app sends “checkout”/);
  await checkPage(page, "results-empty");

  await track("ann", "Checkout");
  const member = await Member.join(node, "goldie", { acks: false, tags: { plan: "gold" } });
  t.after(() => member.close());
  await page.reload();
  await expectText(notices, /^(?!.*Nobody).*no user in the audience has triggered the campaign/);
  await track("goldie", "Checkout");
  await until("the survey is offered", () => member.offered.includes("empty"));
  await expectText(notices, "Waiting for a page. It has reached 1 user, but appears only on pages that match /billing/*");
});

test("the review of a new survey asks which attributes to record", async (t) => {
  const batch = Array.from({ length: 5 }, (_, index) => ({
    type: "identify",
    userId: `staff${index}`,
    traits: { role: "admin", email: `${index}@example.com` },
  }));
  await node.api.call("POST", "/v1/batch", { body: { batch } });
  await putCampaign(node.api, "splits", survey(EASE), { draft: true, audience: "listed" });
  const page = await open(t, "splits/edit?step=review");
  await field(region(page, "Attributes to record"), "role").check();
  assert.equal(await field(page, "email").count(), 0);
  await checkPage(page, "review-record");
  await press(button(page, "Launch"));
  await expectText(page.getByRole("status"), "Nobody is in the audience. The list is empty.");
  assert.deepEqual((await definitionOf(node.api, "splits")).record, ["role"]);
});

test("a tour has named steps, and exports its users", async (t) => {
  await putCampaign(node.api, "tour", { kind: "tour", stops: [{ title: "Search" }, { title: "Share" }] });
  await people.answer("ann", "tour", 2);
  await people.answer("bob", "tour", 1);
  await people.dismiss("bob", "tour");
  const page = await open(t, "tour");
  await page.getByText("Delivery totals").click();
  await expectText(region(page, "Funnel"), /1\. Search 2 .* 2\. Share 1 .* Dismissed 1/);
  const { rows } = await exportRows(page);
  assert.match(rows.join(" "), /^ann,2,completed,.*,Share bob,1,dismissed,.*,Search$/);
  const sheet = await downloadWorkbook(page);
  assert.equal(sheet.headings.join(), "User,Time (UTC),Status,Finished steps,Last finished stop");
  assert.match(sheet.rows.sort().join(" "), /^ann,[\d.]+,completed,2,Share bob,[\d.]+,dismissed,1,Search$/);
  await checkPage(page, "results-tour");
});

test("responses are paged, and a split with over 500 values shows the largest", async (t) => {
  await putCampaign(node.api, "custom", { widget: "poll" }, { engagement: { steps: 1, settle_on: "completed" } });
  await people.answer("ann", "custom", 1, { vote: "first" });
  const answers = Array.from({ length: 50 }, (_, user) => {
    people.setTags(`u${user}`, { org: Array.from({ length: 11 }, (_, index) => `${user}-${index}`) });
    return people.answer(`u${user}`, "custom", 1, { vote: user });
  });
  await Promise.all(answers);
  const page = await open(t, "custom?split=org");
  await expectText(region(page, "Comparison"), "the 500 largest groups. The others have 50 responses.");
  await region(page, "Trend").getByRole("table").waitFor();
  await expectText(region(page, "Trend"), "the 8 largest groups");
  await link(page, "Responses").click();
  await expectText(region(page, "Responses"), "1–50 of 51");
  await button(page, "Older").click();
  await expectText(region(page, "Responses"), /51–51 of 51.* vote: first/);
  await button(page, "Newer").click();
  await link(page, "u7").click();
  await page.waitForURL(/#\/users\/u7$/);
});
