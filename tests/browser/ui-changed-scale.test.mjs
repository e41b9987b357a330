// An edit that changes the scale or type of a question in an open survey.

import assert from "node:assert/strict";
import { test } from "node:test";
import { press, sees, setUpViews, textbox } from "./lib/ui-live.mjs";

const live = setUpViews();

const CSAT = { id: "q1", type: "rating", score: "csat", title: "Satisfied?" };
const NPS = { id: "q1", type: "rating", score: "nps", title: "Recommend?" };
const WHY = { id: "why", type: "text", title: "Why?" };

const ask = (...questions) => live.put({ kind: "survey", questions });
const selected = (page) => page.locator("engage-view input:checked").count();

async function openAndSelect() {
  await ask(CSAT, WHY);
  const page = await live.open();
  await page.locator('engage-view label:has(input[value="5"])').click();
  assert.equal(await selected(page), 1);
  return page;
}

test("a selection stays if the title changes, and goes if the scale changes", async () => {
  const page = await openAndSelect();
  await ask({ ...CSAT, title: "Happy?" }, WHY);
  await sees(page, "Happy?");
  assert.equal(await selected(page), 1);
  await ask(NPS, WHY);
  await sees(page, NPS.title);
  assert.equal(await selected(page), 0);
});

test("a selection does not become the text of another type of question", async () => {
  const page = await openAndSelect();
  await ask({ id: "q1", type: "text", title: "Describe it" }, WHY);
  assert.equal(await textbox(page, "Describe it").inputValue(), "");
});

test("a draft's selection goes if the scale changes while the page is away", async () => {
  const page = await openAndSelect();
  await page.goto("about:blank");
  await ask(NPS, WHY);
  await page.goBack();
  await sees(page, NPS.title);
  assert.equal(await selected(page), 0);
});

test("a finished answer is sent unchanged, but is not selected on the new scale", async () => {
  const page = await openAndSelect();
  await press(page, "next");
  await textbox(page, WHY.title).fill("Fast");
  await ask({ ...NPS, optional: true }, { ...WHY, title: "Why so?" });
  assert.equal(await textbox(page, "Why so?").inputValue(), "Fast");
  await press(page, "back");
  await sees(page, NPS.title);
  assert.equal(await selected(page), 0);
  await page.evaluate(() =>
    engage.on("message", ({ message }) => {
      if (message.type === "dismiss") window.sent = message.data;
    }),
  );
  await press(page, "close");
  assert.deepEqual(await (await page.waitForFunction(() => window.sent)).jsonValue(), { q1: 5, $lang: "en" });
});
