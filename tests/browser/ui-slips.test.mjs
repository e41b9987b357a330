// Input that was not meant for the control that it reaches, and numbers as users type them. The page's clock is paused,
// so the guards expire only when a test advances it.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { openPage, said, startPages } from "./lib/ui-site.mjs";

const NPS = { id: "nps", type: "rating", score: "nps", title: "Recommend us?" };
const WHY = { id: "why", type: "text", title: "Why?", optional: true, max: 100 };
const SURVEY = { kind: "survey", questions: [NPS, WHY] };
const TOAST = { kind: "toast", title: "Export ready", buttons: [{ text: "Download" }] };
const MODAL = { kind: "modal", title: "News", buttons: [{ text: "OK" }] };
/** Longer than every guard. */
const SETTLE_MS = 1000;

let browser;
let site;
let page;

before(async () => {
  [browser, site] = await Promise.all([openBrowser(), startPages()]);
});

afterEach(async () => {
  const { faults } = page;
  await page.close();
  assert.deepEqual(faults, []);
});

after(async () => {
  await Promise.all([browser?.close(), site?.close()]);
});

async function open(payload, { html, css, ...context } = {}) {
  page = await browser.newPage({ reducedMotion: "reduce", locale: "en-US", ...context });
  await page.clock.install({ time: 0 });
  await page.clock.pauseAt(3_600_000);
  await openPage(page, site.add({ html, css }));
  await page.evaluate(() => void kit.show(client));
  if (!payload) return;
  await offer(payload);
  await page.clock.runFor(SETTLE_MS);
}

const offer = (payload, id = "it") => page.evaluate(([payload, id]) => window.offer(payload, { id }), [payload, id]);
const control = (name) => page.locator(`engage-view [name=${name}]`);
const title = () => page.locator("engage-view h2").textContent();
const actions = async () => (await said(page)).filter(([, action]) => action !== "shown").map(([id, action]) => `${id} ${action}`);

async function middle(locator) {
  const { x, y, width, height } = await locator.boundingBox();
  return [x + width / 2, y + height / 2];
}

const press = async (locator) => page.mouse.click(...(await middle(locator)));

async function doubleClick([x, y], gapMs) {
  await page.mouse.move(x, y);
  for (const clickCount of [1, 2]) {
    await page.mouse.down({ clickCount });
    await page.mouse.up({ clickCount });
    await page.clock.runFor(gapMs);
  }
}

const REPEATS = {
  "a double click": (point) => doubleClick(point, 120),
  "a slow double click": (point) => doubleClick(point, 800),
  "a double tap": async ([x, y]) => {
    await page.touchscreen.tap(x, y);
    await page.clock.runFor(200);
    await page.touchscreen.tap(x + 6, y - 4);
  },
};

for (const [name, repeat] of Object.entries(REPEATS)) {
  test(`${name} on Next advances one question`, async () => {
    await open(SURVEY, { hasTouch: true });
    await press(page.getByRole("radio", { name: "3" }));
    await repeat(await middle(control("next")));
    assert.deepEqual([await title(), await actions()], ["Why?", ["it step"]]);
    await page.clock.runFor(SETTLE_MS);
    await press(control("next"));
    assert.deepEqual(await actions(), ["it step", "it complete"]);
  });
}

test("a double click on Next advances a tour one stop", async () => {
  await open({ kind: "tour", stops: ["One", "Two", "Three"].map((title) => ({ title })) });
  await doubleClick(await middle(control("next")), 300);
  assert.deepEqual([await title(), await actions()], ["Two", ["it step"]]);
});

test("a double click on a tour's target advances one stop", async () => {
  const stops = ["One", "Two"].map((title) => ({ title, target: "#own", advance: "click" }));
  await open({ kind: "tour", stops }, { html: "<button id=own>Own</button>" });
  await doubleClick(await middle(page.locator("#own")), 300);
  assert.deepEqual([await title(), await actions()], ["Two", ["it step"]]);
});

test("a double click that closes a view reaches neither the next view nor the app", async () => {
  await open(TOAST, { html: "<button id=own>Delete</button>", css: "#own { position: fixed; inset: 0; width: 100% }" });
  await page.evaluate(() => {
    window.heard = [];
    for (const type of ["pointerdown", "click"]) own.addEventListener(type, () => heard.push(type));
  });
  await offer(TOAST, "next");
  const point = await middle(control("button0"));
  await doubleClick(point, 450);
  assert.deepEqual(await actions(), ["it complete"]);
  await page.clock.runFor(SETTLE_MS);
  await doubleClick(point, 120);
  assert.deepEqual([await actions(), await page.evaluate(() => heard)], [["it complete", "next complete"], []]);
});

test("a click is ignored just after a view appears, is edited or advances on another device", async () => {
  await open();
  const changes = [
    () => offer(SURVEY),
    () => page.evaluate((survey) => deliveries.it.update({ ...survey, title: "Edited" }), SURVEY),
    () => page.evaluate(() => deliveries.it.progress(2, { nps: 3 })),
  ];
  for (const change of changes) {
    await change();
    await page.clock.runFor(200);
    await press(control("close"));
    assert.deepEqual(await actions(), []);
    await page.clock.runFor(SETTLE_MS);
  }
  await press(control("close"));
  assert.deepEqual(await actions(), ["it dismiss"]);
});

test("deliberate fast input is accepted", async () => {
  await open(SURVEY);
  await press(page.getByRole("radio", { name: "3" }));
  for (const name of ["next", "back"]) await press(control(name));
  assert.equal(await title(), NPS.title);
  await press(control("close"));
  await offer(MODAL, "keys");
  for (const key of ["Tab", "Enter"]) await page.keyboard.press(key);
  // Assistive technology activates a control without hit testing.
  await offer(TOAST, "reader");
  await control("button0").evaluate((button) => button.click());
  assert.deepEqual(await actions(), ["it step", "it dismiss", "keys complete", "reader complete"]);
});

test("an early or held Escape does not dismiss a modal", async () => {
  await open();
  await offer(MODAL);
  await offer(MODAL, "next");
  await page.keyboard.press("Escape");
  assert.deepEqual(await actions(), []);
  for (let repeat = 0; repeat < 4; repeat++) {
    await page.clock.runFor(SETTLE_MS);
    await page.keyboard.down("Escape");
  }
  assert.deepEqual(await actions(), ["it dismiss"]);
  await page.keyboard.up("Escape");
  await page.keyboard.press("Escape");
  assert.deepEqual(await actions(), ["it dismiss", "next dismiss"]);
});

test("a held Enter does not press the target of the next stop", async () => {
  const stops = [{ title: "One" }, { title: "Two", target: "#own", advance: "click" }];
  await open({ kind: "tour", stops }, { html: "<button id=own>Own</button>" });
  await control("next").focus();
  for (let repeat = 0; repeat < 3; repeat++) {
    await page.keyboard.down("Enter");
    await page.clock.runFor(SETTLE_MS);
  }
  assert.deepEqual([await page.evaluate(() => document.activeElement.id), await actions()], ["own", ["it step"]]);
});

test("a held Enter still repeats in a text area", async () => {
  await open({ kind: "survey", questions: [{ ...WHY, max: 500 }] });
  await control("answer").focus();
  for (let repeat = 0; repeat < 3; repeat++) await page.keyboard.down("Enter");
  assert.equal(await control("answer").inputValue(), "\n\n\n");
});

/** How each browser reports the key that ends a composition. */
const ORDERS = {
  Chromium: ["keydown", "commit"],
  Firefox: ["process", "commit"],
  Safari: ["commit", "keydown"],
};

for (const [name, order] of Object.entries(ORDERS)) {
  test(`keys of an input method neither send nor close a survey: ${name}`, async () => {
    await open({ kind: "survey", slot: "center", questions: [WHY] });
    const session = await page.context().newCDPSession(page);
    await control("answer").focus();
    for (const code of ["Enter", "Escape"]) {
      // In Safari the composition is already over, so the key has its default action.
      const text = name === "Safari" && code === "Enter" ? "\r" : undefined;
      const send = (type, key) => session.send("Input.dispatchKeyEvent", { type, key, code, text, windowsVirtualKeyCode: 229 });
      const steps = {
        keydown: () => send("keyDown", code),
        process: () => send("keyDown", "Process"),
        commit: () => session.send("Input.insertText", { text: "日本" }),
      };
      await session.send("Input.imeSetComposition", { text: "にほん", selectionStart: 3, selectionEnd: 3 });
      for (const step of order) await steps[step]();
      await page.keyboard.up(code);
      assert.deepEqual(await actions(), [], code);
    }
    await page.keyboard.press("Enter");
    assert.deepEqual((await said(page)).at(-1), ["it", "complete", { why: "日本日本", $lang: "en" }]);
  });
}

const HOURS = { id: "hours", type: "text", input: "number", title: "Hours?" };

test("a decimal comma is stored as a point, and survives going back", async () => {
  await open({ kind: "survey", lang: "de", questions: [HOURS, WHY] });
  const enter = async (text) => {
    await control("answer").fill("");
    await page.keyboard.type(`${text}\n`);
  };
  await enter("1,5");
  assert.deepEqual((await said(page)).at(-1), ["it", "step", 1, { hours: "1.5", $lang: "de" }]);
  await control("back").press("Enter");
  assert.equal(await control("answer").inputValue(), "1,5");
  await enter("1.234");
  assert.match(await page.getByRole("alert").textContent(), /^\S.+ \(1234 \/ 1\.2340\)$/);
  assert.deepEqual(await actions(), ["it step"]);
});
