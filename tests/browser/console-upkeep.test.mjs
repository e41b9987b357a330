// Looking after a running campaign: added questions, copies, display settings and the campaigns that open it.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  definitionOf,
  expectText,
  field,
  link,
  openConsole,
  putCampaign,
  region,
  section,
} from "./lib/console.mjs";
import { People } from "./lib/console-people.mjs";
import { startNode } from "./lib/node.mjs";
import { until } from "./lib/wait.mjs";

const SAME_PAGE = "Show on the same page as the previous question";

let browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser.close());

const group = (scope, name) => scope.getByRole("group", { name, exact: true });
const survey = (...ids) => ({ kind: "survey", questions: ids.map((id) => ({ id, type: "rating", title: id })) });

/** Starts a node for one test, because each test's campaigns are for everyone. */
async function setUp(t) {
  const node = await startNode();
  const people = new People(node);
  const page = await openConsole(t, browser, node, { reducedMotion: "reduce" });
  t.after(() => {
    people.close();
    return node.remove();
  });
  const go = (path) => page.goto(`${node.url}/console#${path}`);
  async function reasonFor(user, id) {
    const { body } = await node.api.call("GET", `/v1/users/${user}/campaigns`);
    return body.campaigns.find((campaign) => campaign.id === id).reason;
  }
  return { api: node.api, people, page, go, reasonFor };
}

async function launch(page, label = "Launch") {
  await link(page, "Review").click();
  await button(page, label).click();
  await button(page, "Pause").waitFor();
}

const stepsOf = async (api, id) => (await api.call("GET", `/v1/campaigns/${id}`)).body.engagement.steps;
const waitForOffer = (api, id) =>
  until("the offer is counted", async () => (await api.call("GET", `/v1/campaigns/${id}`)).body.totals.offered);

test("a running survey gets a question, and nobody is asked again", async (t) => {
  const { api, people, page, go, reasonFor } = await setUp(t);
  await putCampaign(api, "live", survey("a", "b"));
  await people.answer("ann", "live", 2, { a: 1, b: 2 });
  await waitForOffer(api, "live");
  await go("/campaigns/live/edit");
  await expectText(region(page, "Questions"), "Nobody who has finished the survey is asked again");
  assert.ok(await button(page, "Remove question 2").isDisabled());
  assert.equal(await button(page, /Move question/).count(), 0);
  await button(page, "Add Text").click();
  await field(group(page, "question 3"), "Title").fill("Your role?");
  assert.ok(await button(page, "Remove question 3").isEnabled());
  await checkPage(page, "upkeep-question");
  await link(page, "Review").click();
  await expectText(region(page, "Changes"), /^Changes Question 3 (?!.*Steps)/);
  await launch(page, "Publish changes");
  assert.deepEqual([await stepsOf(api, "live"), await reasonFor("ann", "live")], [2, "settled"]);

  const buffer = Buffer.from(JSON.stringify(await definitionOf(api, "live")));
  await go("/campaigns");
  await button(page, "Upload").click();
  await field(page, "Campaign file").setInputFiles({ name: "imported.json", mimeType: "application/json", buffer });
  await button(page.getByRole("dialog"), "Upload").click();
  await link(page, "Review and launch").waitFor();
  await go("/new?copy=live");
  await launch(page);
  assert.deepEqual([await stepsOf(api, "imported"), await stepsOf(api, "live-copy")], [3, 3]);

  people.disconnect("ann");
  await go("/campaigns/imported/edit");
  await button(page, "Add Text").click();
  await field(group(page, "question 4"), "Title").fill("Anything else?");
  await launch(page);
  assert.equal(await stepsOf(api, "imported"), 4, "the steps of a draft follow its questions");

  await go("/campaigns/imported/edit");
  await button(page, "Remove question 4").click();
  await launch(page, "Publish changes");
  assert.equal(await stepsOf(api, "imported"), 3, "only an offer fixes the steps");
});

test("a duplicate can exclude the users who saw the original", async (t) => {
  const { api, people, page, go, reasonFor } = await setUp(t);
  await putCampaign(api, "first", survey("a"));
  await people.answer("ann", "first", 1, { a: 1 });
  await api.call("PATCH", "/v1/campaigns/first", { body: { ended: true } });
  await go("/new?copy=first");
  await button(page, "Save draft").click();
  await page.waitForURL(/first-copy/);
  await expectText(page.getByRole("main"), "Users who completed or dismissed the original get this copy too.");
  await field(page, "Exclude users who saw the original").check();
  await checkPage(page, "upkeep-copy");
  await launch(page);
  await people.answer("bob", "first-copy", 1, { a: 1 });
  assert.equal(await reasonFor("ann", "first-copy"), "audience");

  assert.equal((await api.call("DELETE", "/v1/campaigns/first")).status, 409, "the copy names the original");
  await api.call("PATCH", "/v1/campaigns/first-copy", { body: { ended: true } });
  await api.call("DELETE", "/v1/campaigns/first");
  await go("/new?copy=first");
  await expectText(page.getByRole("main"), "has no record of them");
  assert.ok(await field(page, "Exclude users who saw the original").isDisabled());
});

test("display settings and shared pages are edited, reviewed and kept valid", async (t) => {
  const { api, page, go } = await setUp(t);
  await putCampaign(api, "paged", survey("a", "b", "c"));
  await go("/campaigns/paged/edit");
  const [first, second, third] = [1, 2, 3].map((number) => group(page, `question ${number}`));
  await section(page, "Display").click();
  await field(page, "Delay in seconds").fill("20");
  await button(page, "Add Excluded page").click();
  await field(page, "Excluded page 1").fill("/checkout/*");
  await field(page, "Record the page").check();
  assert.equal(await field(first, SAME_PAGE).count(), 0);
  for (const question of [third, second]) {
    await question.locator("summary").first().click();
    await field(question, SAME_PAGE).check();
  }
  await checkPage(page, "upkeep-display");
  await section(second, "Branching").click();
  await button(second, "Add Rule").click();
  await field(third, SAME_PAGE).waitFor({ state: "detached" });
  await link(page, "Review").click();
  await expectText(region(page, "Summary"), "All pages, except /checkout/* Delay After 20 seconds");
  await expectText(region(page, "What users see"), /previous question's page: Yes.*Records the page Yes/);
  await checkPage(page, "upkeep-review");
  await launch(page, "Publish changes");
  const { delay, except, record_page, questions } = (await definitionOf(api, "paged")).engagement.payload;
  assert.deepEqual([delay, except, record_page], [20, ["/checkout/*"], true]);
  assert.deepEqual(
    questions.map(({ same_page }) => same_page),
    [undefined, true, undefined],
  );
  await link(page, "History").click();
  await expectText(page.getByRole("main"), /Delay .*20 seconds.*Excluded page .*checkout/);
});

test("ending and deleting name the checklists and buttons that open the campaign", async (t) => {
  const { api, page, go } = await setUp(t);
  await putCampaign(api, "tour", { kind: "tour", stops: [{ title: "Hi" }] }, { on_request: "once" });
  const items = [{ id: "tour", text: "Take the tour", request: "tour" }];
  await putCampaign(api, "start", { kind: "engage.checklist", items }, { name: "First steps" });
  const banner = (request) => ({ kind: "banner", title: "New", buttons: [{ id: "go", text: "Show me", request }] });
  const variants = [
    { id: "a", weight: 1 },
    { id: "b", weight: 1, payload: banner("tour") },
  ];
  await putCampaign(api, "news", banner(), { name: "News", variants });
  await putCampaign(api, "old", banner("tour"), { name: "Old" });
  await api.call("PATCH", "/v1/campaigns/old", { body: { ended: true } });
  await go("/campaigns/tour");
  const dialog = page.getByRole("dialog");
  for (const action of ["End", "Archive", "Delete"]) {
    await button(page, "More").click();
    await page.getByRole("menuitem", { name: action, exact: true }).click();
    const effect = action === "Delete" ? "open nothing. Users may then be unable to finish" : "be left out";
    await expectText(dialog, `First steps: “Take the tour” will ${effect}`);
    await expectText(dialog, "News: “Show me” will open nothing.");
    assert.equal(await link(dialog, "Old").count(), 0);
    if (action === "End") await checkPage(page, "upkeep-end");
    await button(dialog, "Cancel").click();
  }
  await go("/new?template=checklist&step=review");
  await expectText(page.getByRole("main"), "track “member_invited”. An event from your backend ticks nothing.");
});

test("optional sections are collapsed until they have a value, and Launch needs no scrolling", async (t) => {
  const { api, page, go } = await setUp(t);
  await go("/new?template=nps");
  await field(group(page, "question 1"), "Title").waitFor();
  const open = page.locator(".editor-step details[open] > summary");
  await expectText(open, /^1. How likely.*NPS$/);
  await checkPage(page, "upkeep-calm");
  await link(page, "Audience").click();
  await checkPage(page, "upkeep-audience");
  assert.equal(await region(page, "Attributes to record").count(), 0);
  await link(page, "Timing").click();
  await expectText(open, /^Advanced settings$/);
  await checkPage(page, "upkeep-timing");
  await link(page, "Review").click();
  await field(page, "Attribute to record").waitFor();
  await checkPage(page, "upkeep-launch");
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 700 });
    const { y, height } = await button(page, "Launch").boundingBox();
    assert.ok(y >= 0 && y + height <= 700, `Launch is at ${y} px on a screen of ${width} px`);
  }
  await putCampaign(api, "set", { kind: "toast", title: "A", delay: 5, theme: { radius: 0 } }, { draft: true });
  await go("/campaigns/set/edit");
  await expectText(open, /^Display Appearance$/);
  await field(page, "Delay in seconds").fill("");
  await expectText(open, /^Display Appearance$/);
});

test("survey templates take turns, and only a harmful overlap gets a warning", async (t) => {
  const { api, people, page, go, reasonFor } = await setUp(t);
  await go("/new?template=nps");
  await launch(page);
  await people.answer("ann", "nps-survey", 2, { nps: 9 });
  await go("/new?template=csat");
  await launch(page);
  await until("the second survey waits", async () => (await reasonFor("ann", "csat-survey")) === "spacing");

  const banner = { kind: "banner", title: "A" };
  await putCampaign(api, "brief", banner, { name: "Brief" });
  await putCampaign(api, "lasting", banner, { name: "Lasting", engagement: { settle_on: "completed" } });
  await go("/new?template=banner&step=review");
  await expectText(page.getByRole("main"), "position on the page with “Lasting”, and can wait");

  await putCampaign(api, "loner", survey("a"), { name: "Loner" });
  const settings = { draft: true, ends_at: Date.UTC(2099, 0), engagement: { group: "surveys" } };
  await putCampaign(api, "limited", survey("a"), settings);
  await go("/campaigns/limited/edit?step=review");
  await expectText(page.getByRole("main"), "position on the page with “Loner”, and can wait");

  await go("/new?template=feedback&step=review");
  await expectText(region(page, "What users see"), "Records the page Yes");
  assert.doesNotMatch(await region(page, "Summary").innerText(), /Group/);
});
