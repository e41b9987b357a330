// The screen guarantees S1 to S5. The app's clocks move only when a test moves them, so that a test can check both sides
// of a time limit.

import { Keyboard, Linking } from "react-native";
import { app, changeNetwork, node, pressBack, proxy, setAppState, setKeyboard, tap, token, until } from "./app.js";
import { chromium } from "./chromium-webview.js";

const MINUTE_MS = 60_000;
const URGENT = { priority: 100, window: "5m", settle_on: "completed" };
const ON_COMPLETED = { settle_on: "completed" };
const ON_SHOWN = { settle_on: "shown" };
const BUTTONS = [{ text: "Yes" }, { text: "No", does: "dismiss" }];
const SURVEY = { kind: "survey", thanks: "Thank you!", questions: ["Why?", "What else?"].map((title, index) => ({ id: `q${index}`, type: "text", title })) };

const message = (kind, title, fields) => ({ kind, title, buttons: BUTTONS, ...fields });

let desktop;

beforeEach(() => {
  // React renders with these. The node, the sockets and Playwright are outside Jest's globals.
  jest.useFakeTimers({ doNotFake: ["nextTick", "queueMicrotask", "setImmediate", "clearImmediate"] });
});

afterEach(() => {
  desktop?.socket.close();
  desktop = undefined;
});

const pass = (ms) => jest.advanceTimersByTime(ms);

/** Moves the wall clock alone. A sleep does that, and so does a user who sets the clock. */
const moveWallClock = (ms) => jest.setSystemTime(Date.now() + ms);

/** Sleeps, and lets the SDK's timer notice that. */
function sleep(ms) {
  moveWallClock(ms);
  pass(1000);
}

/** Waits until the server has handled everything that the app has sent, and the app has the responses. */
const sync = () => app.engage.track("sync");

/** Checks a delivery's state while the app's clock stands still. */
async function expectState(id, state) {
  await sync();
  await node.api.awaitCommits(app.user);
  await app.waitForDelivery(state, id);
}

/** Waits until the view accepts taps, and the SDK knows that it is shown. */
async function seen(text) {
  const page = await app.showing(text);
  await page.locator(".panel:not(.arriving)").waitFor();
  await until("the renderer reports the view", () => [...chromium.mounted][0]?.received.includes("shown"));
  return page;
}

/** Waits until the renderer has all of the SDK's messages. */
async function isLocked(page) {
  await [...chromium.mounted][0].pending;
  return page.getByRole("button", { name: "Yes" }).isDisabled();
}

async function start(props) {
  app.render(props);
  await app.waitForState("open");
  app.offered = [];
  app.engage.on("message", ({ message }) => message.type === "offer" && app.offered.push(message.id));
}

const received = (id) => until(`the app has ${id}`, () => app.offered.includes(id));

/** Renders the app with these props. React draws the SDK's earlier changes together with them, or sooner. */
async function rendered(props) {
  const { renderCount } = app;
  app.render(props);
  await until("the app has rendered", () => app.renderCount > renderCount);
}

async function expectNoView() {
  await rendered();
  expect(chromium.mounted.size).toBe(0);
}

const showScreen = (screen) => rendered({ screen });

async function goOffline() {
  changeNetwork("none");
  proxy.set("kill");
  await app.waitForState("waiting");
}

/** Connects another device of the user, which was last used a minute ago. */
async function openDesktop() {
  const socket = new WebSocket(`${node.url.replace("http", "ws")}/v1/connect`, "engage.v1.json");
  const messages = [];
  const send = (sent) => socket.send(JSON.stringify(sent));
  const ofType = (type) => messages.filter((one) => one.type === type);
  socket.onopen = () => send({ type: "hello", token: token(app.user), device: "desktop", idle_ms: MINUTE_MS });
  socket.onmessage = ({ data }) => messages.push(...[JSON.parse(data)].flat());
  desktop = { socket, send, ofType, gets: (type) => until(`the desktop gets ${type}`, () => ofType(type).length) };
  await desktop.gets("caught_up");
}

async function beginSurvey(fields, payloadFields) {
  await app.publish("survey", { ...SURVEY, ...payloadFields }, { ...ON_COMPLETED, ...fields });
  const page = await seen("Why?");
  await page.getByRole("textbox").fill("Half a sent");
  await page.evaluate("toHost('{}')");
  return page;
}

describe("S1", () => {
  test("a survey stays through an app switch, and moves when the user turns to the desktop", async () => {
    await start();
    await openDesktop();
    await beginSurvey();
    setAppState("background");
    await app.waitForState("waiting");
    setAppState("active");
    await app.waitForState("open");
    await app.showing("Why?");
    await sync();
    expect(desktop.ofType("offer")).toEqual([]);

    setAppState("background");
    await app.waitForState("waiting");
    desktop.send({ type: "used" });
    await desktop.gets("offer");
  });

  test("a new network is no use, and the keyboard is", async () => {
    await start();
    await openDesktop();
    await sync();
    // The server dates the app's last use by its own clock, so the app's clock must not lag behind.
    sleep(MINUTE_MS);
    desktop.send([{ type: "used" }, { type: "track", event: "sync", ref: 1 }]);
    await desktop.gets("tracked");
    changeNetwork("cellular");
    await sync();
    await app.publish("second", message("banner", "Second"), ON_COMPLETED);
    await until("the desktop gets the second offer", () => desktop.ofType("offer").some(({ id }) => id === "second"));

    setKeyboard("app");
    setKeyboard(null);
    await sync();
    await app.publish("third", message("banner", "Third"), ON_COMPLETED);
    await received("third");
  });
});

describe("S2", () => {
  test("a toast survives a change of screen and an app switch, and settles after a continuous second", async () => {
    await start({ screen: "reports" });
    await app.publish("news", message("toast", "News", { where: "/reports" }), ON_SHOWN);
    await seen("News");
    pass(600);
    await showScreen("home");
    await app.showingNothing();
    await showScreen("reports");
    await seen("News");
    pass(600);
    setAppState("background");
    pass(2000);
    setAppState("active");
    await app.waitForState("open");
    await seen("News");
    pass(600);
    await expectState("news", "offered");
    pass(600);
    await expectState("news", "completed");
  });

  test("a toast that hides for the app's keyboard is not used up", async () => {
    await start();
    await app.publish("news", message("toast", "News"), ON_SHOWN);
    await seen("News");
    setKeyboard("app");
    await until("the toast is hidden", () => app.isViewHidden());
    await rendered();
    pass(2000);
    await expectState("news", "offered");
    setKeyboard(null);
    await until("the toast is visible", () => !app.isViewHidden());
    await until("the toast has settled", async () => {
      pass(100);
      return (await node.api.delivery(app.user, "news")).state === "completed";
    });
  });

  test("an early tap on a link settles a toast", async () => {
    await start();
    await app.publish("news", { kind: "toast", title: "News", format: "markdown", text: "[Read more](acme://news)" });
    await tap(await seen("News"), "Read more");
    await app.waitForDelivery("completed", "news");
    expect(Linking.openURL).toHaveBeenCalledWith("acme://news");
  });
});

describe("S3", () => {
  const ABSENCES = {
    "a sleep": () => moveWallClock(4000),
    "an inactive moment": () => ["inactive", "active"].forEach(setAppState),
    "the background": () => ["background", "active"].forEach(setAppState),
  };

  test.each(Object.keys(ABSENCES))("only the view that is still due opens after %s", async (name) => {
    await start({ screen: "home" });
    await app.publish("gone", message("banner", "Gone", { where: "/reports" }), { priority: 9 });
    await app.publish("due", message("banner", "Due", { where: "/reports" }));
    await received("due");
    await sync();
    proxy.set("stall");
    await node.api.withdraw(app.user, "gone");
    ABSENCES[name]();
    await showScreen("reports");
    await expectNoView();
    proxy.set("none");
    await app.showing("Due");
  });

  test("an open urgent view waits for the confirmation after a sleep, and returns locked", async () => {
    await start();
    await app.publish("pay", message("modal", "Pay"), URGENT);
    await seen("Pay");
    pass(1500);
    await sync();
    proxy.set("stall");
    sleep(4000);
    await app.showingNothing();
    proxy.set("none");
    expect(await isLocked(await seen("Pay"))).toBe(true);
  });

  test("a notice does not open after a minute, and a sign-out removes one", async () => {
    await start({ screen: "home" });
    const arrived = new Promise((resolve) => app.engage.on("notice", resolve));
    await app.publish("late", message("toast", "Late", { where: "/reports" }), { mode: "fire_and_forget" });
    await arrived;
    sleep(MINUTE_MS + 5000);
    await showScreen("reports");
    await sync();
    await expectNoView();
    await app.publish("code", message("toast", "Code"), { mode: "fire_and_forget" });
    await seen("Code");
    app.render({ user: null });
    await app.showingNothing();
  });
});

describe("S4", () => {
  test.each(["modal", "toast"])("an urgent %s opens over a survey, which returns with its input", async (kind) => {
    await start();
    await beginSurvey();
    setKeyboard("view");
    await app.publish("pay", message(kind, "Pay"), URGENT);
    await received("pay");
    // A toast waits for a pause in the typing.
    if (kind === "toast") pass(2000);
    const prompt = await seen("Pay");
    expect(await prompt.getByRole("alertdialog").count()).toBe(kind === "modal" ? 1 : 0);
    pass(1000);
    await tap(prompt, "Yes");
    await app.waitForDelivery("completed", "pay");
    setKeyboard(null);
    expect(await (await app.showing("Why?")).getByRole("textbox").inputValue()).toBe("Half a sent");
  });

  test("an urgent toast opens above the app's keyboard, and an urgent modal closes the keyboard", async () => {
    await start();
    setKeyboard("app");
    await app.publish("code", message("toast", "Code"), URGENT);
    await seen("Code");
    expect([app.isViewHidden(), Keyboard.isVisible()]).toEqual([false, true]);
    await node.api.withdraw(app.user, "code");
    await app.publish("pay", message("modal", "Pay"), URGENT);
    await seen("Pay");
    expect(Keyboard.isVisible()).toBe(false);
  });

  test("taps keep a view locked for five seconds at most, and the back button does not dismiss it", async () => {
    await start();
    await app.publish("pay", message("modal", "Pay"), URGENT);
    const page = await seen("Pay");
    const { x, y } = await page.getByRole("button", { name: "Yes" }).boundingBox();
    expect(pressBack()).toBe(true);
    for (let count = 0; count < 6; count++) {
      expect(await isLocked(page)).toBe(true);
      await page.touchscreen.tap(x + 10, y + 10);
      await page.evaluate("toHost('{}')");
      pass(850);
    }
    expect(await isLocked(page)).toBe(false);
    await expectState("pay", "shown");
    pressBack();
    await app.waitForDelivery("dismissed", "pay");
  });

  test("the back button dismisses a view whose renderer does not respond, but only once it is unlocked", async () => {
    await start();
    await app.publish("pay", message("modal", "Pay"), URGENT);
    const page = await seen("Pay");
    await page.evaluate("void (engageRenderer.receive = () => {})");
    expect(pressBack()).toBe(true);
    pass(3000);
    await expectState("pay", "shown");
    expect(pressBack()).toBe(true);
    pass(2000);
    await app.waitForDelivery("dismissed", "pay");
    await app.showingNothing();
  });

  test("keys keep a view locked, and it is locked again after a while in the background", async () => {
    await start();
    await app.publish("pay", message("modal", "Pay"), URGENT);
    const page = await seen("Pay");
    for (let count = 0; count < 8; count++) {
      await page.keyboard.down("Enter");
      await page.evaluate("toHost('{}')");
      pass(850);
    }
    expect(await isLocked(page)).toBe(true);
    pass(200);
    expect(await isLocked(page)).toBe(false);
    setAppState("background");
    moveWallClock(MINUTE_MS);
    setAppState("active");
    await until("the first WebView is gone", () => page.isClosed());
    expect(await isLocked(await seen("Pay"))).toBe(true);
  });

  test("a settled toast makes room after five seconds, and returns", async () => {
    await start();
    await app.publish("old", message("toast", "Old"), ON_SHOWN);
    const old = await seen("Old");
    await app.publish("new", message("banner", "New"), { priority: 1, ...ON_COMPLETED });
    await received("new");
    pass(2500);
    await sync();
    pass(2000);
    await sync();
    expect(await old.getByText("Old").isVisible()).toBe(true);
    pass(500);
    await tap(await app.showing("New"), "Yes");
    await app.showing("Old");
  });
});

describe("S5", () => {
  test("a ttl removes a settled toast. Sleep counts, and setting the clock back does not", async () => {
    await start();
    await app.publish("news", message("toast", "News"), { ttl: "2m", ...ON_SHOWN });
    const page = await seen("News");
    pass(1000);
    await expectState("news", "completed");
    await goOffline();
    sleep(-60 * MINUTE_MS);
    sleep(MINUTE_MS);
    await rendered();
    expect(await page.getByText("News").isVisible()).toBe(true);
    sleep(2 * MINUTE_MS);
    await app.showingNothing();
  });

  test("an untouched survey ends with its ttl offline", async () => {
    await start();
    await app.publish("survey", SURVEY, { ttl: "2m", ...ON_COMPLETED });
    await seen("Why?");
    await goOffline();
    sleep(3 * MINUTE_MS);
    await app.showingNothing();
  });

  test("a survey with input outlasts its ttl offline, and reopens after a sleep", async () => {
    await start({ screen: "reports" });
    await beginSurvey({ ttl: "2m" }, { where: "/reports" });
    await goOffline();
    await showScreen("home");
    await app.showingNothing();
    sleep(3 * MINUTE_MS);
    await showScreen("reports");
    expect(await (await app.showing("Why?")).getByRole("textbox").inputValue()).toBe("Half a sent");
  });
});
