// The editor's shortcuts: duplicated questions, pasted choices, survey templates and a trigger's properties.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { button, checkPage, definitionOf, expectText, field, link, openConsole, putCampaign } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";

let browser;
let node;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
});
after(() => Promise.all([browser.close(), node.remove()]));

const open = (t, path) => openConsole(t, browser, node, { path, reducedMotion: "reduce" });
const question = (page, number) => page.getByRole("group", { name: `question ${number}`, exact: true });

/** Saves the draft, and returns its definition. */
async function save(page) {
  const isSave = (response) => response.request().method() === "PUT" && !response.url().includes("dry_run");
  const [response] = await Promise.all([page.waitForResponse(isSave), button(page, "Save draft").click()]);
  assert.ok(response.ok(), await response.text());
  return definitionOf(node.api, (await response.json()).id);
}

async function paste(input, text) {
  await input.page().context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await input.evaluate((_, copied) => navigator.clipboard.writeText(copied), text);
  await input.press("ControlOrMeta+v");
}

test("a duplicated question has new IDs, and keeps its translations and rules", async (t) => {
  const choices = [
    { id: "yes", text: { en: "Yes", de: "Ja" } },
    { id: "no", text: { en: "No", de: "Nein" } },
  ];
  const title = { en: "Do you use exports?", de: "Nutzen Sie Exporte?" };
  const first = { id: "use", type: "one", title, choices, other: true, next: [{ is: ["no", "other"], to: "end" }] };
  const others = Array.from({ length: 18 }, (_, index) => ({ id: `q${index}`, type: "text", title: "Why?" }));
  await putCampaign(node.api, "copy", { kind: "survey", lang: "en", questions: [first, ...others] }, { draft: true });
  const page = await open(t, "/campaigns/copy/edit");
  await button(page, "Duplicate question 1").click();
  await question(page, 2).locator("input:focus").fill("Do you use search?");
  await expectText(page.getByRole("main"), "1 outdated");
  assert.ok(await button(page, "Duplicate question 1").isDisabled(), "a survey has at most 20 questions");
  const [original, copy] = (await save(page)).engagement.payload.questions;
  assert.deepEqual(original, first);
  assert.match(`${copy.id} ${copy.choices[1].id}`, /^do_you_use_search_\w+ no_\w+$/);
  assert.deepEqual(copy.choices[1].text, choices[1].text);
  assert.deepEqual(copy.next, [{ is: [copy.choices[1].id, "other"], to: "end" }]);
});

test("pasted lines become choices, up to the limit", async (t) => {
  const page = await open(t, "/new?template=fit");
  await button(page, "Add Single choice").click();
  const added = question(page, 4);
  await field(added, "Title").fill("Your team?");
  await paste(field(added, "Choice 1"), "• Sales\r\n• Finance\r\n\r\n• Legal\r\n");
  await checkPage(page, "shortcuts-choices");
  const teams = Array.from({ length: 19 }, (_, index) => `Team ${index + 1}`);
  await paste(field(added, "Choice 2"), teams.join("\n"));
  await expectText(added, "at most 20 choices. Left out: Team 18 and Team 19.");
  const { choices } = (await save(page)).engagement.payload.questions[3];
  assert.deepEqual(
    choices.map(({ text }) => text),
    ["Sales", "Finance", ...teams.slice(0, 17), "Legal"],
  );
});

test("an event's properties are recorded while the campaign has its trigger", async (t) => {
  const page = await open(t, "/new?template=cancellation");
  await link(page, "Timing").click();
  await field(page, "Property to record").fill("agent");
  await button(page, "Add property").click();
  for (const kind of ["Immediately", "After an event"]) await page.getByText(kind, { exact: true }).click();
  assert.ok(await field(page, "agent (event)").isChecked());
  await checkPage(page, "shortcuts-properties");
  await link(page, "Review").click();
  await field(page, "Attribute to record").fill("plan");
  await button(page, "Add attribute").click();
  assert.deepEqual((await save(page)).record.toSorted(), ["$event.agent", "plan"]);

  const other = await open(t, "/new?template=poll");
  assert.deepEqual((await save(other)).record, ["plan"], "a new survey inherits only attributes");

  await page.waitForURL(/\/edit/);
  await link(page, "Timing").click();
  await page.getByText("Immediately", { exact: true }).click();
  assert.deepEqual((await save(page)).record, ["plan"]);
});

test("a placeholder shows a property of the trigger's event", async (t) => {
  const page = await open(t, "/new?template=cancellation");
  await field(question(page, 1), "Title").fill("Why leave {{$event.plan|us}}?");
  assert.ok(await field(page, "Fill in “plan (event)”").isChecked());
  await field(page, "Sample plan (event)").fill("Pro");
  await page.getByRole("region", { name: "Preview" }).getByText("Why leave Pro?").waitFor();
  await link(page, "Timing").click();
  await page.getByText("Immediately", { exact: true }).click();
  await link(page, "Review").click();
  await page.getByText("so its placeholder is never filled").first().waitFor();
  assert.deepEqual((await save(page)).personalize, ["$event.plan"]);
});
