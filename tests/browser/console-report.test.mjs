// Passing results on: the filters that select them, the printed report and the download with names.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  chooseDownload,
  download,
  downloadWorkbook,
  expectText,
  field,
  link,
  openConsole,
  putCampaign,
  region,
} from "./lib/console.mjs";
import { People } from "./lib/console-people.mjs";
import { startNode } from "./lib/node.mjs";
import { READ_KEY } from "./lib/tokens.mjs";

const NPS = { id: "nps", type: "rating", score: "nps", title: "Recommend us?" };
const QUESTIONS = [
  NPS,
  { id: "ease", type: "rating", score: "ces", title: "Was it easy?", optional: true },
  { id: "why", type: "text", title: "Why?", optional: true },
  { id: "mail", type: "text", input: "email", title: "Your address", optional: true },
];
const USERS = {
  ann: { name: "Ann Example", email: "ann@client.example", company: "Client" },
  bob: { company: "Acme Ltd" },
};

let browser;
let node;
let people;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  people = new People(node);
  for (const [user, body] of Object.entries(USERS)) await node.api.call("PATCH", `/v1/users/${user}/attributes`, { body });
  await putCampaign(node.api, "nps", { kind: "survey", questions: QUESTIONS }, { record: ["company"] });
  await people.answer("ann", "nps", 4, { nps: 2, ease: 3, why: "Please call me", mail: "ann@home.example" });
  await people.answer("bob", "nps", 4, { nps: 10, ease: null, why: "Just testing" });
  await people.answer("cy", "nps", 1, { nps: 8 });
});
after(() => {
  people.close();
  return Promise.all([browser.close(), node.remove()]);
});

const open = (t, path, options) => openConsole(t, browser, node, { path: `/campaigns/${path}`, ...options });
const downloadNames = (page) => downloadWorkbook(page, "Download with names and email addresses");

async function addFilter(page, subject, condition, value) {
  await button(page, "Add filter").click();
  await field(page, "Filter by").selectOption({ label: subject });
  await field(page, "Condition").selectOption({ label: condition });
  if (value) await field(page, "Value").fill(value);
  await button(page, "Apply").click();
}

test("filters exclude a text, and select by status or by whether a question is answered", async (t) => {
  const page = await open(t, "nps/responses");
  const users = region(page, "Responses").getByRole("link");
  for (const [filter, expected] of [
    [["company", "Does not contain", "ACME"], /^cy Ann Example$/],
    [["Why?", "Does not contain", "call"], /^cy bob$/],
    [["Status", "Finished"], /^bob Ann Example$/],
    [["Status", "Not finished"], /^cy$/],
    [["Was it easy?", "Is answered"], /^Ann Example$/],
    [["Was it easy?", "Is not answered"], /^cy bob$/],
  ]) {
    await addFilter(page, ...filter);
    await expectText(users, expected);
    await page.getByRole("button", { name: `Remove filter: ${filter.join(" ")}` }).click();
  }
});

test("a printed report has its filters and charts, but no controls or names", async (t) => {
  const query = 'from=2020-01-01&split=company&interval=month&filter=["company","lacks","acme"]';
  const page = await open(t, `nps?${query}`, { colorScheme: "dark" });
  const body = page.locator("body");
  await expectText(body, /Please call me.* ann@home\.example/);
  assert.equal(await page.getByText("Please call me").count(), 1);
  await page.emulateMedia({ media: "print" });
  await expectText(body, "Date range: From 1 Jan 2020 (UTC) Filter: company · does not contain acme");
  await expectText(body, /By month · Split by company.* Please call me/);
  assert.doesNotMatch(await body.innerText(), /\bann\b|Preview|Read all/i);
  assert.equal(await page.locator("nav, input, select, .button").filter({ visible: true }).count(), 0);
  await field(page, "NPS by month").waitFor();
  const styleOf = (selector, name) => page.$eval(selector, (element, name) => getComputedStyle(element)[name], name);
  assert.equal(await styleOf(".track div", "printColorAdjust"), "exact");
  assert.equal(await styleOf(".card", "backgroundColor"), "rgb(255, 255, 255)");
});

test("a printed report leads with the answers, and has no empty card", async (t) => {
  const page = await open(t, "nps?split=company");
  await expectText(page.locator("body"), /Comparison.* Please call me.* ann@home\.example/);
  await page.emulateMedia({ media: "print" });
  const titles = await page
    .getByRole("heading", { level: 2 })
    .evaluateAll((all) => all.sort((a, b) => a.getBoundingClientRect().top - b.getBoundingClientRect().top).map((h) => h.textContent));
  assert.deepEqual(titles, ["1. Recommend us?", "2. Was it easy?", "Comments", "Trend", "Funnel", "Comparison"]);
  await expectText(region(page, "Comments"), "Question: Why?");
});

test("a viewer downloads the detractors with their names and addresses", async (t) => {
  const page = await open(t, "nps", { key: READ_KEY });
  await link(page, "Detractors").click();
  await region(page, "Responses").waitFor();
  const { name, headings, rows } = await downloadNames(page);
  assert.equal(name, "nps-filtered-with-names.xlsx");
  assert.deepEqual(
    [headings, ...rows].map((row) => row.slice(-2).join()),
    ["Name,Email", "Ann Example,ann@client.example"],
  );
  const { text } = await download(page, () => chooseDownload(page, "Export with names and email addresses as CSV"));
  assert.match(text, /^.*,name,email,.*\r\nann.*,Ann Example,ann@client\.example.*\r\n$/);
});

test("a tour's download with names keeps a column for each stop", async (t) => {
  await putCampaign(node.api, "tour", { kind: "tour", record_stops: true, stops: [{ title: "A" }, { title: "B" }] });
  await people.answer("ann", "tour", 2, { $stops: ["seen", "missing"] });
  const { rows } = await downloadNames(await open(t, "tour/responses"));
  assert.match(rows.join(), /,Seen,Target missing,/);
  assert.match(rows.join(), /,Ann Example,ann@client\.example/);
});

test("results split and filter by a property of the triggering event", async (t) => {
  const settings = { trigger: { event: "closed" }, record: ["$event.agent"] };
  await putCampaign(node.api, "ticket", { kind: "survey", questions: [NPS] }, settings);
  for (const [user, agent, nps] of [
    ["bob", "Kim", 10],
    ["cy", "Lee", 0],
  ]) {
    await node.api.call("POST", `/v1/users/${user}/events`, { body: { event: "closed", properties: { agent } } });
    await people.answer(user, "ticket", 1, { nps });
  }
  const page = await open(t, "ticket");
  await field(page, "Split by").selectOption("agent (event)");
  await expectText(region(page, "Comparison"), /agent \(event\) .* Kim \+100 .* Lee −100/);
  await addFilter(page, "agent (event)", "Is", "Lee");
  await link(page, "Responses").click();
  await expectText(region(page, "Responses"), /1–1 of 1.* cy .* agent \(event\): Lee/);
});

test("long event values leave every number in view, on screen and on paper", async (t) => {
  await putCampaign(node.api, "pages", { kind: "survey", questions: [NPS] }, { trigger: { event: "left" }, record: ["$event.url"] });
  for (const user of ["dee", "eve", "fay"]) {
    const url = `https://app.example/${"W".repeat(900)}${user}`;
    await node.api.call("POST", `/v1/users/${user}/events`, { body: { event: "left", properties: { url } } });
    await people.answer(user, "pages", 1, { nps: 10 });
  }
  const page = await open(t, "pages?split=$event.url&view=table");
  await expectText(region(page, "Comparison"), /Wfay \+100/);
  await expectText(region(page, "Trend"), /W…W+fay/);
  const overflows = () => page.locator(".table").evaluateAll((all) => all.map((table) => table.scrollWidth > table.clientWidth));
  assert.deepEqual(await overflows(), [false, false]);
  await page.setViewportSize({ width: 688, height: 1000 });
  await page.emulateMedia({ media: "print" });
  assert.deepEqual(await overflows(), [false, false]);
});

test("a tour's two percentages per stop say what they count", async (t) => {
  await putCampaign(node.api, "shares", { kind: "tour", record_stops: true, stops: [{ title: "A" }, { title: "B" }] }, { audience: "listed" });
  await node.api.call("POST", "/v1/campaigns/shares/users", { body: { users: ["gus"] } });
  await people.answer("gus", "shares", 1, { $stops: ["seen", "seen"] });
  const page = await open(t, "shares");
  await expectText(region(page, "Stops"), /users with recorded stops\. Seen includes those who left.* 2\. B 1 \(100%\)/);
  await expectText(region(page, "Funnel"), /users who finished it, as a share of all whom the tour reached.* 2\. B 0 0%/);
});
