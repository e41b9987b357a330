// The WebView renderer at phone sizes, with a host that records its messages. The tests in clients/react-native run it
// with the real SDK and a real node.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, afterEach, before, test } from "node:test";
import { complaints, openBrowser, shot } from "./lib/browser.mjs";
import { CHART, LOGO, loadedImages, serveImages } from "./lib/images.mjs";
import { until } from "./lib/wait.mjs";

const HTML = await readFile(new URL("../../clients/webview/engage-webview.html", import.meta.url), "utf8");
const KEY = { id: "nps", window: "w1" };
const SCORE = { id: "score", type: "rating", score: "nps", title: "Would you recommend Acme?", low: "Not likely", high: "Very likely" };
const REASON = { id: "reason", type: "text", title: { en: "What could we do better?", de: "Was können wir besser machen?" }, optional: true };
const CHOICES = ["Speed", "Charts", "Exports", "Price", "Support"].map((text) => ({ id: text.toLowerCase(), text }));
const MISSING = { id: "missing", type: "some", title: "What is missing?", other: true, choices: CHOICES };
const SURVEY = { kind: "survey", questions: [SCORE, REASON], thanks: "Thank you!" };
const BUTTONS = [{ text: "OK", href: "acme://settings" }, { text: "Later", does: "dismiss" }];
const BANNER = { kind: "banner", title: "Maintenance on Sunday", text: "Reports are read-only from 6 to 8 am.", buttons: BUTTONS };

let browser;
let problems = [];

before(async () => {
  browser = await openBrowser();
});
after(() => browser?.close());
afterEach(async () => {
  for (const context of browser.contexts()) await context.close();
  assert.deepEqual(problems.flat(), []);
  problems = [];
});

/** Loads the renderer. Like a real host, it makes the viewport as tall as the view, unless that is a modal. */
async function load({ width = 360, height = 740, channel = "EngageHost", images = [] } = {}) {
  const context = await browser.newContext({ viewport: { width, height }, isMobile: true, hasTouch: true, reducedMotion: "reduce" });
  const page = await context.newPage();
  const [messages, requests] = [[], []];
  problems.push(complaints(page), requests);
  page.on("request", (request) => images.includes(request.url()) || requests.push(`request to ${request.url()}`));
  await page.exposeFunction("toHost", (text) => messages.push(JSON.parse(text)));
  await page.evaluate((path) => {
    const parent = path.slice(0, -1).reduce((object, name) => Object.assign(object, { [name]: {} })[name], window);
    parent[path.at(-1)] = { postMessage: (text) => window.toHost(text) };
  }, channel.split("."));
  await page.setContent(HTML);
  const host = {
    page,
    messages,
    send: (message) => page.evaluate((text) => engageRenderer.receive(text), typeof message === "string" ? message : JSON.stringify(message)),
    last: (type) => until(`the message ${type}`, () => messages.findLast((message) => message.type === type)),
    async offer(payload, fields) {
      const steps = payload.questions?.length ?? 1;
      messages.length = 0;
      await host.send({ type: "offer", ...KEY, step: 1, steps, settle_on: "completed", data: null, payload, ...fields });
      await host.last("shown");
      await host.fit();
      await page.locator(".panel:not(.arriving)").waitFor();
    },
    async fit(available = height) {
      // Messages arrive in order, so the latest size has arrived after this one.
      await page.evaluate(() => window.toHost("{}"));
      const size = await host.last("size");
      const fitted = size.slot === "center" ? available : Math.min(size.height, available);
      await page.setViewportSize({ width, height: fitted });
      await page.waitForFunction((pixels) => innerHeight === pixels, fitted);
      await page.evaluate(() => new Promise(requestAnimationFrame));
    },
    tap: (name) => page.getByRole("button", { name }).or(page.getByRole("link", { name })).last().tap(),
    async rate(score) {
      await page.locator(`input[value="${score}"]`).tap();
      await host.tap("Next");
      await host.fit();
    },
    /** The messages that need an ack or an action, without their key. */
    actions: () => messages.filter(({ type }) => type && !/^(size|draft)$/.test(type)).map(({ id, window, ...rest }) => rest),
  };
  await host.last("ready");
  return host;
}

/** Whether an element is inside the viewport, and not clipped or covered at any edge. */
const isFullyVisible = (locator) =>
  locator.evaluate((element) => {
    const { left, right, top, bottom } = element.getBoundingClientRect();
    const [x, y] = [(left + right) / 2, (top + bottom) / 2];
    const points = [[x, top + 1], [x, bottom - 1], [left + 1, y], [right - 1, y]];
    return points.every((point) => element.contains(element.getRootNode().elementFromPoint(...point)));
  });

test("the renderer finds the channel of each kind of host, and has no network or storage code", async () => {
  for (const channel of ["EngageHost", "ReactNativeWebView", "webkit.messageHandlers.EngageHost"]) {
    assert.deepEqual((await load({ channel })).messages, [{ type: "ready", version: 1 }]);
  }
  assert.match(HTML, /default-src 'none'/);
  assert.doesNotMatch(HTML, /\b(fetch|WebSocket|XMLHttpRequest|sendBeacon|localStorage|sessionStorage|indexedDB|cookie)\b/);
});

test("text_scale enlarges all text up to twice its size, and a rating still fits a small phone", async () => {
  const host = await load({ width: 320, height: 568 });
  await host.offer(SURVEY);
  const fontSizes = () => host.page.locator(".panel :is(h2, span, button)").evaluateAll((all) => all.map((one) => parseFloat(getComputedStyle(one).fontSize)));
  const normal = await fontSizes();
  for (const [text_scale, factor] of [[0.8, 1], [3.5, 2]]) {
    await host.send({ type: "configure", text_scale });
    assert.deepEqual(await fontSizes(), normal.map((size) => size * factor));
  }
  await host.fit();
  await shot(host.page, "webview-large-text");
  assert.ok(await host.page.locator(".body, .scale span").evaluateAll((all) => all.every((one) => one.scrollWidth <= one.clientWidth)));
  await host.rate(10);
  assert.ok(await isFullyVisible(host.page.getByRole("button", { name: "Send" })));
});

test("the guard against a double tap stays under the finger when the WebView changes its height", async () => {
  const host = await load();
  const { page } = host;
  await host.offer({ kind: "survey", questions: [MISSING, REASON] });
  await page.getByRole("checkbox", { name: "Speed" }).tap();
  const { x, y, width, height } = await page.getByRole("button", { name: "Next" }).boundingBox();
  const before = page.viewportSize().height;
  // The guard's timer must not end it, however slow the machine is.
  await page.evaluate(() => {
    window.setTimeout = () => 0;
  });
  await host.tap("Next");
  await host.fit();
  const shift = page.viewportSize().height - before;
  assert.ok(shift < -48, `${shift} px`);
  const target = await page.locator(".panel").evaluate((panel, point) => panel.getRootNode().elementFromPoint(...point).localName, [x + width / 2, y + height / 2 + shift]);
  assert.equal(target, "section");
});

test("a survey reports each step, and its thank-you message outlives a withdraw", async () => {
  const host = await load();
  await host.offer(SURVEY, { revision: 2 });
  await host.rate(7);
  await host.page.getByRole("textbox").fill("Speed");
  await host.tap("Send");
  await host.send({ type: "withdraw", ...KEY });
  await host.page.getByText("Thank you!").waitFor();
  await host.send({ type: "back" });
  await host.last("closed");
  assert.deepEqual(host.actions(), [
    { type: "shown", step: 0, title: SCORE.title, revision: 2 },
    { type: "step", step: 1, data: { score: 7, $lang: "en" }, revision: 2 },
    { type: "complete", step: 2, data: { score: 7, reason: "Speed", $lang: "en" }, revision: 2 },
    { type: "closed", revision: 2 },
  ]);
});

test("the back button stores the choices beside an empty write-in", async () => {
  const host = await load();
  await host.offer({ kind: "survey", questions: [MISSING] });
  for (const text of ["Speed", "Other"]) await host.page.getByText(text).tap();
  await host.send({ type: "back" });
  assert.deepEqual((await host.last("dismiss")).data?.missing, ["speed", "other"]);
});

test("a filled quota closes only an untouched survey, and a settled banner closes at its end", async () => {
  const host = await load();
  const filled = { type: "withdraw", ...KEY, reason: "moved", may_finish: true };
  await host.offer(SURVEY);
  await host.send(filled);
  await host.last("closed");
  await host.offer(SURVEY);
  await host.page.locator('input[value="7"]').tap();
  await host.send(filled);
  await host.tap("Next");
  assert.equal((await host.last("step")).data.score, 7);

  await host.offer({ kind: "banner", title: "Outage" }, { settle_on: "shown", ends_in_ms: 2 ** 32 });
  await host.page.evaluate(() => {
    const { now } = Date;
    Date.now = () => now() + 2 ** 32;
  });
  await host.last("closed");
});

test("a survey thanks the user only after a host with reports_saved has sent saved", async () => {
  const host = await load();
  await host.offer(SURVEY, { reports_saved: true, step: 2, data: { score: 7 } });
  await host.tap("Skip");
  await host.page.getByText("Your answer has not been sent yet.").waitFor();
  await host.send({ type: "saved", ...KEY });
  await host.page.getByText("Thank you!").waitFor();
});

test("a draft restores a survey in a new WebView, even if the engagement has no steps to ack", async () => {
  const options = { steps: 1, settle_on: "shown" };
  const first = await load();
  await first.offer(SURVEY, options);
  await first.rate(7);
  await first.page.getByRole("textbox").fill("Half a sent");
  const { draft } = await until("the typed text", () => first.messages.find((message) => message.draft?.input.reason));
  assert.deepEqual(first.actions(), [{ type: "shown", title: SCORE.title }]);

  const second = await load();
  await second.offer(SURVEY, { ...options, draft });
  await second.tap("Send");
  const { step, data } = await second.last("complete");
  assert.deepEqual({ step, data }, { step: 1, data: { score: 7, reason: "Half a sent", $lang: "en" } });
});

for (const way of ["progress", "a new offer"]) {
  test(`merged answers at a lower step replace the view's own, by ${way}`, async () => {
    const survey = { kind: "survey", lang: "en", questions: [..."abc"].map((id) => ({ id, type: "text", title: id })) };
    const host = await load();
    const answer = async (id, text, label) => {
      await host.page.getByRole("textbox", { name: id }).fill(text);
      await host.tap(label);
    };
    await host.offer(survey);
    await answer("a", "phone", "Next");
    await answer("b", "phone", "Next");
    const { draft } = await until("the last page", () => host.messages.find((message) => message.draft?.page === "c"));
    const data = { a: "laptop" };
    if (way === "progress") await host.send({ type: "progress", ...KEY, step: 1, data, overrules: true });
    else await host.offer(survey, { step: 2, data, draft });
    await answer("c", "phone", "Send");
    assert.deepEqual((await host.last("complete")).data, { a: "laptop", b: "phone", c: "phone", $lang: "en" });
  });
}

test("edits, progress, language and colour scheme change the open view and keep typed text", async () => {
  const host = await load();
  const { page } = host;
  await host.offer(SURVEY);
  await host.send({ type: "progress", ...KEY, step: 1, data: { score: 3 } });
  await page.getByRole("textbox").fill("Typed");
  await host.send({ type: "configure", language: "de-AT", color_scheme: "dark", style: { "--engage-accent": "rgb(0, 120, 80)" } });
  await page.getByRole("heading", { name: REASON.title.de }).waitFor();
  const background = (selector) => page.locator(selector).evaluate((element) => getComputedStyle(element).backgroundColor);
  assert.deepEqual([await background(".panel"), await background("[name=next]")], ["rgb(28, 30, 38)", "rgb(0, 120, 80)"]);

  for (const [revision, slot] of [[2, "corner"], [3, "center"]]) {
    await host.send({ type: "update", ...KEY, revision, payload: { ...SURVEY, slot, questions: [SCORE, { ...REASON, title: `Edit ${revision}` }] } });
    await page.getByRole("heading", { name: `Edit ${revision}` }).waitFor();
    assert.equal(await page.getByRole("textbox").inputValue(), "Typed");
  }
  await host.send({ type: "back" });
  await host.last("closed");
  assert.deepEqual(host.actions().slice(-2).map(({ type, step, data, revision }) => [type, step, data?.score, revision]), [
    ["dismiss", 1, 3, 3],
    ["closed", undefined, undefined, 3],
  ]);
  assert.equal(host.actions().filter(({ type }) => type === "closed").length, 1);
});

test("a link goes to the host only if its scheme is allowed, and never navigates", async () => {
  const host = await load();
  await host.send({ type: "configure", link_schemes: ["acme"] });
  const links = { "acme://settings": true, "/settings": true, "https://acme.example/a": true, "mailto:a@acme.example": true, "other://a": false, "javascript:alert(1)": false };
  for (const [href, isAllowed] of Object.entries(links)) {
    await host.offer({ ...BANNER, buttons: [{ text: "Go", href }] });
    await host.tap("Go");
    await host.last("closed");
    const expected = [{ type: "complete", step: 1, data: { button: 1 } }, ...(isAllowed ? [{ type: "open_url", url: href }] : []), { type: "closed" }];
    assert.deepEqual(host.actions().slice(1), expected);
    assert.deepEqual([host.page.url(), host.page.context().pages().length], ["about:blank", 1]);
  }
});

test("a branded view loads its images, yields to the host's style, and passes Markdown links to the host", async () => {
  const host = await load({ images: [LOGO, CHART] });
  const { page } = host;
  await serveImages(page);
  await host.send({ type: "configure", link_schemes: ["acme"], style: { "--engage-accent": "rgb(0, 120, 80)" } });
  const theme = { accent: "#ff0", background: "#fff9db", logo: LOGO };
  await host.offer({ ...BANNER, theme, image: { url: CHART }, format: "markdown", text: "Open the [**settings**](acme://settings)." });
  assert.deepEqual(await loadedImages(page), [true, true]);
  await shot(page, "webview-branded");
  const background = (selector) => page.locator(selector).evaluate((element) => getComputedStyle(element).backgroundColor);
  assert.deepEqual([await background(".panel"), await background("[name=button0]")], ["rgb(255, 249, 219)", "rgb(0, 120, 80)"]);
  await host.tap("settings");
  await host.last("open_url");
  assert.deepEqual([host.actions().slice(1), page.url()], [[{ type: "open_url", url: "acme://settings" }], "about:blank"]);
});

test("bad input gets an error, and a view that is not closable ignores the back button", async () => {
  const host = await load();
  const tour = { type: "offer", ...KEY, step: 1, steps: 1, payload: { kind: "tour", stops: [{ title: "A" }] } };
  for (const message of ["{", "null", { type: "offer" }, { type: "from_the_future" }, tour]) await host.send(message);
  await host.last("closed");
  assert.deepEqual(host.messages.map(({ type, code }) => code ?? type), ["ready", "bad_message", "bad_message", "bad_message", "unsupported_payload", "closed"]);

  await host.offer({ ...BANNER, title: "<img src=x onerror=alert(1)>", closable: false });
  await host.send({ type: "back" });
  await host.send({ type: "withdraw", id: "other", window: "w1" });
  await host.page.getByText("<img src=x").waitFor();
  assert.equal((await host.last("size")).closable, false);
  await host.send({ type: "withdraw", ...KEY });
  await host.last("closed");
  assert.deepEqual(host.actions().map(({ type }) => type), ["shown", "closed"]);
});

const VIEWS = {
  banner: BANNER,
  bottom: { kind: "banner", slot: "bottom", text: "Saved" },
  toast: { ...BANNER, kind: "toast" },
  modal: { ...BANNER, kind: "modal" },
  nps: SURVEY,
  ces: { kind: "survey", slot: "center", questions: [{ ...SCORE, score: "ces" }] },
  stars: { kind: "survey", slot: "bottom", questions: [{ id: "stars", type: "rating", look: "stars", to: 10, title: "How was it?" }] },
  choices: { kind: "survey", questions: [MISSING] },
};
const SCREENS = {
  small: [{ width: 320, height: 568 }, { top: 20, right: 0, bottom: 0, left: 0 }],
  notch: [{ width: 390, height: 844 }, { top: 47, right: 0, bottom: 34, left: 0 }],
  landscape: [{ width: 932, height: 600 }, { top: 0, right: 47, bottom: 21, left: 47 }],
};

for (const [screen, [viewport, insets]] of Object.entries(SCREENS)) {
  test(`every control is 44 px, inside the safe area, and visible at the reported size: ${screen}`, async () => {
    const host = await load(viewport);
    const { page } = host;
    await host.send({ type: "configure", insets, link_schemes: ["acme"] });
    for (const [name, payload] of Object.entries(VIEWS)) {
      await host.offer(payload);
      if (screen === "notch") await shot(page, `webview-${name}`);
      const { slot } = await host.last("size");
      const { height } = page.viewportSize();
      const [top, bottom] = [/top|center/.test(slot) ? insets.top : 0, slot === "top" ? 0 : insets.bottom];
      for (const control of await page.locator("button, a, label").all()) {
        const box = await control.boundingBox();
        const where = `${name}: ${await control.innerText()} at ${JSON.stringify(box)}`;
        assert.ok(box.width >= 44 && box.height >= 44, where);
        assert.ok(box.x >= insets.left && box.x + box.width <= viewport.width - insets.right, where);
        assert.ok(box.y >= top && box.y + box.height <= height - bottom, where);
        assert.ok(await isFullyVisible(control), where);
      }
    }
  });
}

for (const [screen, width, available] of [["portrait", 320, 260], ["landscape", 740, 150]]) {
  test(`the field and its button stay visible above the keyboard: ${screen}`, async () => {
    const host = await load({ width });
    const { page } = host;
    for (const slot of ["corner", "center", "bottom", "top"]) {
      for (const question of [{ ...REASON, text: "Every answer is read by the team that builds the product." }, MISSING]) {
        await host.offer({ kind: "survey", slot, title: "Feedback", questions: [question] });
        if (question === MISSING) await page.getByText("Other").tap();
        await host.fit();
        const field = page.getByRole("textbox");
        await field.tap();
        await host.send({ type: "configure", insets: { bottom: 0 } });
        await host.fit(available);
        await page.keyboard.type("abc");
        assert.equal(await field.inputValue(), "abc");
        assert.ok(await isFullyVisible(field), `${slot}: the field of ${question.id}`);
        assert.ok(await isFullyVisible(page.getByRole("button", { name: "Send" })), `${slot}: the button of ${question.id}`);
      }
    }
  });
}

test("a draft keeps a correction that the survey cannot ack", async () => {
  const options = { steps: 1, settle_on: "shown", data: { score: 3 } };
  const host = await load();
  await host.offer(SURVEY, options);
  await host.tap("Back");
  await host.fit();
  await host.rate(7);
  await host.page.getByRole("textbox").fill("Typed");
  const { draft } = await until("the typed text", () => host.messages.find((message) => message.draft?.input.reason));
  await host.offer(SURVEY, { ...options, draft });
  await host.tap("Send");
  assert.equal((await host.last("complete")).data.score, 7);
});

test("a survey with data of step 0 may finish after its quota is filled", async () => {
  const host = await load();
  await host.offer(SURVEY, { steps: 1, data: { score: 3 } });
  await host.send({ type: "withdraw", ...KEY, reason: "withdrawn", may_finish: true });
  await host.tap("Skip");
  await host.last("complete");
});

test("a locked view ignores and reports input until the host unlocks it", async () => {
  const host = await load();
  const { page } = host;
  await host.offer({ ...BANNER, kind: "modal" }, { urgent: true, locked: true });
  await page.getByRole("alertdialog").waitFor();
  await host.send({ type: "unlock", ...KEY, window: "another" });
  await host.send({ type: "update", ...KEY, revision: 2, payload: { ...BANNER, kind: "modal", title: "Maintenance on Monday" } });
  await page.locator(".panel:not(.arriving)").waitFor();
  for (const name of ["button0", "button1", "close"]) {
    const control = page.locator(`[name=${name}]`);
    assert.ok(await control.isDisabled(), name);
    const { x, y } = await control.boundingBox();
    await page.touchscreen.tap(x + 10, y + 10);
  }
  for (const key of ["Tab", "Enter", "Escape"]) await page.keyboard.press(key);
  await host.send({ type: "back" });
  await host.fit();
  const inputs = ["tap", "tap", "tap", "key", "key", "key"].map((kind) => ({ type: "input", kind, revision: 2 }));
  assert.deepEqual(host.actions().slice(1), inputs);

  host.messages.length = 0;
  await host.send({ type: "unlock", ...KEY });
  await host.tap("Later");
  await host.last("closed");
  assert.deepEqual(host.actions().map(({ type }) => type), ["dismiss", "closed"]);
});

test("a view stays locked when an edit changes its kind", async () => {
  const host = await load();
  await host.offer(BANNER, { urgent: true, locked: true });
  await host.send({ type: "update", ...KEY, revision: 2, payload: { ...SURVEY, questions: [REASON] } });
  assert.ok(await host.page.getByRole("textbox").isDisabled());
  await host.send({ type: "unlock", ...KEY });
  await host.page.getByRole("textbox").fill("Speed");
});

test("an urgent view is not locked for a host that cannot unlock it", async () => {
  const host = await load();
  await host.offer(BANNER, { urgent: true });
  await host.tap("Later");
  await host.last("dismiss");
});

/** Loads the renderer as it runs after Android's `WebView.pauseTimers()`. */
async function loadWithPausedTimers() {
  const host = await load();
  await host.page.evaluate("void (window.setTimeout = window.setInterval = window.MessageChannel = () => 0)");
  return host;
}

test("without timers, a button's link and request still come before closed", async () => {
  const host = await loadWithPausedTimers();
  await host.offer({ ...BANNER, kind: "modal", buttons: [{ text: "OK", href: "/plans", request: "feedback" }] });
  await host.tap("OK");
  await host.last("closed");
  assert.deepEqual(host.actions().map(({ type }) => type), ["shown", "complete", "request", "open_url", "closed"]);
});

test("without timers, a survey ends its double-tap guard, and reports answers that the host has not saved", async () => {
  const host = await loadWithPausedTimers();
  await host.offer({ ...SURVEY, closable: false }, { reports_saved: true });
  await host.rate(9);
  await host.page.locator(".panel:not(.shielded)").waitFor();
  await host.tap("Skip");
  await host.page.getByText("Close").waitFor();
  await host.fit();
  await host.tap("Close");
  await host.last("closed");
});
