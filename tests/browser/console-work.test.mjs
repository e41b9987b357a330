// The console loses no work: closed tabs, logouts, removals, concurrent edits and renamed files.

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
  openConsole,
  openTab,
  putCampaign,
  region,
  section,
} from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { COLLEAGUE_KEY, EDITOR_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

let browser;
let node;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
});
after(() => Promise.all([browser.close(), node.remove()]));

const banner = (title) => ({ kind: "banner", title });
const edit = (t, id) => openConsole(t, browser, node, { path: `/campaigns/${id}/edit` });
const group = (page, name) => page.getByRole("group", { name, exact: true });
const expectPage = (page, text) => expectText(page.getByRole("main"), text);
const expectName = (page, name) => until(name, async () => (await field(page, "Name").inputValue()) === name);
const countStored = (page) => page.evaluate(() => localStorage.length);
const asksBeforeUnload = (page) => page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));

async function saveDraft(page) {
  await button(page, "Save draft").click();
  await expectPage(page, "Draft saved");
}

test("unfinished work outlasts its tab, belongs to its login, and a logout asks first", async (t) => {
  const first = await openConsole(t, browser, node, { path: "/new?template=nps" });
  await field(first, "Name").fill("Unfinished");
  await button(first, "Add Single choice").click();
  await button(first, "Save draft").click();
  await expectPage(first, "Needs a fix");
  await first.close();

  const page = await openTab(first, `${node.url}/console`);
  await expectText(region(page, "Unsaved work"), "Unfinished");
  await checkPage(page, "unsaved");
  await link(page, "Continue “Unfinished”").click();
  await expectPage(page, /were restored.*New question/);
  await button(page, "Log out").click();
  await expectText(page.getByRole("dialog"), "unsaved changes to “Unfinished”");
  await checkPage(page, "unsaved-logout");
  await button(page, "Keep and log out").click();

  await logIn(page, COLLEAGUE_KEY);
  assert.notEqual(await field(page, "Name").inputValue(), "Unfinished");
  await button(page, "Log out").click();
  await logIn(page, EDITOR_KEY);
  await expectName(page, "Unfinished");
  // Version 0.3.0 kept the same work in the tab.
  await page.evaluate(() => {
    const { work } = JSON.parse(Object.values(localStorage)[0].split("\n")[1]);
    sessionStorage.setItem("engage-console-work-v2-template:nps", JSON.stringify({ ...work, key: "template:nps" }));
    localStorage.clear();
  });
  await page.reload();
  await expectName(page, "Unfinished");
  await button(page, "Log out").click();
  await button(page, "Discard and log out").click();
  await field(page, "API key").waitFor();
  assert.equal(await countStored(page), 0);
});

test("tabs keep their own versions, and saving, discarding and age free the storage", async (t) => {
  await putCampaign(node.api, "tabs", banner("Hi"), { name: "Saved", draft: true });
  const page = await edit(t, "tabs");
  await field(page, "Name").fill("First");
  const tab = await openTab(page, page.url());
  await expectName(tab, "First");
  await field(tab, "Name").fill("Second");
  await expectPage(page, "Another tab has edited");
  await field(page, "Name").fill("Third");
  await tab.reload();
  await expectName(tab, "Second");
  await saveDraft(tab);
  assert.equal(await countStored(tab), 1);
  await link(tab, "Campaigns").click();
  await button(tab, "Discard “Third”").click();
  await button(tab, "Discard").click();
  await button(page, "Load the newest version").click();
  await expectName(page, "Second");
  await tab.close();

  await page.evaluate(() => {
    for (let size = 2 ** 22; size >= 1; size /= 2) {
      try {
        localStorage.setItem(`filler-${size}`, "x".repeat(size));
      } catch {
        // A smaller value may still fit.
      }
    }
  });
  await field(page, "Name").fill("No room");
  await expectPage(page, "cannot store your unsaved changes");
  await link(page, "Campaigns").click();
  await expectText(region(page, "Unsaved work"), "It is lost if you close");
  assert.ok(await asksBeforeUnload(page));
  await link(page, "Continue “No room”").click();
  await page.evaluate(() => localStorage.clear());
  await field(page, "Name").fill("Old");
  assert.deepEqual([await countStored(page), await asksBeforeUnload(page)], [1, false]);

  await page.clock.setFixedTime(Date.now() + 31 * 86_400_000);
  await page.reload();
  await expectName(page, "Second");
  assert.equal(await countStored(page), 0);

  await page.addInitScript(() => {
    Object.defineProperty(window, "localStorage", {
      get() {
        throw new DOMException("disabled", "SecurityError");
      },
    });
  });
  await page.reload();
  await field(page, "Name").fill("Disabled");
  await expectPage(page, "cannot store your unsaved changes");
  await saveDraft(page);
  assert.ok(!(await asksBeforeUnload(page)));
});

test("Undo restores removed items, and keeps later edits", async (t) => {
  const text = (en) => ({ en, de: `${en} auf Deutsch` });
  const choices = ["a", "b", "c"].map((id) => ({ id, text: text(id) }));
  const questions = [
    { id: "pick", type: "one", title: text("Pick"), choices, next: [{ is: ["b"], to: "more" }] },
    { id: "why", type: "text", title: text("Why?") },
    { id: "more", type: "text", title: text("More?") },
  ];
  const variants = ["a", "b"].map((id, index) => ({ id, weight: index + 1 }));
  const settings = { draft: true, variants, audience: { match: { plan: "pro" } } };
  await putCampaign(node.api, "undo", { kind: "survey", lang: "en", questions }, settings);
  const expected = await definitionOf(node.api, "undo");
  const page = await edit(t, "undo");
  const undo = () => button(page, "Undo").click();

  await button(page, "Remove choice 2").click();
  await undo();
  await field(page, "Choice 2").and(page.locator(":focus")).waitFor();
  await button(page, "Remove question 2").click();
  await button(page, "Remove question 2").click();
  await section(page, "More options").click();
  await field(group(page, "question 1"), "Description").fill("Typed later");
  await checkPage(page, "undo");
  await undo();
  await undo();

  await group(page, "German").locator("summary").click();
  await button(page, "Remove German").click();
  await button(page.getByRole("dialog"), "Remove").click();
  await field(group(page, "question 2"), "Title").fill("Why not?");
  await undo();
  await expectText(group(page, "German"), "1 missing, 1 outdated");

  await link(page, "Audience").click();
  await button(page, "Remove rule 1").click();
  await undo();
  await link(page, "Experiment").click();
  await button(page, "Remove variant 1").click();
  await undo();
  await saveDraft(page);
  expected.engagement.payload.questions[0].text = "Typed later";
  expected.engagement.payload.questions[1].title.en = "Why not?";
  assert.deepEqual(await definitionOf(node.api, "undo"), expected);
});

test("concurrent edits of different settings are both kept", async (t) => {
  const colleague = new Api(node.url, COLLEAGUE_KEY);
  await putCampaign(node.api, "both", banner("First"), { draft: true });
  const page = await edit(t, "both");
  async function expectSaved(title, percent) {
    const saved = await definitionOf(node.api, "both");
    assert.deepEqual([saved.engagement.payload.title, saved.percent], [title, percent]);
  }
  await field(page, "Title").fill("Second");
  await putCampaign(colleague, "both", banner("First"), { draft: true, percent: 20 });
  await button(page, "Save draft").click();
  await button(page, "Keep both").waitFor();
  await checkPage(page, "keep-both");
  await button(page, "Keep both").click();
  await expectPage(page, "Draft saved");
  await expectSaved("Second", 20);

  await field(page, "Title").fill("Third");
  await putCampaign(colleague, "both", banner("Theirs"), { draft: true, percent: 30 });
  await button(page, "Save draft").click();
  await button(page, "Combine").click();
  await expectPage(page, "Draft saved");
  await expectSaved("Third", 30);

  await field(page, "Title").fill("Fourth");
  await putCampaign(colleague, "both", banner("Third"), { percent: 40 });
  await button(page, "Save draft").click();
  await button(page, "Keep both").click();
  await expectText(region(page, "Changes"), /^Changes Title Third Fourth$/);
  await page.reload();
  await button(page, "Publish changes").click();
  await page.waitForURL("**/campaigns/both");
  await expectSaved("Fourth", 40);
});

test("a renamed copy of a file updates its campaign", async (t) => {
  await putCampaign(node.api, "nps", banner("Before"), { draft: true });
  const page = await openConsole(t, browser, node);
  await button(page, "Upload").click();
  const dialog = page.getByRole("dialog");
  const buffer = Buffer.from(JSON.stringify({ audience: "everyone", engagement: { payload: banner("After") } }));
  const choose = (name) => field(page, "Campaign file").setInputFiles({ name, mimeType: "application/json", buffer });
  await choose("nps-3.json");
  await expectText(dialog, /Update nps instead.*This creates a draft/);
  await choose("nps (1).json");
  await expectText(dialog, "This updates “nps”");
  await checkPage(page, "upload-copy");
  await button(dialog, "Create a new campaign instead").click();
  await expectText(dialog, "This creates a draft");
  await button(dialog, "Update nps instead").click();
  await expectText(dialog, "This updates “nps”");
  await button(dialog, "Upload").click();
  await page.waitForURL("**/campaigns/nps");
  assert.equal((await definitionOf(node.api, "nps")).engagement.payload.title, "After");
});
