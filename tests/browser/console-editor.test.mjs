// The editor's frame: saving, reviewing, unsaved work and concurrent edits.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Api } from "./lib/api.mjs";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  definitionOf,
  expectText,
  field,
  link,
  logIn,
  MARKUP,
  openConsole,
  putCampaign,
  region,
  section,
} from "./lib/console.mjs";
import { Member } from "./lib/crowd.mjs";
import { startNode } from "./lib/node.mjs";
import { COLLEAGUE_KEY, EDITOR_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

let browser;
let node;
let colleague;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  colleague = new Api(node.url, COLLEAGUE_KEY);
});
after(() => Promise.all([browser.close(), node.remove()]));

const banner = (title) => ({ kind: "banner", title });
const edit = (t, id) => openConsole(t, browser, node, { path: `/campaigns/${id}/edit` });
const statusOf = async (id) => (await node.api.call("GET", `/v1/campaigns/${id}`)).body;
const titleOf = async (id) => (await definitionOf(node.api, id)).engagement.payload.title;
const expectPage = (page, text) => expectText(page.getByRole("main"), text);
const expectRejected = (page, label) => field(page, label).and(page.locator(":focus[aria-invalid=true]")).waitFor();

async function saveDraft(page) {
  await button(page, "Save draft").click();
  await expectPage(page, "Draft saved");
}

async function publish(page, id, label = "Publish changes") {
  await button(page, label).click();
  await page.waitForURL(`**/campaigns/${id}`);
}

/** Passes the next PUT that is not a dry run to `handle`. */
async function interceptSave(page, handle) {
  let isUsed = false;
  await page.route(/\/v1\/campaigns\/[^/?]+$/, (route) => {
    if (isUsed || route.request().method() !== "PUT") return route.fallback();
    isUsed = true;
    return handle(route);
  });
}

/** Clicks a button whose save reaches the node, but gets no response. */
async function loseResponse(page, label) {
  await interceptSave(page, (route) => route.fetch().then(() => route.abort()));
  await button(page, label).click();
  await expectPage(page, "may have been applied");
}

test("a new campaign gets an unused ID, and only the review launches it", async (t) => {
  await putCampaign(node.api, "cafe-nps", banner("Old"));
  await node.api.call("DELETE", "/v1/campaigns/cafe-nps");
  const page = await openConsole(t, browser, node, { path: "/new?template=nps" });
  await field(page, "Name").fill("Café NPS!");
  await page.keyboard.press("Enter");
  await until("the ID is unused", async () => (await field(page, "ID").inputValue()) === "cafe-nps-2");
  assert.equal(await button(page, "Launch").count(), 0);
  await checkPage(page, "editor");
  await section(page, "ID: cafe-nps-2").click();
  await field(page, "ID").fill("cafe-nps");
  await button(page, "Save draft").click();
  await expectRejected(page, "ID");

  await field(page, "ID").fill("a/b%2F");
  const id = encodeURIComponent("a/b%2F");
  await interceptSave(page, (route) =>
    field(page, "Name")
      .fill("Typed during the save")
      .then(() => route.continue()),
  );
  await button(page, "Save draft").click();
  await page.waitForURL((url) => url.hash === `#/campaigns/${id}/edit?step=content`);
  await field(page, "Name").and(page.locator(":focus")).waitFor();
  await expectPage(page, "Unsaved changes");
  assert.ok(await field(page, "ID").isDisabled());

  await button(page, "Send a test").click();
  await field(page, "User ID").fill("ann");
  await page.keyboard.press("Enter");
  await expectText(page.getByRole("dialog"), "Test queued");
  await page.keyboard.press("Escape");
  const { name, state } = await statusOf(id);
  assert.deepEqual([name, state], ["Typed during the save", "draft"]);
  await link(page, "Review").click();
  await expectPage(page, /Everyone.*known user/);
  await publish(page, id, "Launch");
  assert.equal((await statusOf(id)).state, "running");
});

test("a duplicate keeps its settings, and problems lead to their fields", async (t) => {
  await putCampaign(node.api, "source", banner("Hi"), { audience: "listed", engagement: { max_offers: 3 } });
  const page = await openConsole(t, browser, node, { path: "/new?copy=source" });
  await expectPage(page, "The user list is not copied. The original keeps running.");
  await field(page, "Title").fill("");
  await link(page, "Review").click();
  await page.getByRole("alert").getByRole("link").click();
  await expectRejected(page, "Title");
  await field(page, "Title").fill("Copy");

  await link(page, "Timing").click();
  await page
    .locator("details", { has: field(page, "Group") })
    .locator("summary")
    .click();
  await field(page, "Group").fill("g".repeat(300));
  await link(page, "Review").click();
  await expectText(page.getByRole("alert"), "Group");
  await button(page, "Launch").click();
  await expectRejected(page, "Group");
  await field(page, "Group").fill("");
  await link(page, "Review").click();
  await publish(page, "source-copy", "Launch");
  assert.deepEqual((await definitionOf(node.api, "source-copy")).engagement, {
    max_offers: 3,
    payload: banner("Copy"),
  });
});

test("a launched campaign changes only when published, and asks again once per request", async (t) => {
  await putCampaign(node.api, "live", banner("Back at 6"));
  const member = await Member.join(node, "bob");
  t.after(() => member.close());
  const expectRounds = (count) =>
    until(`${count} rounds`, async () => (await statusOf("live")).totals.completed === count);
  await expectRounds(1);
  const page = await edit(t, "live");
  await field(page, "Title").fill("Back at 7");
  assert.equal(await button(page, "Save draft").count(), 0);
  await button(page, "Send a test").click();
  await expectText(page.getByRole("dialog"), "without your unsaved changes");
  await page.keyboard.press("Escape");
  assert.equal(await titleOf("live"), "Back at 6");

  await button(page, "Review changes").click();
  await expectText(region(page, "Changes"), /^Changes Title Back at 6 Back at 7$/);
  await checkPage(page, "editor-review");
  await field(page, "Ask finished users again").check();
  await loseResponse(page, "Publish changes");
  await publish(page, "live");
  await expectRounds(2);
  await link(page, "Edit").click();
  await link(page, "Review").click();
  await field(page, "Ask finished users again").check();
  await publish(page, "live");
  await expectRounds(3);
  assert.equal((await statusOf("live")).revision, 3);
});

test("a launch without a response is neither duplicated nor reverted", async (t) => {
  const page = await openConsole(t, browser, node, { path: "/new?template=nps" });
  await field(page, "Name").fill("Lost");
  await link(page, "Review").click();
  await loseResponse(page, "Launch");
  await page.reload();
  await button(page, "Save draft").click();
  await expectPage(page, "Your earlier attempt succeeded");
  await page.waitForURL(/campaigns\/lost\/edit/);
  assert.equal((await statusOf("lost")).state, "running");
  assert.equal((await statusOf("lost-2")).status, 404);
});

test("unsaved work survives navigation, a reload and an expired key", async (t) => {
  const body =
    '{"draft":true,"audience":{"match":{"org":9007199254740993}},"engagement":{"payload":{"n":9007199254740993}}}';
  await node.api.call("PUT", "/v1/campaigns/kept", { body });
  const page = await edit(t, "kept");
  await field(page, "Name").fill("Kept");
  await link(page, "Close editor").click();
  await link(page, "Edit").click();
  await page.reload();
  await expectPage(page, "Your unsaved changes were restored");
  await interceptSave(page, async (route) => {
    await page.context().clearCookies();
    await route.fulfill({ status: 401 });
  });
  await button(page, "Save draft").click();
  await logIn(page, EDITOR_KEY);
  const [request] = await Promise.all([page.waitForRequest((sent) => sent.method() === "PUT"), saveDraft(page)]);
  assert.equal(request.postData().match(/:9007199254740993/g).length, 2);

  await field(page, "Name").fill("Discarded");
  await button(page, "Discard changes").click();
  await button(page, "Discard").click();
  await expectText(page.getByRole("heading", { level: 1 }), "Kept");
});

test("concurrent edits, launches and deletions let the user choose", async (t) => {
  await putCampaign(node.api, "shared", banner("First"), { draft: true });
  const page = await edit(t, "shared");
  async function collide(mine, theirs, settings) {
    await field(page, "Title").fill(mine);
    await putCampaign(colleague, "shared", banner(theirs), settings);
    await button(page, "Save draft").click();
  }
  await collide("Mine", MARKUP, { draft: true, percent: 50 });
  await expectText(region(page, "Their changes"), /colleague.*<img.*50%/);
  await expectText(region(page, "Your changes"), /Title First Mine$/);
  await expectText(page.getByRole("dialog"), "You both changed “Title”");
  assert.equal(await button(page, "Keep both").count(), 0);
  await checkPage(page, "editor-conflict");
  await button(page, "Cancel").click();
  await page.reload();
  await button(page, "Save draft").click();
  await button(page, "Keep mine").click();
  await expectPage(page, "Draft saved");
  assert.deepEqual([await titleOf("shared"), (await statusOf("shared")).percent], ["Mine", null]);

  await collide("Dropped", "Theirs", { draft: true });
  await button(page, "Take theirs").click();
  await until("their title is shown", async () => (await field(page, "Title").inputValue()) === "Theirs");

  await collide("Late", "Launched", {});
  await expectText(page.getByRole("dialog"), "has been launched");
  await button(page, "Keep mine").click();
  await expectText(region(page, "Changes"), "Title Launched Late");
  assert.equal(await titleOf("shared"), "Launched");

  await colleague.call("DELETE", "/v1/campaigns/shared");
  await button(page, "Publish changes").click();
  await expectPage(page, "nothing was saved");
  await button(page, "Continue as a new campaign").click();
  await field(page, "Name").fill("Rescued");
  await saveDraft(page);
  assert.equal(await titleOf("rescued"), "Late");
  await page.goto(`${node.url}/console#/campaigns/shared/edit`);
  await expectPage(page, "cannot be edited");
});

test("the review warns about an added question that a rule skips", async (t) => {
  const page = await openConsole(t, browser, node, { path: "/new?template=ces" });
  const main = page.getByRole("main");
  const question = (number) => page.getByRole("group", { name: `question ${number}`, exact: true });
  const warning =
    /Question 3 › Title: Some users will skip this question \(“Your role\?”\)\. Question 1 goes to the end if the rating is 5 or more/;
  await field(page, "Name").fill("Skipped");
  await button(page, "Add Text").click();
  await field(question(3), "Title").fill("Your role?");
  await checkPage(page, "skipped-content");
  await link(page, "Review").click();
  await expectText(main, warning);
  await button(page, "Save draft").click();
  await page.waitForURL(/campaigns\/skipped/);
  await page.reload();
  await expectText(main, warning);
  await checkPage(page, "skipped-review");

  await link(page, "Content").click();
  await field(question(1), "Go to").selectOption("3. Your role?");
  await link(page, "Review").click();
  await region(page, "Summary").waitFor();
  assert.doesNotMatch(await main.innerText(), /will skip/);
});

test("a new survey preselects the attributes that other surveys record", async (t) => {
  const own = await startNode();
  const survey = { kind: "survey", questions: [{ id: "why", type: "text", title: "Why?" }] };
  await putCampaign(own.api, "one", survey, { record: ["seats", "role", "plan"] });
  await putCampaign(own.api, "two", survey, { record: ["plan"] });
  await putCampaign(own.api, "banner", { kind: "banner", title: "Hi" }, { record: ["country"] });
  await putCampaign(own.api, "deleted", survey, { record: ["email"] });
  await own.api.call("DELETE", "/v1/campaigns/deleted");
  const page = await openConsole(t, browser, own, { path: "/new?template=poll&step=review" });
  t.after(() => own.remove());
  await field(region(page, "Attributes to record"), "role").uncheck();
  await button(page, "Launch").click();
  await button(page, "Pause").waitFor();
  assert.deepEqual((await definitionOf(own.api, "poll")).record, ["plan", "seats"]);
});
