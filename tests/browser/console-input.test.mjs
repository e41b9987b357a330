// Typed values and uploaded user lists in the console's forms, in a browser that is not on UTC.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { complaints, openBrowser, shot } from "./lib/browser.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const WIDTHS = [390, 1280];
const SHEET = "sep=;\r\nBeta testers;;\r\n;;\r\nName;Konto;Seats\r\nZoë;zoë-1;3\r\nBob;bob-2;4\r\nCy;#N/A;1\r\nTotal;;8\r\n";

let browser;
let node;
let page;
let errors;

before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, timezoneId: "Europe/Berlin" });
  page = await context.newPage();
  errors = complaints(page);
  await page.goto(`${node.url}/console#campaigns`);
  await page.getByLabel(/API key/).fill(ADMIN_KEY);
  await page.keyboard.press("Enter");
});

after(() => Promise.all([browser?.close(), node?.remove()]));

const dialog = () => page.getByRole("dialog");
const field = (label) => dialog().getByLabel(label, { exact: true });
const press = (name) => page.getByRole("button", { name, exact: true }).click();
const shows = (text) => dialog().getByText(text).waitFor();
const upload = (name, buffer) => field("Upload a file…").setInputFiles({ name, mimeType: "text/plain", buffer });
const focused = (id) => until(`${id} has the focus`, () => page.evaluate((one) => document.activeElement.id === one, id));

async function checkLayout(name, locator) {
  for (const width of WIDTHS) {
    await page.setViewportSize({ width, height: 900 });
    await locator.evaluate((element) => element.scrollIntoView({ block: "start" }));
    await shot(page, `console-input-${name}-${width}`);
    assert.ok(await dialog().evaluate((element) => element.scrollWidth <= element.clientWidth), `${name} at ${width}`);
  }
}

test("typed values show how they were read, and an ambiguous one is not sent", async () => {
  await press("New campaign…");
  await dialog().getByRole("button", { name: /^Toast/ }).click();
  await field("ID").fill("typed");
  await field("Start").fill("03/04/2099");
  await shows("write 3 April 2099 or 4 March 2099");
  await press("Start");
  await focused("campaign-starts_at");
  await field("Start").fill("15 Jan 2099 4am America/New_York");
  await shows("Read as Thu 15 Jan 2099, 10:00 Europe/Berlin (09:00 UTC)");
  await dialog().getByText("Limits, repeats and priority").click();
  await field("Repeat every").fill("90 days");
  await field("Snooze for").fill("1.5h");
  await shows("Read as 1 hour 30 minutes");
  await field("completed").fill("10k");
  await shows("Read as 10,000 users");
  await field("End").fill("2099-03-29 02:30");
  await shows("the clocks in Europe/Berlin skip 02:30");
  await checkLayout("values", dialog().getByText("Audience and schedule"));
  await dialog().locator(".picker").last().fill("2099-07-01T12:00");
  assert.equal(await field("End").inputValue(), "2099-07-01 12:00");
  await field("a list of users").check();
  await press("Start");
  await page.getByRole("heading", { name: "typed" }).waitFor();
  const { body } = await node.api.call("GET", "/v1/campaigns/typed");
  assert.deepEqual([body.starts_at, body.ends_at], [Date.UTC(2099, 0, 15, 9), Date.UTC(2099, 6, 1, 10)]);
  assert.deepEqual([body.engagement.window, body.engagement.snooze, body.stop_after.completed], ["90d", "90m", 10_000]);
});

test("an uploaded sheet is previewed, and only its users are added", async () => {
  await press("Add users…");
  await field("Users").fill("ann");
  await upload("users.xlsx", Buffer.from("PK\x03\x04"));
  await shows("users.xlsx is a workbook or ZIP archive; save the sheet as CSV");
  assert.equal(await field("Users").inputValue(), "ann");
  await press("Add users");
  await focused("campaign-file");
  await upload("users.csv", Buffer.from(SHEET, "latin1"));
  await shows("users.csv, read as Windows-1252");
  await field("User ID column").selectOption("column 2: Konto");
  await dialog().getByLabel("May be a title or header: row 3 “Konto”").waitFor();
  await field("Row 3 is a header").check();
  await dialog().getByRole("row", { name: "4 Zoë zoë-1 3" }).waitFor();
  await press("Add users");
  await focused("campaign-doubt-error");
  await dialog().getByLabel("row 6 “#N/A”").selectOption("leave out 1 row");
  await shows("2 users: zoë-1 and bob-2.");
  await shows("row 7 “Total, 8” (total)");
  await checkLayout("upload", dialog().getByRole("heading"));
  const request = page.waitForRequest("**/v1/campaigns/typed/users");
  await press("Add users");
  assert.deepEqual((await request).postDataJSON(), { users: ["zoë-1", "bob-2"] });
  await shows("Added 2 users.");
  const unexpected = errors.filter((text) => !text.includes("status of 404"));
  assert.deepEqual(unexpected, []);
});
