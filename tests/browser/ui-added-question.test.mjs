// A question that is added to a running survey, with the current views and those of 0.8.0.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { press, sees, textbox, setUpViews } from "./lib/ui-live.mjs";

const live = setUpViews();

const RELEASES = { current: undefined, "0.8.0": "a4dfb19" };

/** Launches or edits a survey with one text question per letter, and waits until these pages have it. */
async function ask(ids, ...pages) {
  await live.put({ kind: "survey", questions: [...ids].map((id) => ({ id, type: "text", title: id })) }, { engagement: { targets: "all" } });
  for (const page of pages) await page.waitForFunction((count) => engage.deliveries[0]?.payload.questions.length === count, ids.length);
}

async function answer(page, ids) {
  for (const id of ids) {
    await textbox(page, id).fill(id);
    await press(page, "next");
  }
}

const dataOf = (ids) => ({ ...Object.fromEntries([...ids].map((id) => [id, id])), $lang: "en" });

for (const [version, release] of Object.entries(RELEASES)) {
  describe(version, () => {
    test("an open view keeps its question and text, and asks only the questions added after it", async () => {
      await ask("ab");
      const page = await live.open({ release });
      await answer(page, "a");
      await textbox(page, "b").fill("b");
      await ask("xaybzw", page);
      await press(page, "next");
      await live.reaches({ state: "in_progress", step: 1, steps: 2, data: dataOf("ab") });
      await answer(page, "zw");
      await live.reaches({ state: "completed", data: dataOf("abzw") });
    });

    test("a reload resumes at an inserted question, and keeps the later answers", async () => {
      await ask("abc");
      const page = await live.open({ release });
      await answer(page, "ab");
      await live.reaches({ step: 2 });
      await ask("axbc", page);
      await page.reload();
      await answer(page, "x");
      await live.reaches({ step: 2, data: dataOf("axb") });
      assert.equal(await textbox(page, "b").inputValue(), "b");
      await answer(page, "bc");
      await live.reaches({ state: "completed", data: dataOf("axbc") });
    });

    test("another device resumes beyond the last step", async () => {
      await ask("ab");
      const first = await live.open({ release });
      await answer(first, "a");
      await ask("abxy", first);
      await answer(first, "bx");
      await live.reaches({ step: 1, data: dataOf("abx") });
      await first.close();
      await answer(await live.open({ release }), "y");
      await live.reaches({ state: "completed", data: dataOf("abxy") });
    });

    test("a survey with one step resumes after a reload", async () => {
      await ask("a");
      const page = await live.open({ release });
      await textbox(page, "a").waitFor();
      await ask("ax", page);
      await answer(page, "a");
      await sees(page, "x");
      await live.reaches({ state: "shown", step: 0, data: dataOf("a") });
      await page.reload();
      await answer(page, "x");
      await live.reaches({ state: "completed", steps: 1, data: dataOf("ax") });
    });

    for (const [control, state, ids] of [["next", "completed", "ax"], ["close", "dismissed", "a"]]) {
      test(`a survey with one step saves its answers once it is ${state}`, async () => {
        await ask("a");
        const page = await live.open({ release });
        await textbox(page, "a").fill("a");
        await ask("ax", page);
        await press(page, "next");
        await textbox(page, "x").fill("x");
        await live.reaches({ state: "shown", steps: 1 });
        await press(page, control);
        await live.reaches({ state, data: dataOf(ids) });
      });
    }
  });
}

test("an open view follows another device beyond the last step", async () => {
  await ask("ab");
  const first = await live.open();
  const second = await live.open();
  await answer(first, "a");
  await sees(second, "b");
  await ask("abx", first, second);
  await answer(first, "b");
  await sees(second, "x");
});
