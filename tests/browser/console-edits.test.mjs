// Edits and restores of a launched campaign: its answers keep their meaning, and it restarts only on request.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { button, definitionOf, expectText, field, link, openConsole, putCampaign, region } from "./lib/console.mjs";
import { People } from "./lib/console-people.mjs";
import { startNode } from "./lib/node.mjs";
import { until } from "./lib/wait.mjs";

let browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser.close());

/** Starts a node for one test, because each test's campaign is for everyone. */
async function setUp(t) {
  const node = await startNode();
  const people = new People(node);
  const page = await openConsole(t, browser, node, { reducedMotion: "reduce" });
  t.after(() => {
    people.close();
    return node.remove();
  });
  const go = (path) => page.goto(`${node.url}/console#${path}`);
  return { api: node.api, people, page, go };
}

function survey(text) {
  const choices = [{ id: "a", text }, { id: "b", text: "Speed" }];
  return { kind: "survey", questions: [{ id: "why", type: "one", title: "Why?", choices }] };
}

const firstChoice = async (api) => (await definitionOf(api, "s")).engagement.payload.questions[0].choices[0];

async function expectVotes(api, expected) {
  await until(`the votes are ${JSON.stringify(expected)}`, async () => {
    const { counts } = (await api.call("GET", "/v1/campaigns/s/summary")).body.groups[0]?.questions.why ?? {};
    return Object.entries(expected).every(([id, votes]) => (counts?.[id] ?? 0) === votes);
  });
}

async function publish(page) {
  await button(page, "Publish changes").click();
  await link(page, "History").waitFor();
}

async function openRestore(page, go) {
  await go("/campaigns/s");
  await link(page, "History").click();
  await button(region(page, "Revision 1"), "Restore").click();
  return page.getByRole("dialog");
}

test("votes stay with their text when a choice is reworded and then restored", async (t) => {
  const { api, people, page, go } = await setUp(t);
  await putCampaign(api, "s", survey("Price"));
  await people.answer("ann", "s", 1, { why: "a" });
  await expectVotes(api, { a: 1 });
  await go("/campaigns/s/edit");
  await field(page, "Choice 1").fill("Support");
  await link(page, "Review").click();
  await expectText(region(page, "Ready to publish?"), "“Price” becomes “Support”. Earlier answers keep their text");
  await publish(page);
  const { id } = await firstChoice(api);
  for (const user of ["bob", "cy"]) await people.answer(user, "s", 1, { why: id });

  await button(await openRestore(page, go), "Restore").click();
  await region(page, "Revision 3").waitFor();
  assert.deepEqual(await firstChoice(api), { id: "a", text: "Price" });
  await expectVotes(api, { a: 1, [id]: 2 });
});

test("a restore does not relabel the votes for a choice that was renamed through the API", async (t) => {
  const { api, people, page, go } = await setUp(t);
  await putCampaign(api, "s", survey("Price"));
  await putCampaign(api, "s", survey("Support"));
  await people.answer("ann", "s", 1, { why: "a" });
  await expectVotes(api, { a: 1 });
  const dialog = await openRestore(page, go);
  await expectText(dialog, "“Support” becomes “Price”");
  await button(dialog, "Restore").click();
  await region(page, "Revision 3").waitFor();
  await expectVotes(api, { a: 1, [(await firstChoice(api)).id]: 0 });
});

test("a campaign that reached its quota restarts from the editor, but not by a restore", async (t) => {
  const { api, people, page, go } = await setUp(t);
  const hasState = async (state) => (await api.call("GET", "/v1/campaigns/s")).body.state === state;
  await putCampaign(api, "s", survey("Price"));
  await putCampaign(api, "s", survey("Price"), { stop_after: { completed: 1 } });
  await people.answer("ann", "s", 1, { why: "a" });
  await until("the quota is filled", () => hasState("ended"));
  const dialog = await openRestore(page, go);
  await expectText(dialog, "this version has no quota, so it would restart");
  assert.ok(await button(dialog, "Restore").isDisabled());
  await button(dialog, "Cancel").click();

  await go("/campaigns/s/edit?step=timing");
  await field(page, "Completed").fill("");
  await link(page, "Review").click();
  await expectText(region(page, "Ready to publish?"), "Publishing these changes restarts it.");
  await publish(page);
  await until("the campaign runs again", () => hasState("running"));
});
