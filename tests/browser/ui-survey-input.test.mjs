// A survey's form stores only what the user meant, and explains itself.

import assert from "node:assert/strict";
import { test } from "node:test";
import { heading, press, radio, sees, setUpViews, textbox } from "./lib/ui-live.mjs";

const live = setUpViews();

const PHONE = { viewport: { width: 320, height: 600 }, hasTouch: true, isMobile: true };
const $lang = "en";
const question = (type, id, fields) => ({ id, type, title: id, ...fields });
const choices = (ids) => [...ids].map((id) => ({ id, text: id }));
const onOnePage = (...questions) => questions.map((one, index) => ({ ...one, same_page: index > 0 }));

async function open(questions, options) {
  await live.put({ kind: "survey", title: "Feedback", questions });
  return live.open(options);
}

const alertOf = (page) => page.getByRole("alert").textContent();
const isUncovered = (locator) =>
  locator.evaluate((element) => {
    const { x, y, width, height } = element.getBoundingClientRect();
    return element.getRootNode().elementFromPoint(x + width / 2, y + height / 2) === element;
  });

test("Enter moves through a page, and sends it only from the last question", async () => {
  const page = await open(
    onOnePage(
      question("text", "mail", { input: "email" }),
      question("info", "note"),
      question("one", "role", { choices: choices("ab"), other: true, optional: true }),
      question("rating", "speed", { optional: true }),
    ),
  );
  await textbox(page, "mail").fill("ann@example.com");
  for (const key of "Enter ArrowUp Enter x Enter Space Enter".split(" ")) await page.keyboard.press(key);
  await live.reaches({ state: "completed", data: { mail: "ann@example.com", note: "clicked", role: "other", "role.other": "x", speed: 1, $lang } });
});

test("an email address is checked, and stored as it was typed", async () => {
  const page = await open([question("text", "mail", { input: "email" })]);
  for (const wrong of ["ann", "ann@", "ann@müller..de", "ann@a.de, bob@a.de"]) {
    await textbox(page, "mail").fill(wrong);
    await press(page, "next");
    assert.equal(await alertOf(page), "Please check the format. (name@example.com)", wrong);
  }
  await textbox(page, "mail").clear();
  await textbox(page, "mail").pressSequentially(" ann@müller.de ");
  await press(page, "next");
  await live.reaches({ state: "completed", data: { mail: "ann@müller.de", $lang } });
});

test("an untranslated text keeps its own language and direction, in the app and on a link's first screen", async () => {
  const title = { en: "Why?", ar: "لماذا؟" };
  const options = [{ id: "a", text: "Price!" }, { id: "b", text: { en: "Speed", ar: "السرعة" } }];
  await live.put({ kind: "survey", lang: "en", title: { en: "Feedback", fr: "Avis" }, questions: [question("one", "why", { title, choices: options, other: true })] });
  const app = await live.open({ script: "document.documentElement.lang = 'ar';" });
  for (const page of [app, await live.openLink("", { locale: "ar" })]) {
    const found = [];
    for (const text of ["Feedback", "Price!", title.ar, "السرعة", "غير ذلك"]) {
      const element = page.locator("engage-view").getByText(text, { exact: true });
      found.push(await element.evaluate((one) => `${one.closest("[lang]").lang} ${getComputedStyle(one).direction}`));
    }
    assert.deepEqual(found, ["en ltr", "en ltr", "ar rtl", "ar rtl", "ar rtl"]);
  }
  await radio(app, title.ar, "b").check();
  await press(app, "next");
  await live.reaches({ state: "completed", data: { why: "b", $lang: "ar" } });
});

test("an optional answer can be cleared by touch and by key, also after it was sent", async () => {
  const optional = true;
  const first = onOnePage(question("rating", "speed", { optional, look: "stars" }), question("one", "role", { optional, choices: choices("ab") }));
  const page = await open([...first, question("text", "why")], PHONE);
  await radio(page, "speed", 3).tap();
  await radio(page, "role", "b").tap();
  await press(page, "next");
  await press(page, "back");
  await radio(page, "role", "b").press("Delete");
  await page.getByRole("button", { name: "Clear" }).tap();
  assert.equal(await page.locator(".stars .on").count(), 0);
  await press(page, "close");
  await live.reaches({ state: "dismissed", data: { speed: null, role: null, $lang } });
});

test("text beyond its limit is rejected with a message, in the app and on a link's first screen", async () => {
  const app = await open([question("text", "why")]);
  for (const page of [app, await live.openLink()]) {
    await textbox(page, "why").fill("end");
    await page.keyboard.press("Home");
    await page.keyboard.insertText("😀".repeat(5000));
    assert.equal(await textbox(page, "why").inputValue(), `${"😀".repeat(248)}end`);
    assert.equal(await alertOf(page), "Maximum length reached. The limit is 500 characters.");
  }
  await live.put({ kind: "survey", questions: [question("text", "why", { max: 200, title: "Briefly" })] });
  await sees(app, "Briefly");
  await press(app, "next");
  assert.equal(await alertOf(app), "Maximum length reached. The limit is 200 characters.");
});

test("Other shows and focuses its field, and needs text", async () => {
  const page = await open([question("one", "role", { choices: choices("abcdefghijk"), other: true })], PHONE);
  await radio(page, "role", "other").tap();
  assert.ok(await isUncovered(textbox(page, "Other").and(page.locator(":focus"))));
  await page.keyboard.type(" ");
  await press(page, "next");
  assert.equal(await alertOf(page), "Please specify.");
  assert.ok(await isUncovered(textbox(page, "Other")));
  assert.equal(await page.locator("[aria-invalid=true]").getAttribute("name"), "own");
  await page.keyboard.type("Owner\n");
  await live.reaches({ state: "completed", data: { role: "other", "role.other": "Owner", $lang } });
});

test("closing stores the choices beside an empty write-in, but not too few or too many", async () => {
  const some = (id, limits) => question("some", id, { choices: choices("ab"), other: true, ...limits });
  const role = question("one", "role", { choices: choices("ab"), other: true });
  const page = await open(onOnePage(some("uses"), role, some("few", { min: 2 }), some("many", { max: 1 }), question("rating", "speed")));
  for (const [name, values] of Object.entries({ uses: ["a", "b", "other"], few: ["other"], many: ["a", "other"] })) {
    for (const value of values) await page.getByRole("group", { name }).locator(`[value=${value}]`).check();
  }
  await radio(page, "role", "other").check();
  await radio(page, "speed", 4).check();
  await press(page, "close");
  await live.reaches({ state: "dismissed", data: { uses: ["a", "b", "other"], role: "other", speed: 4, $lang } });
});

test("closing stores the choices beside a write-in that is too long", async () => {
  const page = await open([question("some", "uses", { choices: choices("ab"), other: true })]);
  for (const name of ["a", "Other"]) await page.getByRole("checkbox", { name, exact: true }).check();
  // The limit applies only once an input method has finished composing.
  const session = await page.context().newCDPSession(page);
  await session.send("Input.imeSetComposition", { text: "あ".repeat(501), selectionStart: 501, selectionEnd: 501 });
  await page.locator("[name=close]").dispatchEvent("click");
  await live.reaches({ state: "dismissed", data: { uses: ["a", "other"], $lang } });
});

test("a language without built-in labels gets no English hints, in the app and on a link's first screen", async () => {
  const uses = question("some", "uses", { choices: choices("abc"), min: 2 });
  const role = question("one", "role", { choices: choices("xy"), optional: true });
  const shownWords = async (page) => (await page.locator(".body").innerText()).split(/\s+/).filter(Boolean).join(" ");
  await live.put({ kind: "survey", lang: "fi", questions: onOnePage(uses, role) });
  const page = await live.open();
  await radio(page, "role", "x").check();
  assert.equal(await shownWords(page), "uses a b c role x y");
  assert.equal(await page.getByRole("radiogroup").getAttribute("aria-required"), "false");
  await page.getByRole("button", { name: "Clear" }).click();
  assert.equal(await page.locator(":checked").count(), 0);
  await page.getByRole("checkbox").first().check();
  await press(page, "next");
  assert.equal(await page.locator("#fault").textContent(), "Choose at least 2.");

  const link = await live.openLink();
  await sees(link, "uses");
  assert.equal(await shownWords(link), "uses a b c");
  await live.put({ kind: "survey", lang: "fr-CA", questions: onOnePage(uses, role) });
  await page.getByText("Facultatif").waitFor();
  await radio(page, "role", "x").check();
  assert.equal(await shownWords(page), "uses Choisissez-en 2–3. a b c role Facultatif Effacer x y");
});

test("an exclusive choice stands alone, keeps its position and satisfies min", async () => {
  const all = choices("abcdefghijklmnopqrst");
  all[3].exclusive = all[19].exclusive = true;
  const page = await open([question("some", "uses", { choices: all, other: true, shuffle: true, min: 2 })]);
  const select = async (...names) => {
    for (const name of names) await page.getByRole("checkbox", { name, exact: true }).click();
    return page.locator(":checked").evaluateAll((boxes) => boxes.map(({ value }) => value));
  };
  assert.deepEqual(await select("d", "a"), ["a"]);
  assert.deepEqual(await select("Other", "d", "t"), ["t"]);
  const order = await page.locator(".choice").allTextContents();
  assert.deepEqual([order[3], ...order.slice(19)], ["d", "Other", "t"]);
  await press(page, "next");
  await live.reaches({ state: "completed", data: { uses: ["t"], $lang } });
});

test("a long list states its limits, and keeps its question in sight", async () => {
  await live.put({ kind: "survey", questions: [question("some", "uses", { choices: choices("abcdefghijklmn"), min: 2, max: 3 })] });
  const page = await live.open(PHONE);
  await page.getByRole("checkbox").last().tap();
  assert.ok(await isUncovered(heading(page, "uses")));
  assert.equal(await page.locator("#help").textContent(), "Choose 2–3.");
});

test("the button reads Send on a branch that ends the survey", async () => {
  const page = await open([question("rating", "speed", { next: [{ min: 4, to: "end" }] }), question("text", "why", { next: [{ to: "end" }] }), question("text", "more")]);
  const label = () => page.locator("[name=next]").textContent();
  for (const [value, expected] of [[5, "Send"], [2, "Next"]]) {
    await radio(page, "speed", value).click();
    assert.equal(await label(), expected);
  }
  await press(page, "next");
  assert.equal(await label(), "Send");
});

for (const [device, options] of Object.entries({ desktop: {}, phone: PHONE })) {
  test(`a long grid on a ${device} has a title and labels, and stays clear of the close button`, async () => {
    const rows = [..."abcdefghijkl"].map((id) => question("rating", id, { score: "nps", low: "Poor", high: "Great" }));
    const page = await open([question("info", "intro"), ...onOnePage(...rows)], options);
    await press(page, "next");
    await radio(page, "a", 1).click();
    assert.ok(await isUncovered(page.getByText("Feedback", { exact: true })));
    assert.ok(await isUncovered(page.getByText("Great").first()));
    const [close, body, cell] = await Promise.all([page.locator(".close"), page.locator(".body"), radio(page, "a", 10)].map((one) => one.boundingBox()));
    assert.ok(close.y + close.height <= body.y);
    assert.ok(cell.width >= 24, `${cell.width} px`);
  });
}

test("controls have their help text and error as their accessible description", async () => {
  const page = await open(onOnePage(question("rating", "speed", { text: "Last week.", optional: true }), question("text", "mail", { text: "At work." })));
  await press(page, "next");
  const { nodes } = await (await page.context().newCDPSession(page)).send("Accessibility.getFullAXTree");
  const descriptions = ["radiogroup", "textbox"].map((role) => nodes.find((node) => node.role?.value === role).description?.value);
  assert.deepEqual(descriptions, ["Last week.", "At work. Please answer this question."]);
  assert.equal(await textbox(page, "mail").getAttribute("aria-invalid"), "true");
});
