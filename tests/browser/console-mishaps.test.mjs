// The console stays right through everyday mishaps: a double click, an interruption, another time zone, a stale page.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { button, definitionOf, expectText, field, link, logIn, openConsole, putCampaign, region } from "./lib/console.mjs";
import { People } from "./lib/console-people.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY, EDITOR_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

let browser;
let node;
let people;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  people = new People(node);
});
after(() => {
  people.close();
  return Promise.all([browser.close(), node.remove()]);
});

const RESTORED = "Your unsaved changes were restored";
const WEBHOOK_URL = "https://hooks.invalid/engage";

const open = (t, path, options) => openConsole(t, browser, node, { path, key: ADMIN_KEY, ...options });
const go = (page, path) => page.evaluate((hash) => location.assign(`#${hash}`), path);
const asksBeforeUnload = (page) => page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));
const survey = (...titles) => ({ kind: "survey", questions: titles.map((title, index) => ({ id: `q${index}`, type: "text", title })) });

async function launch(t, id, payload, definition) {
  await putCampaign(node.api, id, payload, definition);
  t.after(() => node.api.call("DELETE", `/v1/campaigns/${id}`));
}

/** Ends the session, and logs in again. */
async function interruptSession(page, key) {
  await page.context().clearCookies();
  await logIn(page, key);
}

test("a double click creates one webhook, and shows its secret", async (t) => {
  const page = await open(t, "/webhooks");
  t.after(() => node.api.call("DELETE", "/v1/webhooks/twice"));
  const puts = [];
  page.on("request", (request) => request.method() === "PUT" && puts.push(request.url()));
  await button(page, "New webhook").click();
  await field(page, "Name").fill("twice");
  await field(page, "URL").fill(WEBHOOK_URL);
  await field(page, "Campaign or message IDs").fill("none");
  await button(page, "Create").evaluate((create) => {
    for (const detail of [1, 2]) create.dispatchEvent(new MouseEvent("click", { detail, bubbles: true, cancelable: true }));
  });
  await expectText(page.getByRole("dialog"), "Use this secret");
  assert.equal(puts.length, 1);
  assert.equal(await asksBeforeUnload(page), false);
});

test("team settings survive leaving and the end of a session, but only for their author", async (t) => {
  const page = await open(t, "/settings");
  const cap = field(page, "Limit how many new campaigns a user sees");
  await cap.check();
  await link(page, "Users").click();
  assert.equal(await asksBeforeUnload(page), true);
  await link(page, "Team settings").click();
  assert.ok(await cap.isChecked());

  await interruptSession(page, EDITOR_KEY);
  assert.equal(await cap.isChecked(), false);
  await interruptSession(page, ADMIN_KEY);
  await expectText(page.getByRole("main"), RESTORED);
  await button(page, "Discard my changes").click();
  assert.equal(await asksBeforeUnload(page), false);
});

test("a dialog keeps its changes after Escape, but not after Cancel", async (t) => {
  await launch(t, "talk", survey("Why?"));
  await people.answer("ann", "talk", 1, { q0: "Too slow" });
  const page = await open(t, "/webhooks");
  const dialog = page.getByRole("dialog");
  for (const [path, opener] of [
    ["/webhooks", "New webhook"],
    ["/campaigns/talk/notifications", "Add notification"],
    ["/campaigns/talk/comments", /topics/i],
  ]) {
    const reopen = () => page.getByRole("button", { name: opener }).first().click();
    await go(page, path);
    await reopen();
    await field(dialog, "Name").fill("speed");
    await page.keyboard.press("Escape");
    await dialog.waitFor({ state: "detached" });
    await reopen();
    await expectText(dialog, RESTORED);
    assert.equal(await field(dialog, "Name").inputValue(), "speed", path);
    await button(dialog, "Cancel").click();
    await reopen();
    assert.equal(await field(dialog, "Name").inputValue(), "", path);
    await button(dialog, "Cancel").click();
  }
});

test("a date range has the row that shows its day, in any time zone", async (t) => {
  await launch(t, "days", survey("Why?"));
  await people.answer("bob", "days", 1, { q0: "Fine" });
  // At any time, one of these has another date than UTC.
  for (const timezoneId of ["Pacific/Kiritimati", "Pacific/Pago_Pago"]) {
    const page = await open(t, "/campaigns/days/responses", { timezoneId });
    const row = page.getByRole("row").filter({ hasText: "bob" });
    const [shown] = (await row.innerText()).match(/\d+ \w+ \d{4}(?=, [\d:]+ UTC)/);
    const { body: campaign } = await node.api.call("GET", "/v1/campaigns/days");
    const created = new Date(campaign.created_at).toLocaleDateString("en-GB", { timeZone: "UTC", dateStyle: "medium" });
    await expectText(page.getByRole("status"), `Created ${created} (UTC)`);
    const day = new Date(`${shown} UTC`).toISOString().slice(0, 10);
    await go(page, `/campaigns/days/responses?range=custom&from=${day}&to=${day}`);
    await page.reload();
    await row.waitFor();
  }
});

test("Back does not show an erased user's response", async (t) => {
  await launch(t, "gone", survey("Why?"));
  await people.answer("cy", "gone", 1, { q0: "Private" });
  people.disconnect("cy");
  const page = await open(t, "/campaigns/gone/responses");
  await link(page, "cy").click();
  await button(page, "Erase").click();
  await field(page, "Type cy to confirm").fill("cy");
  await button(page, "Erase user").click();
  await expectText(page.getByRole("dialog"), "Erased cy.");
  // Without a new response, the page could only show what it has cached.
  await page.route("**/v1/campaigns/gone/responses*", () => {});
  await page.goBack();
  await link(page, "Responses").waitFor();
  assert.doesNotMatch(await page.getByRole("main").innerText(), /Private/);
});

test("a winner needs a choice, and the editor then opens its content", async (t) => {
  const banner = (title) => ({ kind: "banner", title });
  const variants = [
    { id: "a", weight: 1 },
    { id: "b", weight: 1, payload: banner("Winner") },
  ];
  await launch(t, "trial", banner("Loser"), { variants, goal: { event: "bought" }, audience: "listed" });
  const page = await open(t, "/campaigns/trial");
  await button(page, "Ship winner").click();
  assert.ok(await button(page, "Ship variant").isDisabled());
  await field(page.getByRole("dialog"), "Winner").selectOption("b");
  await button(page, "Ship variant b").click();
  await page.getByText("was shipped as the winner").waitFor();

  for (const tab of ["Results", "Settings"]) {
    await link(page.getByRole("main"), tab).click();
    if (tab === "Settings") await expectText(region(page, "Settings"), "Variant b was shipped. The experiment had a (50%");
    await until(`${tab} previews the winner`, async () => (await field(page, "Preview variant").inputValue()) === "b");
  }

  await go(page, "/campaigns/trial/edit");
  await expectText(page.getByRole("main"), "Variant b was shipped, so new users get this content");
  assert.equal(await field(page, "Title").inputValue(), "Winner");
  await field(page, "Title").fill("Better");
  await link(page, "Review").click();
  await expectText(region(page, "Summary"), "Variant b was shipped");
  await expectText(region(page, "What users see"), /Better.*Variant a.*Loser/);
  assert.equal(await field(page, "Preview variant").inputValue(), "b");
  await button(page, "Send a test").click();
  assert.equal(await field(page.getByRole("dialog"), "Variant").inputValue(), "b");
  await page.keyboard.press("Escape");
  await button(page, "Publish changes").click();
  await until("the winner has changed", async () => (await definitionOf(node.api, "trial")).variants[1].payload.title === "Better");
});

test("two editors who change different questions keep both changes", async (t) => {
  await launch(t, "both", survey("One", "Two"), { draft: true });
  const page = await open(t, "/campaigns/both/edit");
  await field(page.getByRole("group", { name: "question 1", exact: true }), "Title").fill("Mine");
  await putCampaign(node.api, "both", survey("One", "Theirs"), { draft: true });
  await button(page, "Save draft").click();
  await button(page, "Keep both").click();
  await expectText(page.getByRole("main"), "Draft saved");
  const { questions } = (await definitionOf(node.api, "both")).engagement.payload;
  assert.deepEqual(questions.map(({ title }) => title), ["Mine", "Theirs"]);
});

test("the review of a campaign that a colleague has ended uses the console's words", async (t) => {
  await launch(t, "over", { kind: "banner", title: "News" }, { audience: "listed" });
  const page = await open(t, "/campaigns/over/edit");
  await field(page, "Title").fill("Later");
  await node.api.call("PATCH", "/v1/campaigns/over", { body: { ended: true } });
  await link(page, "Review").click();
  await button(page, "Publish changes").click();
  await expectText(page.getByRole("main"), "This campaign was ended manually, so nothing was saved. It can no longer be edited.");
  assert.doesNotMatch(await page.getByRole("main").innerText(), /PUT|ends_at|stop_after|has ended|restart it|Users see your changes/);
});

test("the only node cannot be drained, and the dialog explains that before a confirmation", async (t) => {
  const page = await open(t, "/nodes");
  await page.getByRole("button", { name: /^Drain / }).click();
  await expectText(page.getByRole("dialog"), "No other node can lead its shards");
  assert.equal(await button(page, "Drain node").count(), 0);
});

test("a browser's translation leaves the console alone", async (t) => {
  const page = await open(t, "/campaigns");
  assert.equal(await page.getByRole("main").evaluate((main) => main.translate), false);
});

test("the review of a campaign that reached its quota has one message about restarting it", async (t) => {
  await launch(t, "full", survey("One"), { stop_after: { completed: 1 } });
  const page = await open(t, "/campaigns/full/edit");
  await field(page.getByRole("group", { name: "question 1", exact: true }), "Title").fill("Later");
  await people.answer("quinn", "full", 1, {});
  await until("the quota is filled", async () => (await node.api.call("GET", "/v1/campaigns/full")).body.state === "ended");
  await link(page, "Review").click();
  await expectText(page.getByRole("main"), "This campaign has reached its quota. To restart it, raise or remove the quota");
  assert.equal((await page.getByRole("main").innerText()).match(/restart it|duplicate it/g).length, 1);
});
