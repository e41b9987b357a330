// S4: an urgent message opens immediately, can be answered, and is never answered by input for the app.

import assert from "node:assert/strict";
import { before, test } from "node:test";
import { barriers } from "./lib/ui-axe.mjs";
import { buildLibrariesPage } from "./lib/ui-libraries-page.mjs";
import { payloadOf, setUpScreens, URGENT } from "./lib/ui-screen.mjs";

const live = setUpScreens();

const KINDS = ["modal", "banner", "toast", "survey"];

let libraries;

before(async () => {
  libraries = await buildLibrariesPage();
});

const isLocked = (screen, title = "Pay") => screen.control(title, "close").isDisabled();

const hasFocus = (locator) => locator.evaluate((element) => element.getRootNode().activeElement === element);

async function sendUrgent(screen, kind, title = "Pay", payloadFields = {}) {
  const oneQuestion = kind === "survey" && { questions: [{ id: "code", type: "text", title }] };
  await live.send(kind, title, URGENT, { ...oneQuestion, ...payloadFields });
  await screen.passUntil(`"${title}" is visible`, async () => (await screen.headings()).includes(title));
}

/** Answers with the mouse and the keyboard. Playwright clicks only what is visible, enabled and uncovered. */
async function answer(screen, kind, title = "Pay") {
  if (kind === "survey") {
    await screen.press(title, "answer");
    await screen.page.keyboard.type("4711");
  }
  await screen.press(title, kind === "survey" ? "next" : "button0");
  const { data } = await live.reaches({ state: "completed" }, title);
  assert.deepEqual(data, kind === "survey" ? { code: "4711", $lang: "en" } : { button: 1 });
}

/** Shows and answers an urgent view of each kind. */
async function answerEachKind(screen, between = () => {}) {
  for (const kind of KINDS) {
    await sendUrgent(screen, kind, kind);
    await answer(screen, kind, kind);
    await between();
  }
}

test("each kind opens over a tour, which continues at its stop", async () => {
  await live.send("tour", "Tour", {}, { stops: [{ title: "Tour" }, { title: "Tour 2", target: "#save" }] });
  const screen = await live.openDevice();
  await screen.shows("Tour");
  await screen.press("Tour", "next");
  await screen.shows("Tour 2");
  await answerEachKind(screen, () => screen.shows("Tour 2"));
  await screen.press("Tour 2", "next");
  await live.reaches({ state: "completed" }, "Tour");
});

for (const slot of ["center", "corner"]) {
  test(`each kind opens over a survey, which returns with its input: ${slot}`, async () => {
    await live.send("survey", "Why", { priority: 100 }, { slot });
    const screen = await live.openDevice();
    await screen.shows("Why");
    await screen.control("Why", "answer").fill("Half a sent");
    await answerEachKind(screen, () => screen.shows("Why"));
    assert.equal(await screen.control("Why", "answer").inputValue(), "Half a sent");
    await screen.press("Why", "next");
    await screen.shows("Why 2");
  });
}

async function putFeedback() {
  live.campaigns.add("feedback");
  const body = { audience: "everyone", on_request: "repeat", automatic: false, engagement: { payload: payloadOf("survey", "Feedback", { slot: "center" }) } };
  assert.equal((await live.node.api.call("PUT", "/v1/campaigns/feedback", { body })).status, 201);
}

test("each kind opens over a requested view", async () => {
  await putFeedback();
  const screen = await live.openDevice();
  await screen.page.locator("#feedback").click();
  await screen.shows("Feedback");
  await screen.control("Feedback", "answer").fill("Half a sent");
  await answerEachKind(screen, () => screen.shows("Feedback"));
  assert.equal(await screen.control("Feedback", "answer").inputValue(), "Half a sent");
});

const OVERLAYS = ["native-dialog", "radix-dialog", "bootstrap-dialog", "focus-trap", "radix-popover", "native-popover"];

for (const name of OVERLAYS) {
  test(`each kind can be answered over the app's form, which stays open: ${name}`, async () => {
    const screen = await live.openDevice({ app: libraries });
    const order = screen.page.locator(".order:visible");
    await screen.page.locator(`#${name}`).click();
    await screen.pass(500);
    await order.fill("Half an order");
    await answerEachKind(screen, async () => {
      await screen.stillShows();
      assert.equal(await order.inputValue(), "Half an order");
    });
    await screen.pass(500);
    await order.click();
  });
}

for (const name of ["radix-menu", "bootstrap-menu"]) {
  test(`a toast and a modal can be answered while a menu is open: ${name}`, async () => {
    const screen = await live.openDevice({ app: libraries });
    await screen.page.locator(`#${name}`).click();
    for (const kind of ["toast", "modal"]) {
      await sendUrgent(screen, kind, kind);
      await answer(screen, kind, kind);
    }
  });
}

for (const name of ["native-dialog", "radix-dialog", "bootstrap-dialog"]) {
  test(`a view can still be answered if the app opens or closes a dialog later: ${name}`, async () => {
    const screen = await live.openDevice({ app: libraries });
    for (const kind of ["modal", "toast"]) {
      await sendUrgent(screen, kind, kind);
      await screen.pass(1500);
      await screen.page.locator(`#${name}`).evaluate((button) => button.click());
      await screen.pass(500);
      await screen.stillShows(kind);
      await answer(screen, kind, kind);

      await sendUrgent(screen, "banner", `after-${kind}`);
      await screen.page.locator(".order:visible").press("Escape");
      await screen.pass(500);
      await screen.page.locator(".order:visible").waitFor({ state: "detached" });
      await answer(screen, "banner", `after-${kind}`);
    }
  });
}

async function openFullscreen(selector) {
  const html = "<main><h1>Acme</h1><div id=stage><p>Slides</p></div><video id=film></video><button id=enlarge>Enlarge</button></main>";
  const script = `enlarge.onclick = () => document.querySelector("${selector}").requestFullscreen();`;
  const screen = await live.openDevice({ app: { html, script } });
  return { screen, enlarge: () => screen.page.locator("#enlarge").click().then(() => screen.page.waitForFunction(() => document.fullscreenElement)) };
}

test("each kind can be answered in a fullscreen element, and an ordinary view waits", async () => {
  const { screen, enlarge } = await openFullscreen("#stage");
  await enlarge();
  await live.send("toast", "News");
  for (const kind of ["modal", "banner", "toast"]) {
    await sendUrgent(screen, kind, kind);
    await answer(screen, kind, kind);
  }
  await screen.stillShows();
  assert.equal(await screen.page.evaluate(() => document.fullscreenElement?.id), "stage");
});

for (const kind of ["modal", "toast"]) {
  test(`a ${kind} can be answered during a fullscreen video, also one that starts as it appears`, async () => {
    const { screen, enlarge } = await openFullscreen("#film");
    await enlarge();
    await sendUrgent(screen, kind);
    await answer(screen, kind);
    await screen.page.evaluate(() => document.fullscreenElement && document.exitFullscreen());

    await sendUrgent(screen, kind, "Again");
    await screen.page.evaluate(() => film.requestFullscreen());
    await screen.stillShows("Again");
    await answer(screen, kind, "Again");
  });
}

test("a modal takes the focus as an alertdialog, and gives it back with the caret", async () => {
  const screen = await live.openDevice();
  const { page } = screen;
  await page.locator("#notes").pressSequentially("Dear Ann");
  await page.keyboard.press("Home");
  await sendUrgent(screen, "modal");
  await page.getByRole("alertdialog", { name: "Pay" }).waitFor();
  assert.ok(await hasFocus(screen.view("Pay").locator("h2")));
  await screen.pass(1500);
  assert.ok(await hasFocus(screen.view("Pay").locator("h2")));
  await page.keyboard.press("Enter");
  await live.assertState(screen, "Pay", "shown");
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await screen.shows();
  await page.keyboard.type("Hi! ");
  assert.equal(await page.locator("#notes").inputValue(), "Hi! Dear Ann");
});

for (const [name, html, kind] of [
  ["a text area", "<textarea id=field></textarea>", "survey"],
  ["an email field", "<input id=field type=email>", "modal"],
  ["an editor", "<div id=field contenteditable></div>", "modal"],
]) {
  test(`typing continues in ${name} after a ${kind} was answered with the mouse`, async () => {
    const screen = await live.openDevice();
    await screen.page.locator("main").evaluate((main, html) => main.insertAdjacentHTML("beforeend", html), html);
    const field = screen.page.locator("#field");
    await field.pressSequentially("An");
    await screen.page.keyboard.press("ArrowLeft");
    await sendUrgent(screen, kind, "Pay", { slot: "center" });
    await answer(screen, kind);
    await screen.shows();
    await screen.page.keyboard.type("de");
    assert.equal(await field.evaluate((element) => element.value ?? element.textContent), "Aden");
  });
}

for (const name of ["native-dialog", "radix-dialog", "bootstrap-dialog", "focus-trap"]) {
  test(`a modal takes the focus from the app's form, and gives it back: ${name}`, async () => {
    const screen = await live.openDevice({ app: libraries });
    const order = screen.page.locator(".order:visible");
    await screen.page.locator(`#${name}`).click();
    await screen.pass(500);
    await order.pressSequentially("Half");
    await sendUrgent(screen, "modal");
    await screen.page.keyboard.press("Escape");
    await screen.pass(1500);
    assert.ok(await hasFocus(screen.view("Pay").locator("h2")));
    await screen.page.keyboard.press("Escape");
    await live.reaches({ state: "dismissed" }, "Pay");
    await screen.stillShows();
    await screen.page.keyboard.type(" an order");
    assert.equal(await order.inputValue(), "Half an order");
  });
}

test("a survey in which the user was typing gets the focus back from a modal", async () => {
  await live.send("survey", "Why", {}, { slot: "center" });
  const screen = await live.openDevice();
  await screen.shows("Why");
  await screen.control("Why", "answer").pressSequentially("Half");
  await sendUrgent(screen, "modal");
  await answer(screen, "modal");
  await screen.shows("Why");
  assert.ok(await screen.view("Why").evaluate((host) => document.activeElement === host));
});

for (const kind of ["banner", "toast", "survey"]) {
  test(`a ${kind} opens while the user types, and leaves the focus in the app`, async () => {
    const screen = await live.openDevice();
    const notes = screen.page.locator("#notes");
    await notes.pressSequentially("Dear");
    await sendUrgent(screen, kind);
    await screen.page.keyboard.type(" Ann");
    await screen.pass(1500);
    await screen.page.keyboard.type(",\n");
    assert.equal(await notes.inputValue(), "Dear Ann,\n");
    await live.assertState(screen, "Pay", "shown");
  });
}

for (const kind of ["modal", "survey"]) {
  test(`a centred ${kind} stays locked while the user types, and for a second afterwards`, async () => {
    const screen = await live.openDevice();
    await screen.page.locator("#notes").pressSequentially("Dear");
    await sendUrgent(screen, kind, "Pay", kind === "survey" ? { slot: "center" } : {});
    for (const key of ["a", "Tab", "Space", "Tab", "Enter", "Escape", "Escape", "Escape", "1", "Enter"]) {
      await screen.page.keyboard.press(key);
      await screen.pass(800);
      assert.ok(await isLocked(screen), key);
    }
    await screen.pass(300);
    assert.ok(!(await isLocked(screen)));
    await live.assertState(screen, "Pay", "shown");
    await answer(screen, kind);
  });
}

for (const key of ["Enter", "Space", "Escape"]) {
  test(`a held key never answers a modal: ${key}`, async () => {
    const screen = await live.openDevice();
    const { keyboard } = screen.page;
    await screen.page.locator("#save").focus();
    await keyboard.down(key);
    await sendUrgent(screen, "modal");
    for (let count = 0; count < 8; count++) {
      await keyboard.down(key);
      await screen.pass(800);
    }
    assert.ok(await isLocked(screen));
    // Some systems repeat keys after a long delay, or not at all.
    await screen.pass(1500);
    await screen.control("Pay", "button0").focus();
    await keyboard.down(key);
    await keyboard.up(key);
    await screen.stillShows("Pay");
    await live.assertState(screen, "Pay", "shown");
  });
}

test("taps keep a view locked for five seconds at most", async () => {
  const screen = await live.openDevice({ hasTouch: true, isMobile: true, viewport: { width: 390, height: 800 } });
  await sendUrgent(screen, "modal");
  const { x, y } = await screen.control("Pay", "button0").boundingBox();
  const tap = () => screen.page.touchscreen.tap(x + 10, y + 10);
  for (let count = 0; count < 6; count++) {
    assert.ok(await isLocked(screen), `tap ${count}`);
    await tap();
    await screen.pass(850);
  }
  await live.assertState(screen, "Pay", "shown");
  await tap();
  await live.reaches({ state: "completed" }, "Pay");
});

test("a press that began while a view was locked does not answer it", async () => {
  const screen = await live.openDevice();
  await sendUrgent(screen, "modal");
  const { x, y } = await screen.control("Pay", "button0").boundingBox();
  await screen.page.mouse.move(x + 10, y + 10);
  await screen.page.mouse.down();
  await screen.pass(1500);
  await screen.page.mouse.up();
  await live.assertState(screen, "Pay", "shown");
});

test("neither an edit nor time in a hidden page unlocks a view", async () => {
  const screen = await live.openDevice();
  await sendUrgent(screen, "modal");
  await live.send("modal", "Pay", { ...URGENT, revision: 2 }, { text: "80 euros" });
  await screen.page.getByText("80 euros").waitFor();
  assert.ok(await isLocked(screen));
  await screen.setHidden(true);
  await screen.pass(2000);
  await screen.setHidden(false);
  await screen.sync();
  await screen.shows("Pay");
  assert.ok(await isLocked(screen));
  await answer(screen, "modal");
});

test("a locked view looks disabled, and has no accessibility violations", async () => {
  const screen = await live.openDevice();
  const buttons = [{ text: "Yes" }, { text: "Details", href: "/details" }];
  await sendUrgent(screen, "modal", "Pay", { buttons });
  const opacity = () => screen.control("Pay", "button1").evaluate((link) => Number(getComputedStyle(link).opacity));
  assert.ok((await opacity()) < 0.6);
  // axe needs timers, and a held key keeps the view locked meanwhile.
  await screen.page.evaluate(() => setInterval(() => dispatchEvent(new KeyboardEvent("keydown", { key: "a", repeat: true })), 100));
  await screen.page.clock.resume();
  assert.deepEqual(await barriers(screen.page), []);
  assert.ok(await isLocked(screen));
});

const ORDINARY = {
  "priority 99": { priority: 99, window: "1m" },
  "a window of more than five minutes": { priority: 100, window: "301s" },
  "no window or ttl": { priority: 100 },
};

for (const [name, fields] of Object.entries(ORDINARY)) {
  test(`a message with ${name} waits for the app's dialog, and is not locked`, async () => {
    const screen = await live.openDevice();
    await screen.page.evaluate(() => edit.showModal());
    await live.send("modal", "News", fields);
    await screen.received("News");
    await screen.stillShows();
    await screen.page.evaluate(() => edit.close());
    await screen.shows("News");
    assert.ok(!(await isLocked(screen, "News")));
    await screen.page.getByRole("dialog", { name: "News" }).waitFor();
  });
}

test("a campaign with a short ttl is urgent too", async () => {
  const screen = await live.openDevice();
  await screen.page.evaluate(() => edit.showModal());
  await live.put(payloadOf("modal", "Pay"), { name: "Pay", engagement: { priority: 100, ttl: "5m", settle_on: "completed" } });
  await screen.shows("Pay");
  await answer(screen, "modal");
});

test("two urgent views take turns, and the second is locked when its turn comes", async () => {
  const screen = await live.openDevice();
  await sendUrgent(screen, "modal", "First");
  await live.send("modal", "Second", URGENT);
  await screen.received("Second");
  await screen.pass(6000);
  await screen.stillShows("First");
  await answer(screen, "modal", "First");
  await screen.shows("Second");
  assert.ok(await isLocked(screen, "Second"));
});

test("where, except and delay still apply", async () => {
  const screen = await live.openDevice();
  await live.send("modal", "Pay", URGENT, { where: "/*/shop/*", except: ["/*/shop/help"], delay: 3 });
  await screen.received("Pay");
  for (const path of ["/home", "/shop/help"]) {
    await screen.route(path);
    await screen.pass(4000);
    await screen.sync();
    await screen.stillShows();
  }
  await screen.route("/shop/cart");
  await screen.pass(2000);
  await screen.sync();
  await screen.stillShows();
  await screen.pass(1000);
  await screen.shows("Pay");
});

test("the app's when still applies", async () => {
  const script = `import { start } from "/engage-ui.js";
    const { url, tokenUrl } = document.querySelector("[data-url]").dataset;
    const getToken = async () => (await fetch(tokenUrl)).text();
    const onClient = (detail) => dispatchEvent(new CustomEvent("engage", { detail }));
    start({ url, getToken, onClient, when: () => window.isAllowed === true });`;
  const screen = await live.openDevice({ app: { script }, hasTag: false });
  await live.send("modal", "Pay", URGENT);
  await screen.received("Pay");
  await screen.stillShows();
  await screen.page.evaluate(() => {
    window.isAllowed = true;
    engage.look();
  });
  await screen.shows("Pay");
});

test("a group and the cap still apply", async (t) => {
  const setCap = (cap) => live.node.api.call("PUT", "/v1/settings", { body: { cap } });
  assert.equal((await setCap({ max: 1, per: "1d" })).status, 200);
  t.after(() => setCap(null));
  await live.put(payloadOf("banner", "News"), { name: "News", engagement: { group: "prompts", settle_on: "completed" } });
  const screen = await live.openDevice();
  await screen.shows("News");
  await live.reaches({ state: "shown" }, "News");
  await live.send("modal", "Grouped", { ...URGENT, group: "prompts" });
  await live.put(payloadOf("toast", "Capped"), { name: "Capped", engagement: URGENT });
  await live.reaches(({ waits }) => waits?.for === "group", "Grouped");
  await screen.sync();
  await screen.stillShows("News");
});

/** Opens a toast, and sends one of higher priority. */
async function openTwoToasts(fields = { settle_on: "shown" }, priority = 1) {
  await live.send("toast", "Old", fields);
  const screen = await live.openDevice();
  await screen.shows("Old");
  await live.send("toast", "New", { priority });
  await screen.received("New");
  return screen;
}

test("a settled toast makes room after five seconds, and returns", async () => {
  const screen = await openTwoToasts();
  await screen.pass(4000);
  await screen.stillShows("Old");
  await screen.pass(1000);
  await screen.shows("New");
  await screen.press("New", "close");
  await screen.shows("Old");
});

const HOLDS = {
  focus: [(screen) => screen.control("Old", "close").focus(), (screen) => screen.page.locator("#notes").focus()],
  pointer: [(screen) => screen.view("Old").locator("h2").hover(), (screen) => screen.page.mouse.move(0, 0)],
};

for (const [name, [hold, release]] of Object.entries(HOLDS)) {
  test(`a settled toast stays while it has the ${name}`, async () => {
    const screen = await openTwoToasts();
    await screen.pass(1000);
    await hold(screen);
    await screen.pass(6000);
    await screen.stillShows("Old");
    await release(screen);
    await screen.shows("New");
  });
}

for (const [name, fields, priority] of [["has not settled", {}, 50], ["has the same priority", { settle_on: "shown" }, 0]]) {
  test(`a toast stays if it ${name}`, async () => {
    const screen = await openTwoToasts(fields, priority);
    await screen.pass(7000);
    await screen.stillShows("Old");
  });
}
