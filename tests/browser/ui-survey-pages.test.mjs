// A survey's `same_page` and `record_page`, with a real node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { shot } from "./lib/browser.mjs";
import { barriers } from "./lib/ui-axe.mjs";
import { heading, press, radio, sees, textbox, setUpViews, visit } from "./lib/ui-live.mjs";

const live = setUpViews();

const SAME = { same_page: true };
const rating = (id, fields) => ({ id, type: "rating", title: id, low: "Poor", high: "Great", ...fields });
const text = (id, fields) => ({ id, type: "text", title: id, ...fields });
const survey = (questions, fields) => ({ kind: "survey", questions, ...fields });
const GRID = [rating("speed"), rating("design", SAME), rating("support", SAME)];
const $lang = "en";

const titles = (page) => page.locator("engage-view h2").allTextContents();
const barWidth = (page) => page.locator(".bar i").evaluate(({ style }) => style.width);

async function rate(page, answers) {
  for (const [question, value] of Object.entries(answers)) await radio(page, question, value).click();
}

test("a page is validated and sent as a whole, with one step per question", async () => {
  await live.put(survey([...GRID, text("why")]));
  const page = await live.open();
  await rate(page, { speed: 4, support: 2 });
  assert.equal(await barWidth(page), "60%");
  assert.equal(await page.locator("[name=skip]").count(), 0);
  await press(page, "next");
  assert.equal(await page.locator(".question", { hasText: "design" }).getByRole("alert").textContent(), "Please answer this question.");
  for (const key of ["ArrowRight", "Enter", "Enter"]) await page.keyboard.press(key);
  await live.reaches({ step: 3, steps: 4, data: { speed: 4, design: 2, support: 2, $lang } });

  await textbox(page, "why").fill("Kept");
  await press(page, "back");
  assert.deepEqual(await titles(page), ["speed", "design", "support"]);
  assert.equal(await page.locator("[name=back]").count(), 0);
  await rate(page, { design: 5 });
  await press(page, "next");
  await press(page, "next");
  await live.reaches({ state: "completed", data: { speed: 4, design: 5, support: 2, why: "Kept", $lang } });
});

test("a grid has one tab stop per row", async () => {
  await live.put(survey(GRID, { slot: "center" }));
  const page = await live.open();
  await sees(page, "speed");
  for (const key of "Tab Space Tab ArrowRight Tab ArrowLeft Tab Enter".split(" ")) await page.keyboard.press(key);
  await live.reaches({ state: "completed", data: { speed: 1, design: 2, support: 5, $lang } });
});

for (const [device, viewport] of Object.entries({ desktop: { width: 1280, height: 800 }, phone: { width: 360, height: 740 } })) {
  test(`a grid fits a ${device} and passes axe, in the app and on the survey page`, async () => {
    const questions = [...GRID, rating("overall", { ...SAME, look: "stars" }), text("why", { ...SAME, optional: true })];
    await live.put(survey(questions, { title: device === "phone" ? "How are we doing?" : undefined }));
    const check = async (page, name) => {
      await rate(page, { speed: 4 });
      await press(page, "next");
      assert.equal(await page.locator(".grid .question").count(), 3);
      const title = await heading(page, "design").boundingBox();
      const [first, second] = await Promise.all(["speed", "design"].map((row) => radio(page, row, 1).boundingBox()));
      assert.equal(first.x, second.x);
      assert.equal(second.y >= title.y + title.height, device === "phone");
      for (const colorScheme of ["light", "dark"]) {
        await page.emulateMedia({ colorScheme });
        assert.deepEqual(await barriers(page), []);
        await shot(page, `grid-${name}-${device}-${colorScheme}`);
      }
    };
    await check(await live.open({ viewport }), "app");
    const link = await live.openLink("", { viewport });
    await press(link, "action");
    await sees(link, "design");
    await check(link, "link");
  });
}

test("a page keeps each question's input apart, and its last question branches", async () => {
  const choices = [..."abcdefgh"].map((id) => ({ id, text: id }));
  await live.put(
    survey([
      { id: "intro", type: "info", title: "intro" },
      { id: "terms", type: "info", title: "terms", href: "/favicon.ico", ...SAME },
      text("seats", { input: "number", ...SAME }),
      { id: "uses", type: "some", title: "uses", choices, other: true, ...SAME },
      { id: "role", type: "one", title: "role", choices, other: true, shuffle: true, next: [{ is: ["other"], to: "last" }], ...SAME },
      text("never"),
      text("last", { optional: true }),
      rating("extra", { optional: true, ...SAME }),
    ]),
  );
  const page = await live.open();
  const order = () => page.getByRole("radiogroup", { name: "role" }).locator("label").allTextContents();
  await press(page, "link");
  await textbox(page, "seats").fill("1,234.5");
  for (const name of ["uses", "role"]) {
    const question = page.locator(".question", { hasText: name });
    await question.locator("[value=other]").click();
    await question.getByRole("textbox").fill(`My ${name}`);
  }
  const shuffled = await order();
  await press(page, "next");
  await press(page, "back");
  assert.deepEqual(await order(), shuffled);
  await press(page, "next");
  await press(page, "skip");
  const others = { uses: ["other"], "uses.other": "My uses", role: "other", "role.other": "My role" };
  await live.reaches({ state: "completed", data: { intro: "clicked", terms: "clicked", seats: "1234.5", ...others, last: null, extra: null, $lang } });
});

test("a click advances only on the last question, once the others are answered", async () => {
  await live.put(survey([...GRID.map((row) => ({ ...row, advance: "click" })), text("why")]));
  const page = await live.open();
  await rate(page, { support: 1, speed: 2, design: 3 });
  assert.equal(await page.getByRole("alert").count(), 0);
  await rate(page, { support: 4 });
  await live.reaches({ step: 3, data: { speed: 2, design: 3, support: 4, $lang } });
});

test("a dismissal stores the page's selections, but no text", async () => {
  await live.put(survey([...GRID, text("why", SAME)]));
  const page = await live.open();
  await rate(page, { design: 3, support: 1 });
  await textbox(page, "why").fill("Unsent");
  await press(page, "close");
  await live.reaches({ state: "dismissed", data: { design: 3, support: 1, $lang } });
});

test("an edit that joins and splits pages keeps the input", async () => {
  await live.put(survey([rating("speed"), rating("design"), text("why", SAME)]));
  const page = await live.open();
  await rate(page, { speed: 1 });
  await press(page, "next");
  await rate(page, { design: 2 });
  await textbox(page, "why").fill("Kept");
  await live.put(survey([rating("speed"), rating("design", SAME), text("why")]));
  await sees(page, "speed");
  assert.deepEqual(await titles(page), ["speed", "design"]);
  await press(page, "next");
  await press(page, "next");
  await live.reaches({ state: "completed", data: { speed: 1, design: 2, why: "Kept", $lang } });
});

test("a page that a released view has half answered resumes with those answers", async () => {
  await live.put(survey(GRID), { engagement: { targets: "all" } });
  const current = await live.open();
  await sees(current, "support");
  const released = await live.open({ release: "7caf48e" });
  await rate(released, { speed: 4 });
  await press(released, "next");
  await live.reaches({ step: 1 });
  await radio(current, "speed", 4).and(current.locator(":checked")).waitFor();
  const later = await live.open();
  await rate(later, { design: 1, support: 2 });
  await press(later, "next");
  await live.reaches({ state: "completed", data: { speed: 4, design: 1, support: 2, $lang } });
});

test("same_page is ignored where it would break a branch", async () => {
  const questions = [rating("a", { ...SAME, next: [{ min: 5, to: "c" }] }), rating("b", SAME), rating("c", SAME), rating("d", { same_page: "yes" })];
  await live.publish(survey(questions), { steps: 4 });
  const page = await live.open();
  for (const id of "abcd") {
    await rate(page, { [id]: 1 });
    assert.deepEqual(await titles(page), [id]);
    await press(page, "next");
  }
});

test("the survey page stores a confirmed rating, shows the rest of its page, and keeps a draft", async () => {
  await live.put(survey([...GRID, text("why")], { record_page: true }));
  const confirm = async (rating) => {
    const page = await live.openLink(`?answer=${rating}`);
    await press(page, "action");
    await sees(page, "support");
    assert.equal(await page.getByRole("alert").count(), 0);
    return page;
  };
  const page = await confirm(2);
  await live.reaches({ step: 1, data: { speed: 2, $lang } });
  await rate(page, { design: 3 });
  await page.reload();
  await press(page, "action");
  await rate(page, { support: 4 });
  await press(page, "next");
  await live.reaches({ step: 3, data: { speed: 2, design: 3, support: 4, $lang } });
  await confirm(5);
  await live.reaches({ step: 3, data: { speed: 5, design: 3, support: 4, $lang } });
});

test("the survey page starts each page of questions at its top", async () => {
  await live.put(survey([...GRID, text("a"), text("b", SAME), text("c", SAME)]));
  const page = await live.openLink("?answer=1", { viewport: { width: 360, height: 400 } });
  await press(page, "action");
  await rate(page, { design: 1, support: 1 });
  await press(page, "next");
  assert.ok((await heading(page, "a").boundingBox()).y >= 0);
});

test("$page is the path of the first answer, also after another page and device", async () => {
  await live.put(survey([text("a"), text("b"), text("c")], { record_page: true }));
  const answer = async (page, id) => {
    await textbox(page, id).fill(id);
    await press(page, "next");
    await live.reaches(({ data }) => data?.[id]);
  };
  const page = await live.open();
  await sees(page, "a");
  await visit(page, "/reports/7?token=secret#top");
  await answer(page, "a");
  await visit(page, "/team");
  await answer(page, "b");
  const link = await live.openLink();
  await press(link, "action");
  await answer(link, "c");
  await live.reaches({ state: "completed", data: { a: "a", b: "b", c: "c", $lang, $page: "/reports/7" } });
});

test("a dismissal has $page only with an answer", async () => {
  const page = await live.open();
  await visit(page, "/team");
  await live.put(survey([rating("a")], { record_page: true }), { name: "empty" });
  await press(page, "close");
  assert.equal((await live.reaches({ state: "dismissed" }, "empty")).data ?? null, null);
  await live.put(survey([rating("b")], { record_page: true }));
  await rate(page, { b: 2 });
  await press(page, "close");
  await live.reaches({ state: "dismissed", data: { b: 2, $lang, $page: "/team" } });
});

test("the questions of a page share the size limit, and $page gets only the room that they leave", async () => {
  await live.put(survey([text("a", { max: 1000 }), text("b", { max: 1000 }), rating("c", SAME), text("d", SAME)], { record_page: true }));
  const page = await live.open();
  const path = `/${"p".repeat(2000)}`;
  const long = "語".repeat(1000);
  await visit(page, path);
  await textbox(page, "a").fill(long);
  await press(page, "next");
  const { data: first } = await live.reaches({ step: 1 });
  assert.equal(first.a, long);
  assert.ok(path.startsWith(first.$page));
  assert.equal(Buffer.byteLength(JSON.stringify(first)), 4096);

  await textbox(page, "b").fill(long);
  assert.equal(await page.getByRole("alert").textContent(), `Maximum length reached. The limit is ${(await textbox(page, "b").inputValue()).length} characters.`);
  await rate(page, { c: 1 });
  await textbox(page, "d").fill("d".repeat(500));
  const [b, d] = await Promise.all(["b", "d"].map((id) => textbox(page, id).inputValue()));
  assert.ok(b.length > 300 && d.length > 40, `${b.length} and ${d.length} characters`);
  await press(page, "next");
  await live.reaches({ state: "completed", data: { a: long, b, c: 1, d, $lang } });
});
