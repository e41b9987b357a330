// The editor's Appearance card, images and formatted text.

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
import { CHART, LOGO, loadedImages, serveImages } from "./lib/images.mjs";
import { startNode } from "./lib/node.mjs";

let browser;
let node;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
});
after(() => Promise.all([browser.close(), node.remove()]));

async function saveDraft(page) {
  const isSave = (response) => response.request().method() === "PUT" && !response.url().includes("dry_run");
  const [response] = await Promise.all([page.waitForResponse(isSave), button(page, "Save draft").click()]);
  assert.ok(response.ok(), await response.text());
  return (await definitionOf(node.api, (await response.json()).id)).engagement.payload;
}

test("an author brands a survey, with a live preview and contrast warnings", async (t) => {
  const page = await openConsole(t, browser, node, { path: "/new?template=nps", reducedMotion: "reduce" });
  await serveImages(page);
  const [card, preview] = [region(page, "Appearance"), region(page, "Preview")];
  await section(page, "Appearance").click();
  await field(card, "Accent colour").pressSequentially("102a43");
  await expectText(card, "Low contrast in dark mode");
  await field(card, "Background colour picker").fill("#fff9db");
  await field(card, "Text colour").fill("#aaa");
  await field(card, "Logo URL").fill("http://images.example/logo.svg");
  await link(page, "Review").click();
  await page.getByRole("link", { name: "Theme › Logo: Enter a URL that starts with https://" }).waitFor();
  await page.getByRole("link", { name: "Theme › Text: Low contrast with the background (2.1:1)" }).click();
  await field(card, "Text colour").fill("");
  await field(card, "Logo URL").fill(`${LOGO}.broken`);
  await expectText(card, "could not be loaded");
  await field(card, "Logo URL").fill(LOGO);
  await field(card, "Corner radius").fill("0");
  await field(card, "Font").selectOption("Another font");
  await field(card, "Font name").fill("Open Sans");
  await field(card, "Formatted text").check();
  await section(page, "More options").click();
  await field(page, "Image URL").first().fill(CHART);
  await field(page, "Image description").fill("Sales");
  await field(page, "Description").first().fill("Read the **new** [guide](/guide).");

  const editorUrl = page.url();
  await link(preview, "guide").click();
  assert.deepEqual(await loadedImages(preview), [true, true]);
  assert.equal(
    await button(preview, "Next").evaluate((next) => getComputedStyle(next).backgroundColor),
    "rgb(16, 42, 67)",
  );
  assert.doesNotMatch(await card.innerText(), /contrast|could not/);
  await checkPage(page, "appearance");
  assert.equal(page.url(), editorUrl);

  const { theme, format, questions } = await saveDraft(page);
  assert.deepEqual(theme, { accent: "#102a43", background: "#fff9db", radius: 0, font: "Open Sans", logo: LOGO });
  assert.deepEqual([format, questions[0].image], ["markdown", { url: CHART, alt: "Sales" }]);
});

test("a new campaign starts with the theme of the newest built-in one, and can reset it", async (t) => {
  const theme = { accent: "#087", radius: "12px", font: "'Open Sans', serif" };
  await putCampaign(node.api, "previous", { kind: "toast", title: "A", theme });
  await putCampaign(node.api, "custom", { kind: "quiz", theme: "dark" });
  const page = await openConsole(t, browser, node, { path: "/new?template=nps" });
  assert.deepEqual((await saveDraft(page)).theme, theme);
  await button(page, "Reset theme").click();
  assert.equal((await saveDraft(page)).theme, undefined);
});
