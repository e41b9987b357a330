// The editor's Content step, its preview and the templates.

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
  MARKUP,
  openConsole,
  putCampaign,
  region,
  section,
} from "./lib/console.mjs";
import { choose, press, type } from "./lib/keyboard.mjs";
import { startNode } from "./lib/node.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

let browser;
let node;
let site;
before(async () => {
  const nodes = [];
  [browser, site] = await Promise.all([openBrowser(), startPages({ nodes })]);
  node = await startNode({ origins: [site.origin] });
  nodes.push(node.url, node.url.replace("http", "ws"));
});
after(() => Promise.all([browser.close(), node.remove(), site.close()]));

const group = (scope, name) => scope.getByRole("group", { name, exact: true });
const heading = (scope, name) => scope.getByRole("heading", { name, exact: true });
// Without reduced motion, axe-core can measure the preview during a colour transition.
const openTemplate = (t, id) => openConsole(t, browser, node, { path: `/new?template=${id}`, reducedMotion: "reduce" });
const expectFocus = (locator) =>
  until(`${locator} has the focus`, () => locator.evaluate((element) => element.matches(":focus")));

/** Opens an app with the real views. */
async function openApp(t, user, lang) {
  const page = await browser.newPage();
  t.after(() => page.close());
  const attributes = `data-url="${node.url}" data-token-url="/engage-token?user=${user}"`;
  await page.goto(site.add({ lang, tag: `<script type="module" src="/engage-ui.js" ${attributes}></script>` }));
  return page;
}

/** Presses a button that saves the campaign, and returns its ID. The campaign is deleted after the test. */
async function save(t, page, label = "Save draft") {
  if (label !== "Save draft") await press(link(page, "Review"));
  const isSave = (response) => response.request().method() === "PUT" && !response.url().includes("dry_run");
  const [response] = await Promise.all([page.waitForResponse(isSave), press(button(page, label))]);
  assert.ok(response.ok(), await response.text());
  const { id } = await response.json();
  t.after(() => node.api.call("DELETE", `/v1/campaigns/${id}`));
  return id;
}

test("job: a survey in three languages", async (t) => {
  const page = await openConsole(t, browser, node, { path: "/templates", reducedMotion: "reduce" });
  await heading(page, "Surveys").waitFor();
  await checkPage(page, "content-gallery");
  await press(page.getByRole("link", { name: /^NPS/ }));
  const labels = ["Question 1: Title", "Question 1: Low label", "Question 1: High label", "Question 2: Title"];
  const translations = {
    German: ["Würden Sie uns empfehlen?", "Nein", "Ja", "Warum?"],
    French: ["Nous recommanderiez-vous ?", "Non", "Oui", "Pourquoi ?"],
  };
  await press(section(page, "Languages"));
  for (const [language, texts] of Object.entries(translations)) {
    await choose(field(page, "Translate into"), language);
    await press(button(page, "Add language"));
    const card = group(page, language);
    await expectText(card, /5 missing.*How likely are you/);
    for (const [index, label] of labels.entries()) await type(field(card, label), texts[index]);
    await heading(region(page, "Preview"), new RegExp(`${texts[0].slice(0, 9)}|${texts[3].slice(0, 5)}`)).waitFor();
  }
  await type(field(group(page, "French"), "Thank-you message"), "Merci !");
  await expectText(region(page, "Languages"), /German 1 missing French Complete/);
  await checkPage(page, "content-languages");
  await press(link(page, "Review"));
  await expectText(page.getByRole("main"), "German is missing 1 translation.");
  await save(t, page, "Launch");
  const titles = { "de-AT": translations.German[0], fr: translations.French[0], ja: /^How likely/ };
  for (const [lang, title] of Object.entries(titles))
    await heading(await openApp(t, `user-${lang}`, lang), title).waitFor();
});

test("questions can be added, branched and reordered", async (t) => {
  const page = await openTemplate(t, "nps");
  const [first, second, third] = [1, 2, 3].map((number) => group(page, `question ${number}`));
  await button(page, "Add Multiple choice").click();
  await expectFocus(field(third, "Title"));
  await field(third, "Title").fill("Which features?");
  await field(third, "Choice 1").fill("Dark mode");
  await field(third, "Maximum selections").selectOption("1");
  for (const label of ["Text", "Multiple choice"]) await field(third, "Type").selectOption({ label });
  await field(third, "Choice 2").fill(MARKUP);
  await region(page, "Preview").getByRole("checkbox", { name: MARKUP }).waitFor();
  await button(page, "Restart").click();
  await heading(region(page, "Preview"), /^How likely/).waitFor();

  await button(page, "Move question 3 up").click();
  await expectFocus(button(page, "Move question 2 up"));
  await second.getByText("Branching", { exact: true }).click();
  await button(second, "Add Rule").click();
  await field(second, "Dark mode").check();
  await field(second, "Go to").selectOption("why");
  await field(page, "Phone").check();
  await checkPage(page, "content-survey");
  await button(page, "Move question 2 down").click();
  await first.getByText(/^How likely/).click();
  await button(page, "Save draft").click();
  await expectFocus(field(third, "Go to"));
  await expectText(third, "A rule must go to a later question");
  await button(page, "Move question 3 up").click();

  await save(t, page);
  await expectText(page.getByRole("status"), "Draft saved");
  await field(second, "Choice 1").fill("Renamed after saving");
  const { questions } = (await definitionOf(node.api, await save(t, page))).engagement.payload;
  const { choices, next, max } = questions[1];
  assert.match(questions.map(({ id }) => id).join(), /^nps,which_features_\w{5},why$/);
  assert.match(choices[0].id, /^dark_mode_\w{5}$/);
  assert.deepEqual([next, max], [[{ is: [choices[0].id], to: "why" }], 1]);
});

test("None of these stays last and exclusive through edits, variants and copies", async (t) => {
  const survey = (...texts) => {
    const choices = texts.map((text, index) => ({ id: `c${index}`, text }));
    return { kind: "survey", questions: [{ id: "q", type: "some", title: { en: "Pick", de: "Wähle" }, min: 2, choices }] };
  };
  const variants = [{ id: "a", weight: 50 }, { id: "b", weight: 50, payload: survey("Charts", "Exports") }];
  await putCampaign(node.api, "none", survey("Reports", "Exports"), { draft: true, variants });
  const page = await openConsole(t, browser, node, { path: "/campaigns/none/edit", reducedMotion: "reduce" });
  const exclusive = (number) => field(group(page, `choice ${number}`), "Exclusive");
  async function expectSaved(flags) {
    const saved = await definitionOf(node.api, await save(t, page));
    for (const { payload } of [saved.engagement, saved.variants[1]])
      assert.deepEqual(payload.questions[0].choices.map((choice) => choice.exclusive), flags);
    await expectText(page.getByRole("status"), "Draft saved");
  }

  await button(page, "Add “None of these”").click();
  await exclusive(1).check();
  await button(page, "Save draft").click();
  await expectText(region(page, "Questions"), "Users can select at most 1 choice together.");
  await exclusive(1).uncheck();
  await button(page, "Add Choice").click();
  await expectFocus(field(page, "Choice 3"));
  await field(page, "Choice 3").fill("Alerts");
  assert.equal(await field(page, "Choice 4").inputValue(), "None of these");
  await checkPage(page, "content-exclusive");

  for (const label of ["Single choice", "Multiple choice"]) await field(page, "Type").selectOption({ label });
  await group(page, "German").getByText("4 missing").click();
  await field(group(page, "German"), "Question 1: Choice 4").fill("Nichts davon");
  for (const label of ["Edit as JSON", "Edit as form"]) await button(page, label).click();
  const flags = [undefined, undefined, undefined, true];
  await expectSaved(flags);

  await page.goto(`${node.url}/console#/campaigns/none`);
  await link(page, "History").click();
  await expectText(page.getByRole("main"), /Question 1 › Choice 4 .*Exclusive: Yes/);
  await button(page, "More").click();
  await page.getByRole("menuitem", { name: "Duplicate" }).click();
  assert.ok(await exclusive(4).isChecked());
  await field(page, "Type").selectOption({ label: "Single choice" });
  await expectSaved(flags.map(() => undefined));
});

test("an info question heads a grid on a later page", async (t) => {
  const page = await openTemplate(t, "nps");
  await section(page, "Heading and introduction").click();
  await field(page, "Heading").fill("Quarterly survey");
  for (const [index, title] of ["Rate our support", "Speed", "Tone"].entries()) {
    await button(page, index ? "Add Rating" : "Add Info").click();
    const question = group(page, `question ${index + 3}`);
    if (index) await field(question, "Show on the same page as the previous question").check();
    await field(question, "Title").fill(title);
    await expectText(region(page, "Preview"), "Starts at step 3");
    await region(page, "Preview").locator("form").getByText(title, { exact: true }).waitFor();
  }
  await expectText(region(page, "Preview").locator("form"), /Quarterly survey Rate our support .*Speed .*Tone/i);
  await checkPage(page, "content-grid");
  await save(t, page);
});

test("an offered survey keeps its steps, and a replaced choice gets a new ID", async (t) => {
  const choices = ["a", "b", "c"].map((id) => ({ id, text: id }));
  const question = { id: "q", type: "one", title: { en: "Pick", de: "Wähle" }, shuffle: false, choices };
  await putCampaign(node.api, "live", { kind: "survey", questions: [question] });
  const app = await openApp(t, "live-user", "de");
  await heading(app, "Wähle").waitFor();
  await until(
    "the offer is counted",
    async () => (await node.api.call("GET", "/v1/campaigns/live")).body.totals.offered,
  );
  const page = await openConsole(t, browser, node, { path: "/campaigns/live/edit" });
  await expectText(region(page, "Questions"), "keeps its order and at least 1 question");
  await button(page, "Remove choice 3").click();
  await expectFocus(field(page, "Choice 2"));
  await button(page, "Add Choice").click();
  await field(page, "Choice 3").fill("c");
  await group(page, "German").getByText("3 missing").click();
  await button(page, "Remove German").click();
  await button(page.getByRole("dialog"), "Remove").click();
  await expectFocus(field(page, "Translate into"));
  const [saved] = (await definitionOf(node.api, await save(t, page, "Publish changes"))).engagement.payload.questions;
  assert.match(saved.choices.pop().id, /^c_\w{5}$/);
  assert.deepEqual(saved, { ...question, title: "Pick", choices: choices.slice(0, 2) });
  await heading(app, "Pick").waitFor();
});

test("a modal's links are checked, and Later snoozes it", async (t) => {
  const page = await openTemplate(t, "modal");
  const href = field(group(page, "button 1"), "Link");
  await href.fill("unknown-app:terms");
  await button(page, "Save draft").click();
  await expectFocus(href);
  await href.fill("acme.example/terms");
  await checkPage(page, "content-message");
  await button(page, "Add https://").click();
  assert.equal(await href.inputValue(), "https://acme.example/terms");
  const id = await save(t, page, "Launch");
  await button(await openApp(t, "busy"), "Later").click();
  await until("the modal is snoozed", async () => (await node.api.delivery("busy", id)).waits?.for === "snooze");
});

test("a maintenance banner stays until it is closed or ends", async (t) => {
  const page = await openTemplate(t, "maintenance");
  assert.ok(await page.getByLabel("Keep showing until it is closed").isChecked());
  const id = await save(t, page, "Launch");
  const reaches = (state) =>
    until(`the banner is ${state}`, async () => (await node.api.delivery("ann", id))?.state === state);
  const app = await openApp(t, "ann");
  await reaches("shown");
  await app.reload();
  await button(app, "Close").click();
  await reaches("dismissed");
  const banner = heading(await openApp(t, "bob"), "Scheduled maintenance");
  await banner.waitFor();
  await node.api.call("PATCH", `/v1/campaigns/${id}`, { body: { ended: true } });
  await banner.waitFor({ state: "detached" });
});

test("a tour flags invalid selectors and page patterns", async (t) => {
  const page = await openTemplate(t, "tour");
  const stop = group(page, "stop 1");
  await field(stop, "Target").fill("button[name=");
  await field(stop, "Pages of this stop").fill("/users/:id");
  await expectText(stop, /not a valid CSS selector.*placeholder never matches/);
  await checkPage(page, "content-tour");
  await button(page, "Edit as JSON").click();
  await field(page, "Payload").fill((await field(page, "Payload").inputValue()).replace("button[name=", "#menu"));
  await button(page, "Edit as form").click();
  assert.equal(await field(stop, "Target").inputValue(), "#menu");
  await save(t, page);
});

test("JSON mode reports malformed payloads and keeps large numbers", async (t) => {
  const page = await openTemplate(t, "custom");
  for (const [json, message] of [
    ["{", "not valid JSON"],
    ['{"kind":"survey","questions":[null]}', "Is required"],
  ]) {
    await field(page, "Payload").fill(json);
    await button(page, "Save draft").click();
    await expectText(region(page, "JSON"), message);
  }
  await field(page, "Payload").fill('{"order":12345678901234567891}');
  await field(page, "Number of steps").selectOption("3");
  await checkPage(page, "content-json");
  const id = await save(t, page);
  const reopened = await openConsole(t, browser, node, { path: `/campaigns/${id}/edit` });
  assert.match(await field(reopened, "Payload").inputValue(), /12345678901234567891/);
  assert.equal(await field(reopened, "Number of steps").inputValue(), "3");
});
