// The ready-made views on a product's page: what people see of banners, toasts, modals and surveys, and what is said of it. The client is a stand-in that notes; ui-node.test.mjs has real ones.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, afterEach, before, test } from "node:test";
import { Ajv2020 as Ajv } from "ajv/dist/2020.js";
import { openBrowser } from "./lib/browser.mjs";
import { barriers } from "./lib/ui-axe.mjs";
import { examples } from "./lib/ui-manual.mjs";
import { openPage, said, startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const DESK = { width: 1280, height: 720 };

/** One tab for all tests: each begins with a page of its own in it. */
let browser, site, tab;

before(async () => {
  [browser, site] = await Promise.all([openBrowser(), startPages()]);
  tab = await browser.newPage();
});

afterEach(() => {
  assert.deepEqual(tab.faults?.splice(0), []);
});

after(async () => {
  await Promise.all([browser?.close(), site?.close()]);
});

const TITLE = { en: "How likely are you to recommend us?", de: "Würden Sie uns empfehlen?" };
const NPS = { id: "nps", type: "rating", score: "nps", title: TITLE, low: "Not likely", high: "Very likely", next: [{ min: 9, to: "end" }] };
const WHY = { id: "why", type: "text", title: "What is missing?", optional: true };
const SURVEY = { kind: "survey", questions: [NPS, WHY], thanks: "Thank you!" };
const BANNER = { kind: "banner", title: "Maintenance on Sunday", text: "From 6 to 8.", buttons: [{ text: "Details", href: "#status" }] };
const TOAST = { kind: "toast", title: "Your export is ready", buttons: [{ text: "Download" }, { text: "Later", does: "dismiss" }] };
const MODAL = { kind: "modal", title: "Reports can be scheduled", text: "Choose a day.", buttons: [{ text: "Choose" }] };

/** What the console's pages may do. */
const CONSOLE = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

test("a banner is said to be shown, takes no focus, and its button is the answer", async () => {
  const page = await open({ payload: BANNER });
  const banner = page.getByRole("region", { name: "Maintenance on Sunday" });
  await page.getByRole("status").getByText("Maintenance on Sunday. From 6 to 8.").waitFor({ state: "attached" });
  assert.deepEqual(await said(page), [["it", "shown"]]);
  assert.equal(await page.evaluate(() => document.activeElement.localName), "body");
  await banner.getByRole("link", { name: "Details" }).click();
  assert.deepEqual((await said(page)).at(-1), ["it", "complete", { button: 1 }]);
  await banner.waitFor({ state: "detached" });
});

test("nothing takes the screen from somebody who is writing an answer", async () => {
  const page = await open({ payload: { kind: "survey", questions: [WHY] } });
  await page.getByRole("textbox").fill("It is");
  await page.evaluate(([modal, banner]) => {
    offer(modal, { id: "modal", priority: 9 });
    offer(banner, { id: "beside" });
  }, [MODAL, BANNER]);
  await page.getByRole("region", { name: BANNER.title }).waitFor();
  assert.equal(await page.getByRole("dialog").count(), 0);
  await page.keyboard.type(" slow");
  assert.equal(await page.getByRole("textbox").inputValue(), "It is slow");
  await page.mouse.click(5, 5);
  await page.getByRole("dialog", { name: "Reports can be scheduled" }).waitFor();
});

test("a modal waits until somebody who types in a field of the app has paused", async () => {
  const page = await open({ html: "<main><h1>Title</h1><input id=own aria-label=Own></main>" });
  await page.locator("engage-view").first().waitFor({ state: "attached" });
  await page.locator("#own").focus();
  const focus = await page.evaluate((modal) => {
    own.dispatchEvent(new InputEvent("input", { bubbles: true }));
    offer(modal);
    return document.activeElement.id;
  }, MODAL);
  assert.equal(focus, "own");
  await page.getByRole("dialog", { name: "Reports can be scheduled" }).waitFor();
});

test("one thing stands in each slot, and the next one comes when it is closed", async () => {
  const page = await open({});
  await page.evaluate((banner) => {
    offer({ ...banner, title: "One" }, { id: "one" });
    offer({ ...banner, title: "Two" }, { id: "two" });
    offer({ ...banner, title: "Three", where: "/elsewhere/*" }, { id: "three", priority: 5 });
    offer({ ...banner, kind: "toast", slot: "top", title: "Urgent" }, { id: "urgent", priority: 9 });
    offer({ ...banner, kind: "toast", title: "Beside" }, { id: "beside" });
  }, BANNER);
  const titles = () => page.locator("engage-view h2").allTextContents();
  await until("two are there", async () => (await titles()).join() === "One,Beside");
  await page.getByRole("region", { name: "One" }).getByRole("button", { name: "Close" }).click();
  await until("the next one is there", async () => (await titles()).join() === "Beside,Urgent");
  await page.getByRole("region", { name: "Urgent" }).getByRole("button", { name: "Close" }).click();
  await until("the next one is there", async () => (await titles()).join() === "Beside,Two");
  await page.evaluate(() => history.pushState({}, "", "/elsewhere/deep"));
  await page.evaluate(() => deliveries.two.withdraw("withdrawn"));
  await until("it belongs here", async () => (await titles()).join() === "Beside,Three");
  await page.evaluate(() => history.pushState({}, "", "/"));
  await until("it doesn't belong here", async () => (await titles()).join() === "Beside");
  assert.deepEqual((await said(page)).filter(([id]) => id === "three"), [["three", "shown"]]);
});

test("a test or a more urgent banner hides a view, which returns with its input", async () => {
  const page = await open({ payload: { kind: "survey", questions: [WHY] } });
  const shows = (...titles) => until(`${titles} are open`, async () => `${(await page.locator("engage-view h2").allTextContents()).sort()}` === `${titles}`);
  const add = (id, payload, fields) => page.evaluate((call) => offer(...call), [{ ...payload, title: id }, { id, ...fields }]);
  const withdraw = (id) => page.evaluate((id) => deliveries[id].withdraw("withdrawn"), id);
  await page.getByRole("textbox").fill("Half a sent");
  await add("Sale", BANNER, { settleOn: "shown" });
  await add("Outage", BANNER, { priority: 9 });
  await add("Test", { ...TOAST, where: "/tested" }, { test: true, priority: -1 });
  await shows("Outage", WHY.title);
  await page.evaluate(() => history.pushState({}, "", "/tested"));
  await shows("Outage", "Test");
  await add("Test 2", TOAST, { test: true, priority: -2 });
  await shows("Outage", "Test 2");
  for (const id of ["Test", "Test 2", "Outage"]) await withdraw(id);
  await shows("Sale", WHY.title);
  assert.equal(await page.getByRole("textbox").inputValue(), "Half a sent");

  await withdraw("it");
  await add("Modal", MODAL);
  await shows("Modal", "Sale");
  await add("Test 3", BANNER, { test: true });
  await shows("Test 3");
  assert.deepEqual(await page.evaluate(() => [deliveries.Modal, deliveries.Sale].filter((one) => one.isDeferred)), []);
  await withdraw("Test 3");
  await shows("Modal", "Sale");
  assert.deepEqual((await said(page)).filter(([, word]) => word !== "shown"), []);
});

test("after a long sleep, a message whose end has passed stays only while the server can withdraw it", async () => {
  const page = await open({});
  const shows = (titles) => until(`${titles} are open`, async () => `${await page.locator("engage-view h2").allTextContents()}` === titles);
  await page.evaluate(() => {
    const endsAt = Date.now() + 2 ** 32;
    offer({ kind: "banner", title: "Settled" }, { id: "settled", settleOn: "shown", endsAt });
    offer({ kind: "toast", title: "Open" }, { id: "open", endsAt });
  });
  await shows("Settled,Open");
  await page.evaluate(() => {
    const { now } = Date;
    Date.now = () => now() + 2 ** 32;
  });
  await shows("Open");
  await page.evaluate(() => (client.state = { name: "waiting" }));
  await shows("");
  await page.evaluate(() => (client.state = { name: "open" }));
  await shows("Open");
  assert.deepEqual((await said(page)).slice(2), [["settled", "close"]]);
});

test("a click advances where that is asked for, and closing stores a selection but no unsent text", async () => {
  const choices = [{ id: "a", text: "Ads" }];
  const one = (id) => ({ id, type: "one", title: id, choices, other: true, advance: "click" });
  const page = await open({ payload: { kind: "survey", questions: [{ ...NPS, advance: "click" }, one("first"), one("second"), WHY] } });
  await page.locator('input[value="0"]').press("ArrowRight");
  assert.deepEqual(await said(page), [["it", "shown"]], "arrow keys only select");
  await page.locator('input[value="7"]').click();
  await page.getByRole("heading", { name: "first" }).waitFor();
  await page.getByText("Ads").click();
  await page.getByRole("heading", { name: "second" }).waitFor();
  await page.getByRole("radio", { name: "Other" }).click();
  await page.getByRole("textbox").fill("Unsent");
  await page.getByRole("button", { name: "Close" }).click();
  assert.deepEqual((await said(page)).slice(1), [
    ["it", "step", 1, { nps: 7, $lang: "en" }],
    ["it", "step", 2, { nps: 7, first: "a", $lang: "en" }],
    ["it", "dismiss", { nps: 7, first: "a", second: "other", $lang: "en" }],
  ]);

  await page.evaluate((survey) => offer(survey, { id: "zero" }), SURVEY);
  await page.locator('input[value="0"]').click();
  await page.getByRole("button", { name: "Close" }).click();
  assert.deepEqual((await said(page)).at(-1), ["zero", "dismiss", { nps: 0, $lang: "en" }]);
});

test("nothing comes up in a page that nobody sees", async () => {
  const page = await open({});
  await page.locator("engage-view").first().waitFor({ state: "attached" });
  await page.evaluate((toast) => {
    Object.defineProperty(document, "hidden", { value: true, configurable: true });
    offer(toast);
  }, TOAST);
  assert.deepEqual(await said(page), []);
  await page.evaluate(() => delete document.hidden);
  await page.getByRole("region", { name: TOAST.title }).waitFor();
  assert.deepEqual(await said(page), [["it", "shown"]]);
});

test("without a connection nothing comes up that another device may have shown meanwhile", async () => {
  const page = await open({ payload: { ...BANNER, title: "One" } });
  await page.evaluate(([banner, toast]) => {
    offer(banner, { id: "waiting" });
    offer({ ...toast, where: "/elsewhere" }, { id: "far" });
    client.state = { name: "waiting" };
    history.pushState({}, "", "/elsewhere");
  }, [BANNER, TOAST]);
  await page.getByRole("region", { name: "One" }).getByRole("button", { name: "Close" }).click();
  await page.evaluate(() => void dispatchEvent(new PopStateEvent("popstate")));
  assert.deepEqual(await said(page), [["it", "shown"], ["it", "dismiss"]]);
  await page.evaluate(() => void (client.state = { name: "open" }));
  for (const { title } of [BANNER, TOAST]) await page.getByRole("region", { name: title }).waitFor();
});

test("what is not repeated is drawn too, and said to be seen; a survey is not, whose answers would reach nobody", async () => {
  const page = await open({});
  await page.locator("engage-view").first().waitFor({ state: "attached" });
  await page.evaluate(([survey, banner, toast]) => {
    notice(survey, "survey");
    notice({ kind: "own" }, "own");
    notice({ ...toast, where: "/elsewhere" }, "far");
    notice(banner, "banner");
    notice({ ...banner, title: "Next" }, "next");
  }, [SURVEY, BANNER, TOAST]);
  await page.getByRole("region", { name: BANNER.title }).getByRole("button", { name: "Close" }).click();
  await page.getByRole("region", { name: "Next" }).getByRole("link", { name: "Details" }).click();
  await page.locator("engage-view .panel").waitFor({ state: "detached" });
  assert.deepEqual(await said(page), [["banner", "seen"], ["next", "seen"]]);
});

test("where the title is empty, the text is what names it", async () => {
  const page = await open({ payload: { kind: "banner", title: "", text: "Maintenance at 6" } });
  await page.getByRole("region", { name: "Maintenance at 6" }).waitFor();
  assert.equal(await page.locator("engage-view .body p").count(), 0, "it is there once");
});

test("where the app says that somebody looks, what comes is drawn, whatever the page says", async () => {
  const page = await open({});
  await page.evaluate((toast) => {
    Object.defineProperty(document, "hidden", { value: true, configurable: true });
    client.isVisible = () => true;
    offer(toast);
  }, TOAST);
  await page.getByRole("region", { name: TOAST.title }).waitFor();
});

test("a survey that ends by being shown is on the screen for the other tabs, and nothing is that waits for its page", async () => {
  const page = await open({ payload: { ...SURVEY, where: "/reports" }, settleOn: "shown" });
  const isOnScreen = () => page.evaluate(() => deliveries.it.isOnScreen);
  await until("it waits", async () => (await isOnScreen()) === false);
  await page.evaluate(() => history.pushState({}, "", "/reports"));
  await page.getByRole("region", { name: TITLE.en }).waitFor();
  assert.deepEqual([await isOnScreen(), await said(page)], [true, []]);
});

test("a modal blocks the page, holds the focus, and gives it back; nothing new comes up beside it", async () => {
  const page = await open({ html: "<main><h1>Title</h1><button id=own>Own</button></main>" });
  await page.locator("#own").focus();
  await page.evaluate(([modal, toast]) => (offer(modal), offer(toast, { id: "toast" })), [MODAL, TOAST]);
  const dialog = page.getByRole("dialog", { name: "Reports can be scheduled" });
  await dialog.waitFor();
  assert.equal(await focused(page), "Reports can be scheduled");
  for (const name of ["Choose", "Close"]) {
    await page.keyboard.press("Tab");
    assert.equal(await focused(page), name);
  }
  assert.deepEqual(await said(page), [["it", "shown"]]);
  await page.keyboard.press("Escape");
  await dialog.waitFor({ state: "detached" });
  assert.equal(await page.evaluate(() => document.activeElement.id), "own");
  await page.getByRole("region", { name: "Your export is ready" }).waitFor();
  assert.deepEqual(await said(page), [["it", "shown"], ["it", "dismiss"], ["toast", "shown"]]);
});

test("nothing comes up while the app has a modal of its own open", async () => {
  const page = await open({ html: "<main><h1>Title</h1><dialog id=own aria-label=Own><p>Own</p></dialog></main>" });
  await page.evaluate((toast) => (own.showModal(), offer(toast), 0), TOAST);
  assert.deepEqual(await said(page), []);
  await page.evaluate(() => own.close());
  await page.getByRole("region", { name: "Your export is ready" }).waitFor();
});

test("nothing new comes up while a library has a modal open, whichever way it says so; what it keeps closed in the page harms nothing", async () => {
  const ways = {
    drawer: "position:fixed;left:-300px;width:200px;height:100px",
    faded: "position:fixed;inset:0;opacity:0;pointer-events:none",
    behind: "position:fixed;inset:0;opacity:0;z-index:-1",
    thin: "width:0;overflow:hidden",
    shrunk: "position:fixed;inset:0;transform:scale(0)",
    none: "display:none",
    // It is open, and leaves the page to people.
    cookies: "position:fixed;right:0;bottom:0;width:200px;height:100px",
  };
  const css = `#root{position:relative} #root>div{position:fixed;inset:0} ${Object.entries(ways).map(([id, style]) => `#${id}{${style}}`).join(" ")}`;
  const closed = Object.keys(ways).map((id) => `<div id="${id}" role="dialog" aria-modal="true" aria-label="${id}">x</div>`).join("");
  const page = await open({ html: `<main><h1>Title</h1></main>${closed}<div role="dialog" aria-modal="true" aria-label="empty"></div>`, css });
  await page.locator("engage-view").first().waitFor({ state: "attached" });
  // As Headless UI has it: the dialog itself has no height.
  await page.evaluate((toast) => {
    const root = Object.assign(document.createElement("div"), { id: "root", role: "dialog", ariaModal: "true" });
    root.append(document.createElement("div"));
    document.body.append(root);
    offer(toast);
  }, TOAST);
  assert.deepEqual(await said(page), []);
  await page.evaluate(() => document.querySelector("#root").remove());
  await page.getByRole("region", { name: "Your export is ready" }).getByRole("button", { name: "Close" }).click();
  // A drawer, with what dims the page beside it.
  await page.evaluate((toast) => {
    const dim = Object.assign(document.createElement("div"), { id: "dim" });
    dim.style.cssText = "position:fixed;inset:0";
    document.body.append(dim);
    drawer.style.cssText = "left:0;z-index:1";
    offer(toast, { id: "drawer" });
  }, TOAST);
  assert.deepEqual((await said(page)).filter(([id]) => id === "drawer"), []);
  await page.evaluate(() => void (drawer.style.cssText = ""));
  await page.getByRole("region", { name: "Your export is ready" }).getByRole("button", { name: "Close" }).click();
  await page.evaluate(() => document.querySelector("#dim").remove());
  // As Radix has it: the page takes no pointer.
  await page.evaluate((toast) => {
    document.body.style.pointerEvents = "none";
    offer(toast, { id: "radix" });
  }, TOAST);
  assert.deepEqual((await said(page)).filter(([id]) => id === "radix"), []);
  await page.evaluate(() => void (document.body.style.pointerEvents = ""));
  await page.getByRole("region", { name: "Your export is ready" }).waitFor();
});

test("what has ended by being shown stays on its page, and doesn't come again to who has left it", async () => {
  const page = await open({});
  const go = (path) => page.evaluate((path) => history.pushState({}, "", path), path);
  await go("/reports");
  await page.evaluate(() => {
    offer({ kind: "banner", title: "Seen", where: "/reports/*" }, { id: "seen", settleOn: "shown" });
    offer({ kind: "toast", title: "Open", where: "/reports/*" }, { id: "open" });
  });
  const banner = page.getByRole("region", { name: "Seen" });
  await page.waitForFunction(() => deliveries.seen.state === "completed");
  await go("/reports/sales");
  await page.getByRole("region", { name: "Open" }).waitFor();
  assert.equal(await banner.count(), 1);
  await go("/home");
  await banner.waitFor({ state: "detached" });
  await go("/reports");
  await page.getByRole("region", { name: "Open" }).waitFor();
  assert.equal(await banner.count(), 0);
  assert.deepEqual((await said(page)).filter(([id]) => id === "seen"), [["seen", "shown"], ["seen", "close"]]);
});

test("what has ended by being shown doesn't come again with the browser's Back", async () => {
  const page = await open({ payload: BANNER, settleOn: "shown" });
  const banner = page.getByRole("region", { name: BANNER.title });
  await page.waitForFunction(() => deliveries.it.state === "completed");
  await page.evaluate((toast) => offer(toast, { id: "open" }), TOAST);
  // As it is told of a page that the browser has kept.
  await page.evaluate(() => void dispatchEvent(new PageTransitionEvent("pageshow", { persisted: true })));
  assert.deepEqual([await banner.count(), await page.getByRole("region", { name: TOAST.title }).count()], [0, 1]);
  assert.deepEqual((await said(page)).at(-1), ["it", "close"]);
});

test("a modal that may not be closed stays, whatever keys are pressed", async () => {
  const page = await open({ payload: { ...MODAL, closable: false } });
  const dialog = page.getByRole("dialog");
  await dialog.waitFor();
  assert.equal(await dialog.getByRole("button", { name: "Close" }).count(), 0);
  for (let press = 0; press < 3; press++) await page.keyboard.press("Escape");
  await dialog.getByRole("button", { name: "Choose" }).click();
  assert.deepEqual((await said(page)).at(-1), ["it", "complete", { button: 1 }]);
});

test("a survey is answered by keyboard alone, and each step says all answers", async () => {
  const page = await open({ payload: SURVEY });
  const survey = page.getByRole("region", { name: TITLE.en });
  await survey.waitFor();
  await tabTo(page, "0, Not likely");
  await page.keyboard.press("ArrowRight");
  for (let press = 0; press < 5; press++) await page.keyboard.press("ArrowRight");
  assert.equal(await page.getByRole("radio", { checked: true }).getAttribute("aria-label"), "6");
  assert.deepEqual(await said(page), [["it", "shown"]], "arrows choose, and send nothing");
  await page.keyboard.press("Enter");
  assert.equal(await focused(page), "What is missing?");
  assert.deepEqual((await said(page)).at(-1), ["it", "step", 1, { nps: 6, $lang: "en" }]);
  await page.keyboard.press("Tab");
  await page.keyboard.type("A dark mode");
  await tabTo(page, "Send");
  await page.keyboard.press("Enter");
  assert.deepEqual((await said(page)).at(-1), ["it", "complete", { nps: 6, why: "A dark mode", $lang: "en" }]);
  assert.equal(await focused(page), "Thank you!");
  await page.keyboard.press("Escape");
  await page.locator("engage-view .panel").waitFor({ state: "detached" });
  assert.equal((await said(page)).length, 3);
});

test("an answer may end a survey early, and what is skipped is null", async () => {
  const page = await open({ payload: SURVEY });
  await page.getByRole("radio", { name: "10, Very likely" }).check();
  await page.getByRole("button", { name: "Send" }).click();
  assert.deepEqual((await said(page)).at(-1), ["it", "complete", { nps: 10, $lang: "en" }]);
  await page.evaluate((survey) => offer(survey, { id: "again" }), SURVEY);
  assert.equal(await page.getByRole("region", { name: "Thank you!" }).count(), 1, "it holds the next one back");
  await page.getByRole("button", { name: "Close" }).first().click();
  await page.getByRole("radio", { name: "3" }).check();
  await page.getByRole("button", { name: "Next" }).click();
  await page.getByRole("button", { name: "Skip" }).click();
  assert.deepEqual((await said(page)).at(-1), ["again", "complete", { nps: 3, why: null, $lang: "en" }]);
});

const BRANCHES = {
  kind: "survey",
  questions: [
    { id: "use", type: "one", title: "What for?", choices: [{ id: "work", text: "Work" }, { id: "fun", text: "Fun" }], other: true, next: [{ is: ["fun"], to: "joy" }, { is: ["other"], to: "end" }] },
    { id: "job", type: "text", input: "email", title: "Your address at work?" },
    { id: "tools", type: "some", title: "With which tools?", choices: [{ id: "pen", text: "Pen" }, { id: "ink", text: "Ink" }, { id: "ear", text: "Ear" }], min: 2, max: 2 },
    { id: "joy", type: "rating", look: "stars", title: "How much fun?" },
    { id: "news", type: "info", title: "There is news", button: "Good" },
  ],
};

test("thanks stay as long as nothing waits for their place", async () => {
  const page = await open({ payload: SURVEY });
  const answer = async () => {
    await page.getByRole("radio", { name: "10" }).check();
    await page.getByRole("button", { name: /Next|Send/ }).click();
    await page.getByRole("heading", { name: "Thank you!" }).waitFor();
  };
  await answer();
  await page.evaluate((survey) => offer({ ...survey, questions: [{ ...survey.questions[0], title: "And the app?" }] }, { id: "next" }), SURVEY);
  await page.getByRole("heading", { name: "And the app?" }).waitFor();
  assert.equal(await page.getByRole("heading", { name: "Thank you!" }).count(), 0, "it is there instead");
});

test("who goes back and takes another way keeps the answers that are still on it, and no others", async () => {
  const choices = ["x", "y"].map((id) => ({ id, text: `To ${id}` }));
  const text = (id, next = []) => ({ id, type: "text", title: id, next });
  for (const [next, kept] of [[[], { c: "Later" }], [[{ to: "d" }], {}]]) {
    const first = { id: "a", type: "one", title: "a", choices, next: [{ is: ["x"], to: "c" }] };
    const page = await open({ payload: { kind: "survey", questions: [first, text("b", next), text("c"), text("d")] } });
    const press = (name) => page.getByRole("button", { name }).click();
    await page.getByRole("radio", { name: "To x" }).check();
    await press("Next");
    await page.getByRole("textbox").fill("Later");
    for (const name of ["Next", "Back", "Back"]) await press(name);
    await page.getByRole("radio", { name: "To y" }).check();
    await press("Next");
    await page.getByRole("region", { name: "b" }).waitFor();
    assert.deepEqual((await said(page)).at(-1), ["it", "step", 3, { a: "y", ...kept, $lang: "en" }]);
  }
});

test("an answer that was corrected on another device stays so", async () => {
  const questions = [{ ...BRANCHES.questions[0], next: [] }, WHY];
  const page = await open({ payload: { kind: "survey", questions }, nextStep: 2, data: { use: "other", "use.other": "Both" } });
  await page.getByRole("textbox").fill("A dark mode");
  await page.evaluate(() => deliveries.it.progress(2, { use: "fun", $lang: "de" }));
  await page.getByRole("button", { name: "Send" }).click();
  assert.deepEqual((await said(page)).at(-1), ["it", "complete", { use: "fun", why: "A dark mode", $lang: "en" }]);
});

test("after going back, a survey goes the other way, and steps never go back", async () => {
  const page = await open({ payload: BRANCHES });
  const next = () => page.getByRole("button", { name: "Next" }).click();
  await page.getByRole("radio", { name: "Fun" }).check();
  await next();
  assert.deepEqual((await said(page)).at(-1), ["it", "step", 3, { use: "fun", $lang: "en" }], "a jump says the step before its target");
  await page.getByRole("radio", { name: "4" }).check();
  await next();
  await page.getByRole("button", { name: "Back" }).click();
  assert.ok(await page.getByRole("radio", { name: "4" }).isChecked());
  await page.getByRole("button", { name: "Back" }).click();
  await page.getByRole("radio", { name: "Work" }).check();
  await next();
  assert.deepEqual((await said(page)).at(-1), ["it", "step", 4, { use: "work", joy: 4, $lang: "en" }]);
  await page.getByRole("textbox").fill("nobody");
  await next();
  await page.getByRole("alert").filter({ hasText: "@" }).waitFor();
  await page.getByRole("textbox").fill("ann@example.com");
  await next();
  await page.getByRole("checkbox", { name: "Pen" }).check();
  await next();
  await page.getByText("Choose at least 2.").waitFor();
  await page.getByRole("checkbox", { name: "Ear" }).check();
  await next();
  assert.ok(await page.getByRole("radio", { name: "4" }).isChecked(), "what was said in a branch is there when it leads here again");
  await page.getByRole("radio", { name: "5" }).check();
  await next();
  await page.getByRole("button", { name: "Good" }).click();
  const answers = { use: "work", job: "ann@example.com", tools: ["pen", "ear"], joy: 5, news: "clicked", $lang: "en" };
  assert.deepEqual((await said(page)).at(-1), ["it", "complete", answers]);
});

test("own words go with the choice that has none", async () => {
  const page = await open({ payload: BRANCHES });
  assert.equal(await page.getByRole("textbox").count(), 0);
  await page.getByRole("radio", { name: "Other" }).check();
  await page.getByRole("textbox", { name: "Other" }).fill("  Both  ");
  await page.keyboard.press("Enter");
  assert.deepEqual((await said(page)).at(-1), ["it", "complete", { use: "other", "use.other": "Both", $lang: "en" }]);
});

test("blanks are no answer to a question that needs one", async () => {
  const page = await open({ payload: { kind: "survey", questions: [{ ...WHY, optional: false }] } });
  await page.getByRole("textbox").fill("  ");
  await page.getByRole("button", { name: "Send" }).click();
  await page.getByRole("alert").filter({ hasText: /./ }).waitFor();
  await page.getByRole("textbox").fill(" Speed ");
  await page.getByRole("button", { name: "Send" }).click();
  assert.deepEqual(await said(page), [["it", "shown"], ["it", "complete", { why: "Speed", $lang: "en" }]]);
});

test("what is no number is not taken for no answer", async () => {
  const page = await open({ payload: { kind: "survey", questions: [{ ...WHY, input: "number" }] } });
  const field = page.getByRole("textbox");
  await field.focus();
  await page.keyboard.type("5-10");
  await page.getByRole("button", { name: "Send" }).click();
  await page.getByRole("alert").filter({ hasText: /./ }).waitFor();
  assert.equal(await field.inputValue(), "5-10", "it still stands there");
  assert.deepEqual(await said(page), [["it", "shown"]]);
  await page.keyboard.press("Backspace");
  await page.keyboard.press("Backspace");
  await page.keyboard.press("Backspace");
  await page.getByRole("button", { name: "Send" }).click();
  assert.deepEqual((await said(page)).at(-1), ["it", "complete", { why: "5", $lang: "en" }]);
});

test("own words that were taken back are gone, also for who goes back", async () => {
  const page = await open({ payload: { kind: "survey", questions: [{ ...WHY, id: "first" }, BRANCHES.questions[0]] }, nextStep: 2, data: { first: "Hello" } });
  await page.getByRole("radio", { name: "Other" }).check();
  const own = page.getByRole("textbox", { name: "Other" });
  await own.fill("Both");
  await page.getByRole("button", { name: "Back" }).click();
  await page.getByRole("button", { name: "Next" }).click();
  assert.equal(await own.inputValue(), "Both");
  await own.fill("");
  await page.getByRole("button", { name: "Back" }).click();
  await page.getByRole("button", { name: "Next" }).click();
  assert.equal(await own.inputValue(), "");
});

test("a survey goes on where another device left it, and may go back from there", async () => {
  const page = await open({ payload: SURVEY, nextStep: 2, data: { nps: 6, $lang: "de" } });
  await page.getByRole("region", { name: "What is missing?" }).waitFor();
  await page.getByRole("button", { name: "Back" }).click();
  assert.ok(await page.getByRole("radio", { name: "6" }).isChecked());
  await page.getByRole("radio", { name: "7" }).check();
  await page.getByRole("button", { name: "Next" }).click();
  assert.deepEqual((await said(page)).at(-1), ["it", "step", 1, { nps: 7, $lang: "en" }]);
});

test("who goes back loses no answer, and comes back to the first question that has none", async () => {
  const questions = ["One", "Two", "Three"].map((title) => ({ id: title.toLowerCase(), type: "text", title, optional: title === "Two" }));
  const payload = { kind: "survey", questions };
  const page = await open({ payload });
  const press = (name) => page.getByRole("button", { name }).click();
  const isAt = (name) => page.getByRole("region", { name }).waitFor();
  for (const words of ["First", "Second"]) {
    await page.getByRole("textbox").fill(words);
    await press("Next");
  }
  await press("Back");
  await press("Back");
  await page.getByRole("textbox").fill("Changed");
  await press("Next");
  const answers = { one: "Changed", two: "Second", $lang: "en" };
  assert.deepEqual((await said(page)).at(-1), ["it", "step", 2, answers]);
  await press("Back");
  await press("Close");
  assert.deepEqual((await said(page)).at(-1), ["it", "dismiss", answers], "also who closes it at an earlier one");

  const comeBack = (id, data) => page.evaluate(([payload, id, data]) => offer(payload, { id, data, nextStep: 3 }), [payload, id, data]);
  await comeBack("whole", answers);
  await isAt("Three");
  await press("Back");
  assert.equal(await page.getByRole("textbox").inputValue(), "Second");
  await press("Close");
  await comeBack("skipped", { one: "First", two: null });
  await isAt("Three");
  await press("Close");
  await comeBack("partly", { one: "First" });
  await isAt("Two");
  await press("Skip");
  await page.getByRole("textbox").fill("Third");
  await press("Send");
  assert.deepEqual((await said(page)).at(-1), ["partly", "complete", { one: "First", two: null, three: "Third", $lang: "en" }]);
});

test("an edit is drawn, and what was typed stays, with the caret in it", async () => {
  const page = await open({ payload: SURVEY, nextStep: 2, data: { nps: 6 } });
  await page.getByRole("textbox").fill("A dark mode");
  await page.keyboard.press("Home");
  await page.evaluate((survey) => deliveries.it.update({ ...survey, questions: [survey.questions[0], { ...survey.questions[1], title: "What do you miss?" }] }), SURVEY);
  await page.getByRole("region", { name: "What do you miss?" }).waitFor();
  await page.keyboard.type("Maybe ");
  assert.equal(await page.getByRole("textbox").inputValue(), "Maybe A dark mode", "the blank at the end of what was typed counts");
  await page.keyboard.press("End");
  await page.keyboard.type(" ");
  await page.evaluate((survey) => deliveries.it.update(survey), SURVEY);
  await page.keyboard.type("too ");
  assert.equal(await page.getByRole("textbox").inputValue(), "Maybe A dark mode too ");
  await page.evaluate((modal) => deliveries.it.update(modal), MODAL);
  await page.getByRole("dialog", { name: "Reports can be scheduled" }).waitFor();
  await page.evaluate(() => deliveries.it.withdraw("withdrawn"));
  await page.locator("engage-view .panel").waitFor({ state: "detached" });
});

test("after an edit, what was typed stays with its question, and questions that are gone hold nobody up", async () => {
  const text = (id) => ({ id, type: "text", title: `About ${id}`, optional: true });
  const page = await open({ payload: { kind: "survey", questions: ["a", "b", "c", "d"].map(text) }, nextStep: 3, data: { a: "First", b: "Second" } });
  const edit = (ids) => page.evaluate((questions) => deliveries.it.update({ kind: "survey", questions }), ids.map(text));
  const isAt = (id) => page.getByRole("region", { name: `About ${id}` }).waitFor();
  const words = () => page.getByRole("textbox").inputValue();
  await page.getByRole("textbox").fill("Third");
  await edit(["new", "b", "c", "d"]);
  await isAt("c");
  assert.equal(await words(), "Third");
  await page.getByRole("button", { name: "Back" }).click();
  await isAt("b");
  assert.equal(await page.getByRole("button", { name: "Back" }).count(), 0, "the one before it is gone");
  await page.getByRole("button", { name: "Next" }).click();
  await isAt("c");
  await page.getByRole("textbox").focus();
  await edit(["b", "d"]);
  await isAt("d");
  assert.deepEqual([await words(), await focused(page)], ["", "About d"], "who goes on typing doesn't type into another question");
  await edit(["d"]);
  await page.getByRole("textbox").fill("Fourth");
  await page.getByRole("button", { name: "Send" }).click();
  assert.deepEqual((await said(page)).at(-1), ["it", "complete", { d: "Fourth", $lang: "en" }]);
});

test("an edit that can't be drawn makes it the app's, and one that can brings it up", async () => {
  const page = await open({});
  await page.evaluate((survey) => {
    window.given = [];
    showing.stop();
    window.showing = kit.show(client, { other: ({ payload }) => given.push(payload) });
    offer(survey);
  }, SURVEY);
  const survey = page.getByRole("region", { name: TITLE.en });
  await survey.waitFor();
  await page.evaluate(() => deliveries.it.update({ kind: "survey", questions: [] }));
  await survey.waitFor({ state: "detached" });
  await page.evaluate(() => deliveries.it.update({ kind: "own" }));
  await page.evaluate((survey) => deliveries.it.update(survey), SURVEY);
  await survey.getByRole("button", { name: "Close" }).click();
  await survey.waitFor({ state: "detached" });
  assert.deepEqual(await page.evaluate(() => given), [{ kind: "survey", questions: [] }]);
  await page.evaluate((banner) => deliveries.it.update(banner), BANNER);
  assert.equal(await page.locator("engage-view .panel").count(), 0, "what is over stays so");
});

test("what was chosen and not sent is there again when a long loss of the line took the survey away", async () => {
  const questions = [{ id: "why", type: "one", title: "Why?", choices: [{ id: "price", text: "The price" }, { id: "slow", text: "It is slow" }], other: true }, { ...WHY, id: "last" }];
  const payload = { kind: "survey", questions: [{ ...WHY, id: "first" }, ...questions] };
  const page = await open({ payload, nextStep: 2, data: { first: "Hello" } });
  await page.getByRole("radio", { name: "Other" }).check();
  await page.locator("engage-view .own").fill("The colours");
  await page.evaluate(() => deliveries.it.withdraw("moved"));
  await page.locator("engage-view .panel").waitFor({ state: "detached" });
  await page.evaluate((survey) => offer(survey, { nextStep: 2, data: { first: "Hello" } }), payload);
  await page.getByRole("button", { name: "Next" }).click();
  const [, , , answers] = (await said(page)).at(-1);
  assert.deepEqual([answers.why, answers["why.other"], answers.first], ["other", "The colours", "Hello"]);
});

test("what doesn't fit into 4 KiB can't be typed, in any language", async () => {
  const payload = { kind: "survey", questions: [1, 2, 3].map((n) => ({ id: `q${n}`, type: "text", max: 1000, title: `Question ${n}` })) };
  const page = await open({ payload });
  for (const button of ["Next", "Next", "Send"]) {
    await page.getByRole("textbox").fill("说".repeat(1000));
    await page.getByRole("button", { name: button }).click();
  }
  const [, , answers] = (await said(page)).at(-1);
  const bytes = Buffer.byteLength(JSON.stringify(answers));
  assert.ok(bytes <= 4096 && bytes > 4000, `${bytes} bytes`);
  assert.deepEqual([answers.q1.length, answers.q3.length > 0], [1000, true]);
});

test("a full field keeps its text and caret, and rejects only the new input", async () => {
  const payload = { kind: "survey", questions: ["good", "bad"].map((id) => ({ id, type: "text", max: 1000, title: id })) };
  const page = await open({ payload, nextStep: 2, data: { good: "あ".repeat(900) } });
  const field = page.getByRole("textbox");
  await field.fill("かきくけこ".repeat(200));
  const full = await field.inputValue();
  const state = () => field.evaluate(({ value, selectionStart }) => [value, selectionStart]);
  await page.keyboard.press("Control+Home");
  await page.keyboard.press("Delete");
  await page.keyboard.insertText("新😀しい");
  assert.deepEqual(await state(), [`新${full.slice(1)}`, 1]);
  assert.equal(await page.getByRole("alert").textContent(), "Maximum length reached. The limit is 454 characters.");

  const input = await page.context().newCDPSession(page);
  await input.send("Input.imeSetComposition", { text: "にほん", selectionStart: 3, selectionEnd: 3 });
  assert.deepEqual(await state(), [`新にほん${full.slice(1)}`, 4], "a composition is not interrupted");
  await input.send("Input.insertText", { text: "日本" });
  assert.deepEqual(await state(), [`新${full.slice(1)}`, 1]);
});

test("a waiting view obeys when, and appears in the page's current language with its messages", async () => {
  const page = await open({ payload: TOAST });
  await page.getByRole("region", { name: TOAST.title }).waitFor();
  await page.evaluate((survey) => offer(survey, { id: "survey" }), SURVEY);
  await page.evaluate((banner) => {
    client.allows = ({ id }) => id === "allowed";
    notice(banner, "notice");
    deliveries.it.withdraw("withdrawn");
    offer({ ...banner, title: "Allowed", slot: "bottom" }, { id: "allowed", priority: -1 });
  }, BANNER);
  await page.getByRole("region", { name: "Allowed" }).waitFor();
  assert.deepEqual(await said(page), [["it", "shown"], ["allowed", "shown"]]);
  assert.ok(await page.evaluate(() => deliveries.survey.isDeferred));

  await page.evaluate(() => {
    document.documentElement.lang = "de";
    client.allows = () => true;
  });
  await page.getByRole("region", { name: BANNER.title }).waitFor();
  await page.getByRole("region", { name: TITLE.de }).getByRole("button", { name: "Weiter" }).click();
  assert.equal(await page.getByRole("alert").textContent(), "Bitte diese Frage beantworten.");
});

test("texts come in the person's language, written in its direction", async () => {
  const title = { en: "Hello", "pt-BR": "Olá", he: "שלום" };
  const page = await open({ payload: { kind: "toast", title, lang: "en" }, show: { lang: "he-IL" } });
  const toast = page.getByRole("region", { name: "שלום" });
  await toast.waitFor();
  assert.deepEqual(await toast.evaluate(({ lang, dir }) => [lang, dir]), ["he", "rtl"]);
  const { x, width } = await toast.boundingBox();
  assert.ok(x < 40 && x + width < DESK.width / 2, "its corner is the other one");
  await toast.getByRole("button", { name: "סגירה" }).click();
  const other = await open({ payload: { kind: "toast", title, lang: "pt-BR" }, lang: "fr" });
  await other.getByRole("region", { name: "Olá" }).waitFor();
});

test("payloads full of markup are text, and no link runs code", async () => {
  const evil = `<img src=x onerror="window.hacked=1"><script>window.hacked=1</script>"'>`;
  const page = await open({ payload: { kind: "modal", title: evil, text: evil, buttons: [{ text: evil, href: "java\nscript:window.hacked=1" }, { text: "b", href: "data:text/html,x" }] } });
  const dialog = page.getByRole("dialog");
  assert.equal(await dialog.getByRole("heading").textContent(), evil);
  assert.equal(await dialog.locator("a,img,script").count(), 0);
  await dialog.getByRole("button").first().click();
  await page.evaluate((evil) => offer({ kind: "survey", questions: [{ id: "a", type: "one", title: evil, low: evil, choices: [{ id: evil, text: evil }, { id: "b", text: evil }] }], thanks: evil }), evil);
  await page.getByRole("radio").first().check();
  await page.getByRole("button", { name: "Send" }).click();
  await page.getByRole("heading", { name: evil }).waitFor();
  assert.equal(await page.evaluate(() => window.hacked), undefined);
});

test("what can't be drawn is the app's, untouched, and payloads that make no sense break nothing", async () => {
  const odd = [null, 7, "text", [], {}, { kind: "own", title: "x" }, { kind: "toString", title: "x" }, { kind: "survey" }, { kind: "survey", questions: [{ id: "a", type: "film", title: "x" }] }, { kind: "survey", questions: [null] },
    { kind: "survey", questions: [{ id: "a", type: "one", title: "x" }] }, { kind: "banner" }, { kind: "banner", title: 5 }, { kind: "tour", stops: [] }];
  const page = await open({});
  const given = await page.evaluate((odd) => {
    const given = [];
    showing.stop();
    kit.show(client, { other: ({ payload }) => given.push(payload) });
    odd.forEach((payload, at) => offer(payload, { id: `odd${at}` }));
    return given;
  }, odd);
  assert.deepEqual(given, odd);
  assert.deepEqual(await said(page), []);
  await page.evaluate(() => offer({ kind: "toast", title: "x", text: 9, slot: "moon", buttons: "none", where: 3, lang: {}, closable: 0 }));
  await page.getByRole("region", { name: "x" }).waitFor();
});

test("a page's styles and shortcuts don't reach the views", async () => {
  const css = `* { all: unset !important; display: block !important; color: red !important; font-size: 40px !important; opacity: .1 !important; transform: rotate(20deg) !important } engage-view { display: none !important } html { font-size: 4px }`;
  const looks = (page) => page.getByRole("region", { name: TITLE.en }).evaluate((panel) => [...panel.querySelectorAll("*")].map((element) => [element.localName, JSON.stringify(element.getBoundingClientRect()), getComputedStyle(element).color]));
  const hostile = await looks(await open({ payload: SURVEY, css }));
  const page = await open({ payload: SURVEY });
  assert.deepEqual(hostile, await looks(page));
  await page.evaluate(() => addEventListener("keydown", () => (window.wasHeard = true)));
  await page.getByRole("radio", { name: "5" }).focus();
  await page.keyboard.press("j");
  assert.equal(await page.evaluate(() => window.wasHeard), undefined);
});

test("a view that is stopped goes, and another show draws it again", async () => {
  const page = await open({ payload: SURVEY });
  await page.getByRole("radio", { name: "5" }).waitFor();
  await page.evaluate(() => (showing.stop(), 0));
  assert.equal(await page.locator("engage-view").count(), 0);
  await page.evaluate(() => void kit.show(client));
  await page.getByRole("radio", { name: "5" }).waitFor();
});

test("an app that exchanges all that is in its page takes nothing away", async () => {
  const page = await open({ payload: TOAST });
  await page.evaluate((modal) => offer(modal, { id: "modal" }), MODAL);
  for (const panel of [page.getByRole("region", { name: "Your export is ready" }), page.getByRole("dialog", { name: "Reports can be scheduled" })]) {
    await panel.waitFor();
    await page.evaluate(() => document.querySelectorAll("body > *, engage-view").forEach((element) => element.remove()));
    await panel.waitFor();
  }
  await page.getByRole("dialog").getByRole("button", { name: "Choose" }).click();
  await page.getByRole("region").getByRole("button", { name: "Later" }).click();
});

test("long questions scroll, and the way on stays in sight", async () => {
  const choices = Array.from({ length: 20 }, (_, at) => ({ id: `c${at}`, text: `Choice ${at}` }));
  const page = await open({ payload: { kind: "survey", questions: [{ id: "a", type: "some", title: "Which ones?", choices }] }, viewport: { width: 360, height: 500 } });
  const next = page.getByRole("button", { name: "Send" });
  await next.waitFor();
  const { y, height } = await next.boundingBox();
  assert.ok(y + height <= 500);
  await page.getByRole("checkbox", { name: "Choice 19" }).check();
  await next.click();
  assert.deepEqual((await said(page)).at(-1), ["it", "complete", { a: ["c19"], $lang: "en" }]);
});

/** Whether somebody sees all of it: it is in sight, and nothing lies over it. */
const isSeen = (part) =>
  part.evaluate((it) => {
    const { left, right, top, bottom } = it.getBoundingClientRect();
    const inside = [[left + 1, top + 1], [right - 1, bottom - 1]];
    return inside.every(([x, y]) => y > 0 && y < innerHeight && it.contains(it.getRootNode().elementFromPoint(x, y)));
  });

test("what is wrong with an answer is seen beside the button that was pressed, however long the list is", async () => {
  const choices = Array.from({ length: 20 }, (_, at) => ({ id: `c${at}`, text: `Choice ${at}` }));
  const payload = { kind: "survey", slot: "center", questions: [{ id: "a", type: "some", title: "Which ones?", choices }, WHY] };
  for (const viewport of [{ width: 1000, height: 700 }, { width: 640, height: 360 }]) {
    const page = await open({ payload, viewport });
    await page.getByRole("button", { name: "Next" }).click();
    const fault = page.getByRole("alert");
    assert.equal(await fault.textContent(), "Choose at least 1.");
    assert.ok(await isSeen(fault), `${viewport.height} px`);
    await page.getByRole("checkbox", { name: "Choice 3" }).check();
    assert.equal(await fault.count(), 0, "it goes with the first answer");
  }
});

test("a link without words of its own opens, and the button beside it goes on", async () => {
  const page = await open({ payload: { kind: "survey", questions: [{ id: "more", type: "info", title: "Read our handbook", href: "#handbook" }] } });
  await page.getByRole("region", { name: "Read our handbook" }).waitFor();
  assert.deepEqual(await page.locator("engage-view .foot .button").allTextContents(), ["Open", "Send"]);
});

test("at 400 %, or on a phone held sideways, all of a question can be read", async () => {
  const viewport = { width: 340, height: 157 };
  const page = await open({ payload: { kind: "survey", questions: [WHY, { ...WHY, id: "more" }, { ...WHY, id: "last", title: "What else?" }] }, nextStep: 2, data: { why: "Hello" }, viewport });
  for (const part of [page.getByRole("heading", { name: WHY.title }), page.getByRole("textbox"), ...["Back", "Skip", "Next"].map((name) => page.getByRole("button", { name }))]) {
    await page.locator("engage-view .panel:not(.arriving)").waitFor();
    const isWhole = await part.evaluate((it) => {
      it.scrollIntoView({ block: "nearest" });
      const { left, top, bottom, width } = it.getBoundingClientRect();
      return [top + 2, bottom - 2].every((y) => it.contains(it.getRootNode().elementFromPoint(left + width / 2, y)));
    });
    assert.ok(isWhole, await part.evaluate((it) => it.outerHTML));
  }
  await page.getByRole("textbox").fill("A dark mode");
  await page.getByRole("button", { name: "Next" }).click();
  assert.deepEqual((await said(page)).at(-1), ["it", "step", 2, { why: "Hello", more: "A dark mode", $lang: "en" }]);
  assert.ok((await page.getByRole("heading", { name: "What else?" }).boundingBox()).y > 0, "the next question begins at its beginning");
});

test("a preview stands where it is put, takes no focus, and tells what is answered, under the console's policy", async () => {
  const page = await open({ policy: CONSOLE, html: "<main><h1>Title</h1><input id=field aria-label=Field><div id=there></div></main>" });
  await page.locator("#field").focus();
  for (const payload of [BANNER, TOAST, MODAL, SURVEY]) {
    await page.evaluate((payload) => {
      window.answers = [];
      window.drawn?.stop();
      window.drawn = kit.preview(there, payload, { lang: "de", onAnswer: (data) => answers.push(data) });
    }, payload);
    assert.equal(await page.evaluate(() => document.activeElement.id), "field");
    assert.ok(await page.locator("#there .panel").evaluate((panel) => getComputedStyle(panel).position === "relative" && there.offsetHeight >= panel.offsetHeight));
  }
  await page.getByRole("region", { name: TITLE.de }).getByRole("radio", { name: "9" }).check();
  await page.getByRole("button", { name: "Senden" }).click();
  await page.getByRole("button", { name: "Schließen" }).first().click();
  assert.deepEqual(await page.evaluate(() => answers), [{ nps: 9, $lang: "de" }]);
  await page.getByRole("region", { name: TITLE.de }).waitFor();
  assert.deepEqual(await said(page), []);
  await page.evaluate(() => (drawn.stop(), kit.preview(there, { kind: "survey" }), 0));
  assert.equal(await page.locator("#there > *").count(), 0);
  const choices = ["a", "b"].map((id) => ({ id, text: "" }));
  await page.evaluate((payload) => void kit.preview(there, payload), { kind: "survey", questions: [{ id: "a", type: "one", title: "", choices }] });
  assert.ok(await page.locator("#there .body").evaluate((body) => body.scrollHeight <= body.clientHeight), "choices without words yet are whole");
});

test("what the manual shows fits the schema, and is drawn", async () => {
  const schema = JSON.parse(await readFile(new URL("../../web/engagement.schema.json", import.meta.url), "utf8"));
  const fits = new Ajv({ strict: false }).compile(schema);
  const page = await open({ html: '<main><h1>Reports</h1><button id="export">Export</button></main>', show: {} });
  await page.evaluate(() => history.pushState({}, "", "/reports/sales"));
  assert.equal(examples.length, 5);
  for (const { payload } of examples) {
    assert.ok(fits(payload), JSON.stringify(fits.errors));
    await page.evaluate((payload) => offer(payload), payload);
    const title = payload.title ?? (payload.questions ?? payload.stops)[0].title;
    await page.getByRole("heading", { name: title.en ?? title }).waitFor();
    await page.evaluate(() => deliveries.it.withdraw("withdrawn"));
  }
});

test("a preview of a banner looks as on a screen of that width, whatever the window is", async () => {
  const page = await open({ html: "<main><h1>Title</h1><div id=there></div></main>", css: "#there { width: 370px } #there.wide { width: 900px }" });
  await page.evaluate((banner) => void kit.preview(there, banner), BANNER);
  const direction = () => page.locator("#there .line").evaluate((line) => getComputedStyle(line).flexDirection);
  const title = page.locator("#there h2");
  assert.equal(await direction(), "column");
  assert.ok((await title.boundingBox()).x - (await page.locator("#there .panel").boundingBox()).x <= 20, "no room is lost beside it");
  await page.evaluate(() => there.classList.add("wide"));
  assert.equal(await direction(), "row");
  await page.evaluate(() => (there.className = "", there.style.cssText = "width: auto; display: inline-block"));
  assert.ok((await page.locator("#there .panel").boundingBox()).width > 300, "a place that is as wide as what is in it has some width");
});

const SIZES = { phone: { width: 360, height: 640 }, desk: { width: 1440, height: 900 } };
const ALL = { banner: BANNER, toast: TOAST, modal: MODAL, nps: SURVEY, center: { ...SURVEY, slot: "center" }, bottom: { ...BRANCHES, slot: "bottom" }, faces: { kind: "survey", questions: [{ id: "a", type: "rating", look: "faces", title: "How is it?", optional: true }] }, text: { kind: "survey", questions: [WHY] } };

for (const [size, viewport] of Object.entries(SIZES)) {
  test(`every kind is whole, and without barriers: ${size}`, async () => {
    const page = await open({ viewport });
    for (const [name, payload] of Object.entries(ALL)) {
      await page.evaluate((payload) => offer(payload), payload);
      const panel = page.locator("engage-view .panel");
      await panel.waitFor();
      const { x, y, width, height } = await panel.boundingBox();
      assert.ok(x >= 0 && y >= 0 && x + width <= viewport.width && y + height <= viewport.height, name);
      assert.ok(await panel.evaluate((it) => it.scrollWidth <= it.clientWidth), `${name} scrolls sideways`);
      assert.equal(await panel.evaluate((it) => it.getAnimations().length), 0, "nothing moves for who wants that");
      // What is in them is the same in all sizes.
      if (size === "phone") {
        assert.deepEqual(await barriers(page), [], name);
        await page.emulateMedia({ colorScheme: "dark" });
        assert.deepEqual(await barriers(page, ["color-contrast"]), [], `${name}, dark`);
        await page.emulateMedia({ colorScheme: "light" });
      }
      await page.evaluate(() => deliveries.it.withdraw("withdrawn"));
    }
  });
}

test("every kind stands in the slot that it names, and a cross takes no more room than a cross", async () => {
  const places = {
    top: ({ x, y, width }, page) => x === 0 && y === 0 && width === page.width,
    bottom: ({ x, y, width, height }, page) => x === 0 && width === page.width && y + height === page.height,
    corner: ({ y, height }, page) => y > page.height / 4 && y + height < page.height,
    center: ({ y, height }, page) => Math.abs(y + height / 2 - page.height / 2) <= 1,
  };
  for (const viewport of Object.values(SIZES)) {
    const page = await open({ viewport });
    for (const payload of [BANNER, TOAST, MODAL, SURVEY]) {
      for (const [slot, isThere] of Object.entries(places)) {
        const name = `${payload.kind} ${slot} ${viewport.width}`;
        await page.evaluate((payload) => offer(payload), { ...payload, slot });
        const box = await page.locator("engage-view .panel").boundingBox();
        assert.ok(isThere(box, viewport), `${name}: ${JSON.stringify(box)}`);
        const cross = await page.getByRole("button", { name: "Close" }).boundingBox();
        assert.deepEqual([cross.width, cross.height], [32, 32], name);
        assert.ok(cross.x > box.x + box.width / 2, `${name}: the cross stands at the end`);
        await page.evaluate(() => deliveries.it.withdraw("withdrawn"));
      }
    }
  }
});

/** A page on which the views are shown; with `payload` it is offered that, as the rest says. */
async function open({ payload, html, css, lang, policy, show = {}, viewport = DESK, ...offered }) {
  await tab.setViewportSize(viewport);
  await tab.emulateMedia({ reducedMotion: "reduce", colorScheme: "light" });
  const page = await openPage(tab, site.add({ html, css, lang, policy }));
  await page.evaluate(([options, payload, offered]) => {
    window.showing = kit.show(client, options);
    if (payload) offer(payload, offered);
  }, [show, payload, offered]);
  return page;
}

/** What has the focus, by its name. */
function focused(page) {
  return page.evaluate(() => {
    let element = document.activeElement;
    while (element.shadowRoot?.activeElement) element = element.shadowRoot.activeElement;
    return element.getAttribute("aria-label") ?? element.textContent;
  });
}

/** Presses Tab until something of this name has the focus. */
async function tabTo(page, name) {
  for (let press = 0; press < 20; press++) {
    await page.keyboard.press("Tab");
    if ((await focused(page)) === name) return;
  }
  assert.fail(`no Tab leads to ${name}; the last one led to ${await focused(page)}`);
}
