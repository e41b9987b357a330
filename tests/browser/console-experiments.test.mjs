// Variants, goals, follow-up rules and personalisation in the console.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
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
import { choose, press, type } from "./lib/keyboard.mjs";
import { startNode } from "./lib/node.mjs";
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

const group = (page, name) => page.getByRole("group", { name, exact: true });
const visit = (page, path) => page.goto(`${node.url}/console#${path}`);
const score = { id: "score", type: "rating", score: "nps", title: "Recommend us?" };

test("job: set up a personalised experiment", async (t) => {
  const page = await openConsole(t, browser, node, { path: "/new?template=nps" });
  const title = (number) => field(group(page, `question ${number}`), "Title");
  const preview = region(page, "Preview");
  await press(link(page, "Experiment"));
  await type(field(page, "Goal event"), "export");
  await press(button(page, "Add variant"));
  await press(button(page, "Add control group"));
  await checkPage(page, "experiment-step");
  await press(button(page, "Edit content"));
  assert.equal(await button(page, "Add Text").count(), 0);
  await title(1).fill("");
  await press(link(page, "Review"));
  await press(page.getByRole("link", { name: "Variant 2 › Question 1 › Title" }));
  await title(1).and(page.locator(":focus[aria-invalid=true]")).waitFor();
  await type(title(1), "Hi {{first_name|there}}!");
  await field(page, "Sample first_name").fill("");
  await preview.getByText("Hi there!").waitFor();
  await type(field(page, "Sample first_name"), MARKUP);
  await preview.getByText(`Hi ${MARKUP}!`).waitFor();
  await checkPage(page, "experiment-content");

  await press(field(page, "Main content"));
  await press(button(page, "Add Text"));
  await type(title(3), "Anything else?");
  await press(button(page, "Send a test"));
  await type(field(page, "User ID"), "tester");
  await choose(field(page, "Variant"), "Variant b");
  const [request] = await Promise.all([page.waitForRequest("**/test"), press(button(page, "Send test"))]);
  assert.equal(request.postDataJSON().variant, "b");
  await expectText(page.getByRole("dialog"), "Test queued");
  await page.keyboard.press("Escape");
  await press(link(page, "Review"));
  await expectText(
    region(page, "Summary"),
    /a \(45%\), b \(45%, own content\) and control \(10%.*export event, within 3 days/,
  );
  await press(button(page, "Launch"));
  await expectText(
    region(page, "Experiment"),
    /no clear difference.*The control group needs 10 more users who convert/,
  );
  const saved = await definitionOf(node.api, "nps-survey");
  const [first, ...rest] = saved.engagement.payload.questions;
  assert.deepEqual(saved.variants[1].payload.questions, [{ ...first, title: "Hi {{first_name|there}}!" }, ...rest]);
  assert.deepEqual([saved.remember, saved.personalize, rest.length], [["nps"], ["first_name"], 2]);
  await press(button(page, "More"));
  const file = await download(page, () => page.getByRole("menuitem", { name: "Download as file" }).click());
  assert.deepEqual(JSON.parse(file.text), saved);
  await node.api.call("DELETE", "/v1/campaigns/nps-survey");
});

test("a running experiment reports its verdict, and keeps its weights", async (t) => {
  const survey = (title) => ({ kind: "survey", questions: [{ ...score, title }] });
  const variants = [
    { id: "a", weight: 1 },
    { id: "b", weight: 1, payload: survey("Like us?") },
    { id: "none", weight: 1, control: true },
  ];
  await putCampaign(node.api, "trial", survey("Recommend us?"), { variants, goal: { event: "export" } });
  const users = new Map();
  for (let index = 0; users.size < 2; index += 1) {
    const user = `user${index}`;
    const member = await Member.join(node, user, { acks: false });
    await until(`${user} is assigned`, async () => {
      const { body } = await node.api.call("GET", "/v1/campaigns/trial/experiment");
      return body.variants.reduce((sum, { assigned }) => sum + assigned, 0) > index;
    });
    users.set((await node.api.delivery(user, "trial")) ? "offered" : "control", user);
    member.close();
  }
  await people.answer(users.get("offered"), "trial", 1, { score: 9 });
  await node.api.call("POST", `/v1/users/${users.get("control")}/events`, { body: { event: "export" } });
  const page = await openConsole(t, browser, node, { path: "/campaigns/trial" });
  await expectText(region(page, "Experiment"), /Control group \d+ 0 1 [\d.]+% 1 of \d+ so far Baseline.*users do not count yet/);
  await expectText(region(page, "Comparison"), /Variant NPS.* [ab] \+100/);

  // A verdict takes days, and a healthy node has no sample ratio mismatch.
  const counts = (converted) => ({ assigned: 2100, converted, matured: 2000, matured_converted: converted });
  const results = [
    { id: "a", ...counts(420), shown: 1900, difference: 0.01, interval: [-0.03, 0.05], verdict: "undecided" },
    { id: "b", ...counts(600), shown: 1900, difference: 0.1, interval: [0.055, 0.145], verdict: "better" },
    { id: "none", ...counts(400), shown: 0 },
  ];
  await page.route("**/experiment", (route) =>
    route.fulfill({ json: { baseline: "none", sample_ratio_mismatch: true, variants: results } }),
  );
  await page.reload();
  await expectText(
    region(page, "Experiment"),
    /Sample ratio mismatch.*variant b converts better by about 10 percentage points\. Variant a needs more users.*30%/,
  );
  await page.getByRole("img", { name: "Interval from +5.5 to +14.5 points" }).waitFor();
  await checkPage(page, "experiment-results");
  await page.unroute("**/experiment");

  await visit(page, `/users/${users.get("control")}`);
  await expectText(region(page, "Campaigns"), "trial In control group");
  await visit(page, "/campaigns/trial/edit?step=experiment");
  await field(group(page, "Variant 1"), "Weight").and(page.locator(":disabled")).waitFor();
  await button(page, "Edit content").click();
  await field(group(page, "question 1"), "Title").fill("Love us?");
  await button(page, "Review changes").click();
  const change = /Variant b › Question 1 › Title.*Like us\?.*Love us\?/;
  await expectText(region(page, "Changes"), change);
  assert.doesNotMatch(await region(page, "Changes").innerText(), /Remember|Goal|weight/);
  await button(page, "Publish changes").click();
  await link(page, "History").click();
  await expectText(page.getByRole("main"), change);

  await visit(page, "/campaigns/trial");
  const download = page.waitForEvent("download");
  await chooseDownload(page, "Export assignments");
  assert.match(await readFile(await (await download).path(), "utf8"), new RegExp(`^${users.get("control")},none,`, "m"));
  const { rows } = await downloadWorkbook(page, "Download assignments");
  assert.equal(rows.find(([user]) => user === users.get("control"))[1], "none");
  await button(page, "Ship winner").click();
  await field(page.getByRole("dialog"), "Winner").selectOption("b");
  await expectText(page.getByRole("dialog"), /do not show that this variant converts better/);
  await checkPage(page, "experiment-winner");
  await button(page, "Ship variant b").click();
  await expectText(region(page, "Experiment"), /Variant b was shipped as the winner.*results are final/);
  assert.equal(await button(page, "Ship winner").count(), 0);
  await node.api.call("DELETE", "/v1/campaigns/trial");
});

test("job: follow up on answers, and exclude users who saw another campaign", async (t) => {
  const choices = [
    { id: "price", text: "Too expensive" },
    { id: "slow", text: MARKUP },
  ];
  const questions = [score, { id: "why", type: "one", title: "Why?", choices }];
  await putCampaign(node.api, "nps", { kind: "survey", questions }, { name: "NPS", remember: ["score", "why"] });
  await putCampaign(
    node.api,
    "offer",
    { kind: "banner", title: "Hi", buttons: [{ text: "Go" }] },
    { audience: "listed" },
  );
  await people.answer("ann", "nps", 2, { score: 3, why: "price" });
  await people.answer("bob", "nps", 2, { score: 9, why: "price" });
  const page = await openConsole(t, browser, node, { path: "/new?template=banner&step=audience" });
  await press(field(page, "Users who match rules"));
  const rules = [
    { Campaign: "NPS" },
    { "The user": "answered", Campaign: "NPS", Question: "Recommend us?", With: "at most", Answer: "6" },
    { "The user": "answered", Campaign: "NPS", Question: "Why?", Answer: "Too expensive" },
    { "The user": "answered", Campaign: "offer", Question: "Button clicked", Answer: "Go" },
  ];
  for (const [index, rule] of rules.entries()) {
    await press(button(page, "Add campaign rule"));
    for (const [label, option] of Object.entries(rule))
      await choose(field(group(page, `Rule ${index + 1}`), label), option);
  }
  await expectText(region(page, "Users"), /does not remember this answer.*clicked “Go” in “offer”/);
  await choose(field(group(page, "Rule 4"), "The user"), "has not seen");
  await expectText(
    region(page, "Users"),
    /has completed “NPS”.*“Recommend us\?” in “NPS” with at most 6.*“Too expensive”.*has not seen “offer”.* 1 of \d+ known/,
  );
  await checkPage(page, "follow-up");
  await press(link(page, "Review"));
  await press(button(page, "Launch"));
  // The editor opens the campaign's page, which would replace the user's page below.
  await button(page, "Pause").waitFor();
  await people.answer("ann", "banner", 1, { button: 1 });
  const { remember, record = [] } = await definitionOf(node.api, "banner");
  assert.deepEqual([remember, record], [["button"], []]);
  await visit(page, "/users/bob");
  await expectText(region(page, "Campaigns"), /Banner Not in audience .*answered “Recommend us\?” in “NPS” with 9/);
  await visit(page, "/campaigns/banner/edit?step=audience");
  assert.equal(await field(group(page, "Rule 2"), "Answer").inputValue(), "6");
});

/** Sets the goal's event in the editor at `path`, saves a draft, and returns the stored goal. */
async function saveGoal(page, path, id, event) {
  await visit(page, "/templates");
  await page.getByRole("heading", { name: "Surveys" }).waitFor();
  await visit(page, path);
  await field(page, "Name").fill(id);
  await link(page, "Experiment").click();
  await field(page, "Goal event").fill(event);
  await button(page, "Save draft").click();
  await page.getByText("Draft saved").waitFor();
  await page.waitForURL(`**/campaigns/${id}/edit*`);
  return (await definitionOf(node.api, id)).goal;
}

test("a new goal is tuned for 500 users, and other goals keep their tuning", async (t) => {
  const banner = { kind: "banner", title: "Hi" };
  await putCampaign(node.api, "default", banner, { draft: true, goal: { event: "a" } });
  await putCampaign(node.api, "large", banner, { draft: true, goal: { event: "a" } });
  await putCampaign(node.api, "large", banner, { draft: true, goal: { event: "a", tuning: 20_000 } });
  const page = await openConsole(t, browser, node);
  for (const [path, id, tuning] of [
    ["/new?template=toast", "small", 500],
    ["/new?copy=default", "default-copy", 500],
    ["/new?copy=large", "large-copy", 20_000],
    ["/campaigns/default/edit", "default", undefined],
    ["/campaigns/large/edit", "large", 20_000],
  ]) {
    assert.equal((await saveGoal(page, path, id, "b")).tuning, tuning, id);
  }
  await visit(page, "/campaigns/large/history");
  await expectText(region(page, "Revision 2"), /Confidence interval Tuned for 20,000 users$/);
  await button(region(page, "Revision 1"), "Restore").click();
  await expectText(page.getByRole("dialog"), "The a event");
  assert.doesNotMatch(await page.getByRole("dialog").innerText(), /Tuned/);
});
