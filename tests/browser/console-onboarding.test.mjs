// Improving an onboarding: a tour's options, warnings, copies and recorded stops, and a checklist's side.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  definitionOf,
  download,
  downloadWorkbook,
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

const KEEP_VISIBLE = "Keep the tour visible if a target is missing";
const RECORD = "Record each user's stops";
const STOPS = [{ title: "Welcome" }, { title: "Find anything", target: "#search" }, { title: "Invite your team" }];
const TOUR = { kind: "tour", stops: STOPS };

let browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser.close());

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
  return { api: node.api, people, page, main: page.getByRole("main"), go };
}

const group = (scope, name) => scope.getByRole("group", { name, exact: true });
const payloadOf = async (api, id) => (await definitionOf(api, id)).engagement.payload;

async function launch(page, label = "Launch") {
  await link(page, "Review").click();
  await button(page, label).click();
  await button(page, "Pause").waitFor();
}

test("a new tour records its stops, and a stop can wait for an event", async (t) => {
  const { api, page, main, go } = await setUp(t);
  await go("/new?template=tour");
  const stop = group(page, "stop 2");
  await stop.locator("summary").first().click();
  await field(stop, "Advance with").selectOption("A click on the target");
  await field(stop, "Advance with").selectOption("An event");
  await expectText(stop, /Enter the name of an event.*from your backend does not count/);
  await field(stop, "Event").fill("searched");
  await expectText(stop, /No “searched” event has arrived.*can only skip this stop/);
  await field(stop, "Target label").fill("Search");
  await field(stop, "Side").selectOption("Left");
  await field(stop, "If the target is missing").selectOption("Hide the tour and wait");
  await section(page, "Languages").click();
  await field(page, "Translate into").selectOption("German");
  await button(page, "Add language").click();
  await field(page, "Stop 2: Target label").fill("Suchen");
  await expectText(stop, "also match: “Suchen”");
  await checkPage(page, "onboarding-editor");

  await link(page, "Review").click();
  await field(page, "Attribute to record").waitFor();
  await expectText(main, "track “searched”. An event from your backend does not advance a stop.");
  await expectText(region(page, "What users see"), /Records each user's stops Yes.*Target label: “Search”/);
  await checkPage(page, "onboarding-review");
  await launch(page);
  const { if_missing, record_stops, stops } = await payloadOf(api, "tour");
  assert.deepEqual([if_missing, record_stops], ["show", true]);
  assert.deepEqual(stops[1], {
    ...STOPS[1],
    text: "Search from any page.",
    event: "searched",
    label: { en: "Search", de: "Suchen" },
    side: "left",
    if_missing: "wait",
  });
  await expectText(main, "No stops have been recorded yet.");
  await checkPage(page, "onboarding-empty");

  await link(page, "Edit").click();
  await expectText(group(page, "German"), "German");
  await link(page, "Review").click();
  await expectText(region(page, "Summary"), /Language English(?!,)/);
  assert.doesNotMatch(await main.innerText(), /German is missing/);
});

test("the review warns about a page that Next cannot open, and about a narrower audience", async (t) => {
  const { api, page, main, go } = await setUp(t);
  const stops = [STOPS[0], { title: "Publish", where: "/pages/*/edit" }];
  const settings = { name: "Basics", on_request: "repeat", audience: { match: { plan: "trial" } } };
  await putCampaign(api, "tour", { kind: "tour", stops }, settings);
  await go("/campaigns/tour/edit?step=review");
  await link(page, /^Stop 2 › Pages: Has a wildcard, so Next cannot open this page\. Fill in “Address to open”/).click();
  await expectText(group(page, "stop 2"), /Pages of this stop Has a wildcard.* Address to open/);

  await go("/new?template=checklist");
  await field(group(page, "item 1"), "Open a campaign").selectOption("Basics");
  await field(page, "Side").selectOption("Right");
  await checkPage(page, "onboarding-checklist");
  await link(page, "Review").click();
  await expectText(main, /“Basics”, whose audience may be narrower.* Summary .*Bottom right corner/);
  await link(page, /^Item 1 › Opens/).click();
  await expectText(group(page, "item 1"), "Opens the campaign “Basics”, whose audience");
  await launch(page);
  assert.equal((await payloadOf(api, "onboarding-checklist")).side, "right");
});

test("a copy of a running tour excludes only the users who completed or dismissed it", async (t) => {
  const { api, people, page, main, go } = await setUp(t);
  await putCampaign(api, "tour", TOUR);
  await people.answer("done", "tour", 3);
  await people.dismiss("closed", "tour");
  await people.answer("halfway", "tour", 1);
  await go("/campaigns/tour/edit");
  await link(page, "duplicate the campaign").click();
  await expectText(main, /Under “Tour options”.*Archiving the original would erase/);
  await field(page, "Exclude users who completed or dismissed the original").check();
  await checkPage(page, "onboarding-copy");
  await link(page, "Review").click();
  await expectText(region(page, "Summary"), "Every user who has not completed or dismissed “tour”");
  await launch(page);
  assert.deepEqual(await payloadOf(api, "tour-copy"), TOUR);

  async function excludedUsers() {
    const excluded = [];
    for (const user of ["done", "closed", "halfway"]) {
      const { campaigns } = (await api.call("GET", `/v1/users/${user}/campaigns`)).body;
      if (campaigns.find(({ id }) => id === "tour-copy").reason === "audience") excluded.push(user);
    }
    return excluded;
  }
  const change = async (body) => (await api.call("PATCH", "/v1/campaigns/tour", { body })).status;
  assert.deepEqual(await excludedUsers(), ["done", "closed"]);
  for (const body of [{ paused: true }, { ended: true }]) {
    assert.equal(await change(body), 200);
    assert.deepEqual(await excludedUsers(), ["done", "closed"]);
  }
  assert.equal(await change({ archived: true }), 409);
  assert.equal((await api.call("DELETE", "/v1/campaigns/tour")).status, 409);
  assert.deepEqual(await excludedUsers(), ["done", "closed"]);
});

test("a running tour starts to record its stops, and its results name the users that they cover", async (t) => {
  const { api, people, page, main, go } = await setUp(t);
  await putCampaign(api, "tour", TOUR, { name: "First steps" });
  await people.answer("early", "tour", 3);
  await go("/campaigns/tour");
  await link(page, "edit it").click();
  assert.ok(await field(page, KEEP_VISIBLE).isChecked());
  await field(page, KEEP_VISIBLE).uncheck();
  await field(page, RECORD).check();
  await link(page, "Review").click();
  await expectText(region(page, "Changes"), /hide the tour and wait.*Records each user's stops.*Yes/);
  await field(page, "Attribute to record").waitFor();
  await launch(page, "Publish changes");
  await expectText(main, "The recorded stops cover 0 of the 1 user who saw the tour.");

  for (const [user, role, step, $stops] of [
    ["ann", "admin", 3, ["seen", "seen", "seen"]],
    ["bob", "admin", 3, ["seen", "seen", "skipped"]],
    ["cat", "guest", 1, ["seen", "missing"]],
    ["dan", "guest", 2, ["seen", "missing", "seen"]],
  ]) {
    people.setTags(user, { role });
    await people.answer(user, "tour", step, { $stops });
  }
  await people.dismiss("cat", "tour");
  const stats = page.locator(".stats").first();
  await expectText(main, "The recorded stops cover 4 of the 5 users who saw the tour.");
  await expectText(stats, /Users 4 .* Completion rate 50% 2 of 4 users Dismissal rate 25%/);
  await expectText(region(page, "Stops"), /Find anything 2 \(50%\) 2 \(50%\) 0 1 \(25%\) 0 3\. Invite .* 1 \(25%\) 0 1 /);
  await field(page, "Split by").selectOption("role");
  await field(page, "Metric").selectOption("Target missing · 2. Find anything");
  await expectText(region(page, "Comparison"), "admin 100% 0% 2 0% 0% 0% guest 0% 50% 2 50% 100% 0%");
  await checkPage(page, "onboarding-results");

  const { headings, rows } = await downloadWorkbook(page);
  assert.deepEqual(headings.slice(2), ["1. Welcome", "2. Find anything", "3. Invite your team", "Status", "role"]);
  assert.deepEqual(rows.find(([user]) => user === "cat").slice(2), ["Seen", "Target missing", null, "dismissed", "guest"]);
  const lastSteps = await download(page, () => button(page, "Export CSV").click());
  assert.match(lastSteps.text, /^early,.*,Invite your team$/m);

  await link(page, "List the users who missed a target").click();
  await expectText(region(page, "Responses"), /1–2 of 2.*Seen: stops 1 and 3 Target missing: stop 2 \(Find anything\)/);
  await checkPage(page, "onboarding-responses");
  await link(page, "Results").click();
  await expectText(stats, /Users 2 Of 4 in total Completion rate 0%/);
  await go("/campaigns/tour?to=2020-01-01");
  await expectText(region(page, "Stops"), "No users match the filters.");
  await go("/users/bob");
  await expectText(region(page, "Answers"), "Seen: stops 1 and 2 Skipped: stop 3 (Invite your team)");

  await putCampaign(api, "tour", TOUR);
  await people.answer("dan", "tour", 3);
  await people.answer("late", "tour", 3);
  await go("/campaigns/tour");
  await expectText(main, /does not record its stops.*cover 4 of the 6 users.*Completion rate 75%/);
});

test("a tour's variants are compared", async (t) => {
  const { api, people, page, go } = await setUp(t);
  const variants = ["a", "b"].map((id) => ({ id, weight: 1 }));
  await putCampaign(api, "tour", { ...TOUR, record_stops: true }, { variants });
  await people.answer("ann", "tour", 3, { $stops: ["seen", "seen", "seen"] });
  await go("/campaigns/tour");
  await expectText(region(page, "Comparison"), /Variant Completion rate Dismissal rate Users [ab] 100% 0% 1/);
});
