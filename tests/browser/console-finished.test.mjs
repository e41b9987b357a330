// Mark users as finished: dates, rejected rows, addresses and undo.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { button, checkPage, expectText, field, openConsole, putCampaign, region } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { DEADLINE_MS } from "./lib/wait.mjs";

const TOUR = { kind: "tour", stops: [{ title: "Welcome" }] };

let browser;
let node;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  await node.api.call("PATCH", "/v1/users/ann/attributes", { body: { email: "ann@example.com" } });
});
after(() => Promise.all([browser.close(), node.remove()]));

async function openCampaign(t, id, settings) {
  await putCampaign(node.api, id, TOUR, settings);
  return openConsole(t, browser, node, { path: `/campaigns/${id}` });
}

async function chooseFile(page, text) {
  await button(page, "More").click();
  await page.getByRole("menuitem", { name: "Mark users as finished" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText("Upload a file").click();
  await field(dialog, "File").setInputFiles({ name: "users.csv", mimeType: "text/csv", buffer: Buffer.from(text) });
  return dialog;
}

/** Presses the dialog's main button, and returns the users of the request. */
async function submit(page, label) {
  const [request] = await Promise.all([page.waitForRequest("**/finished"), button(page, label).click()]);
  return request.postDataJSON().users;
}

test("unclear dates need a choice, and an import into a draft can be undone", async (t) => {
  const page = await openCampaign(t, "draft", { draft: true });
  const text = "user_id,Signed up,Done\nann,2023-01-01,03/12/2024\nbob,2023-01-01,soon\neve,2023-01-01,\n";
  const dialog = await chooseFile(page, text);
  await expectText(dialog, "Cannot tell which column holds the finish dates.");
  await field(dialog, "Column with finish dates").selectOption("3");
  await expectText(dialog, "The dates are ambiguous");
  assert.ok(await button(dialog, "Mark 0 users").isDisabled());
  await field(dialog, "Date order").selectOption("Month first");
  await expectText(dialog, /is 2024-03-12.*bob line 3: "soon": not a date.*eve line 4: no date/);
  await checkPage(page, "finished-dates");
  assert.deepEqual(await submit(page, "Mark 1 user"), [{ user: "ann", at: Date.parse("2024-03-12") }]);
  await expectText(dialog, /Marked 1 of 1 user. 2 rows had no valid date.*bob line 3/);
  await button(dialog, "Close").click();
  const total = page.getByText("1 user marked as finished");
  await total.waitFor();

  await chooseFile(page, text);
  await field(dialog, "Undo an earlier import").check();
  await button(dialog, "Unmark 3 users").click();
  await expectText(dialog, "Unmarked 1 of 3 users. 2 were not marked.");
  await total.waitFor({ state: "detached" });
});

test("a user who is listed by address and by ID gets the later date, and their page names the import", async (t) => {
  const page = await openCampaign(t, "addresses");
  const dialog = await chooseFile(page, "email;Completed at\nann;01.02.2024\nANN@example.com;Dec 3, 2024 2:05 PM");
  await button(dialog, "Look up users by email").click();
  assert.deepEqual(await submit(page, "Mark 1 user"), [{ user: "ann", at: Date.parse("2024-12-03T14:05Z") }]);
  await expectText(dialog, "Marked 1 of 1 user.");
  await page.goto(`${node.url}/console#/users/ann`);
  await expectText(region(page, "Campaigns"), /addresses Finished .*(import|marked)/i);
  await checkPage(page, "finished-user");
});

test("a long list shows its progress, and each warning once", async (t) => {
  const page = await openCampaign(t, "long");
  // A debug build on a busy machine is slow with this many users.
  page.setDefaultTimeout(6 * DEADLINE_MS);
  await putCampaign(node.api, "follow-up", TOUR, {
    audience: { match: { $campaign: { id: "long", match: { state: "completed" } } } },
  });
  const dialog = await chooseFile(page, Array.from({ length: 10_001 }, (_, index) => `u${index}`).join("\n"));
  await page.route("**/finished", async (route) => {
    await field(dialog, "Progress").waitFor();
    await route.continue();
  });
  await field(dialog, "Let follow-ups select these users").check();
  await button(dialog, "Mark 10,001 users").click();
  await dialog.getByText("Marked 10,001 of 10,001 users.").waitFor();
  assert.equal(await dialog.getByText("follow-up").count(), 1);
  await checkPage(page, "finished-result");
});

test("the dialog marks no user until its doubts are settled", async (t) => {
  const page = await openCampaign(t, "doubts");
  for (const [id, state] of Object.entries({ thanks: "completed", exclusion: { $ne: "completed" } })) {
    await putCampaign(node.api, id, TOUR, { audience: { match: { $campaign: { id: "doubts", match: { state } } } } });
  }
  const dialog = await chooseFile(page, "user_id,browserTime,event\nann,1.77270E+12,completed\nbob,1.77271E+12,started");
  await expectText(dialog, "may show that some of these users did not finish");
  assert.ok(await button(dialog, "Mark 0 users").isDisabled());
  await field(dialog, '"completed" (1)').check();
  await expectText(dialog, "may hold dates that a spreadsheet has made unreadable");
  await field(dialog, "Column with finish dates").selectOption("No dates");
  await expectText(dialog, "The follow-up “thanks”");
  assert.equal(await dialog.getByText("exclusion").count(), 0);
  assert.ok(await button(dialog, "Mark 1 user").isDisabled());
  await checkPage(page, "finished-doubts");
  await field(dialog, "Let follow-ups select these users").check();
  assert.deepEqual(await submit(page, "Mark 1 user"), ["ann"]);
  await expectText(dialog, "Marked 1 of 1 user.");
});

test("an earlier date replaces a later one only on request", async (t) => {
  const page = await openCampaign(t, "earlier");
  await node.api.call("POST", "/v1/campaigns/earlier/finished", { body: { users: ["ann"] } });
  for (const [choice, result] of [
    ["Keep the later dates", "Marked 0 of 1 user."],
    ["Replace them, as a correction", "Marked 1 of 1 user."],
  ]) {
    const dialog = await chooseFile(page, "user_id;date\nann;2024-11-25");
    await expectText(dialog, "An earlier import has a later date than this list for 1 user.");
    assert.ok(await button(dialog, "Mark 1 user").isDisabled());
    await field(dialog, "Later dates").selectOption(choice);
    await button(dialog, "Mark 1 user").click();
    await expectText(dialog, result);
    await button(dialog, "Close").click();
  }
});

test("a failed reading and a failed dry run can be repeated", async (t) => {
  const page = await openCampaign(t, "repeated");
  await page.route("**/lists/read?*", (route) => route.fulfill({ status: 502 }), { times: 1 });
  await page.route("**/finished?*", (route) => route.fulfill({ status: 503 }), { times: 1 });
  const dialog = await chooseFile(page, "ann");
  for (const status of [502, 503]) {
    await expectText(dialog.getByRole("alert"), `HTTP ${status}`);
    await button(dialog, "Check again").click();
  }
  assert.deepEqual(await submit(page, "Mark 1 user"), ["ann"]);
  await expectText(dialog, "Marked 1 of 1 user.");
});

test("the review mentions the marks, and a copy says that it lacks them", async (t) => {
  const page = await openCampaign(t, "marked", { draft: true });
  await node.api.call("POST", "/v1/campaigns/marked/finished", { body: { users: ["ann", "bob"] } });
  await page.getByText("Review and launch").first().click();
  await expectText(page.locator("main"), "2 users are marked as finished.");
  await page.goto(`${node.url}/console#/campaigns/marked`);
  await button(page, "More").click();
  await page.getByRole("menuitem", { name: "Duplicate" }).click();
  await expectText(page.locator("main"), "2 users marked as finished, and the marks are not copied");
});
