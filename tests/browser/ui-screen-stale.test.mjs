// S3: after a sleep or a return, no view opens until the server has confirmed that it is still due.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MINUTE_MS, setUpScreens, URGENT } from "./lib/ui-screen.mjs";

const live = setUpScreens();

const ON_REPORTS = { where: "/*/reports" };

/** Playwright turns the back/forward cache off. The `life-cycle` tests use the real one. */
const sendCacheEvent = (screen, type) => screen.page.evaluate((type) => void dispatchEvent(new PageTransitionEvent(type, { persisted: true })), type);

const ABSENCES = {
  "a sleep without any event": (screen) => screen.moveWallClock(4000),
  "a sleep that delays the timers": (screen) => screen.page.clock.fastForward(5000),
  async "a return to the foreground"(screen) {
    await screen.setHidden(true);
    await screen.setHidden(false);
  },
  async "the back/forward cache"(screen) {
    await sendCacheEvent(screen, "pagehide");
    await sendCacheEvent(screen, "pageshow");
  },
};

/** Opens a device with views that wait for the page /reports. */
async function openWithWaitingViews(options) {
  await live.send("survey", "Gone", {}, ON_REPORTS);
  await live.send("banner", "Due", {}, ON_REPORTS);
  const screen = await live.openDevice(options);
  await screen.received("Gone");
  await screen.received("Due");
  await screen.sync();
  return screen;
}

/** Records every view that enters the page, however briefly. */
const recordViews = (screen) =>
  screen.page.evaluate(() => {
    window.opened = [];
    const record = ({ addedNodes }) => opened.push(...[...addedNodes].flatMap((node) => node.shadowRoot?.querySelector("h2")?.textContent ?? []));
    new MutationObserver((changes) => changes.forEach(record)).observe(document, { childList: true, subtree: true });
  });

const assertOpened = async (screen, titles) => assert.deepEqual(await screen.page.evaluate(() => [...new Set(opened)]), titles);

for (const transport of ["websocket", "stream"]) {
  for (const [name, beAway] of Object.entries(ABSENCES)) {
    test(`only the view that is still due opens after ${name}: ${transport}`, async () => {
      const screen = await openWithWaitingViews({ transport });
      await recordViews(screen);
      screen.network.set("stall");
      await live.withdraw("Gone");
      await beAway(screen);
      await screen.route("/reports");
      await screen.stillShows();
      screen.network.set("none");
      await screen.passUntil("a view opens", async () => (await screen.headings()).length, 100);
      await assertOpened(screen, ["Due"]);
    });
  }
}

test("an idle page notices a sleep, and replaces its dead connection", async () => {
  const screen = await live.openDevice();
  screen.network.set("half-open");
  await screen.moveWallClock(120 * MINUTE_MS);
  await live.send("modal", "Pay", URGENT);
  for (let seconds = 0; seconds < 10; seconds++) await screen.pass(1000);
  await screen.shows("Pay");
});

test("a response from before the second sleep confirms nothing", async () => {
  const screen = await openWithWaitingViews();
  screen.network.set("stall");
  await screen.moveWallClock(4000);
  await screen.pass(1000);
  const ping = (await screen.messages("out", "ping")).at(-1);
  await screen.moveWallClock(4000);
  await screen.route("/reports");
  screen.network.inject(JSON.stringify({ type: "pong", ref: ping.ref, server_time: Date.now() }));
  await screen.page.waitForFunction((ref) => messages.some((one) => one.type === "pong" && one.ref === ref), ping.ref);
  await screen.stillShows();
  screen.network.set("none");
  await screen.shows("Gone", "Due");
});

test("an offer that waited in the socket during a sleep does not open", async () => {
  const screen = await openWithWaitingViews();
  const [offer] = await screen.messages("in", "offer");
  screen.network.set("stall");
  await screen.moveWallClock(4000);
  screen.network.inject(JSON.stringify({ ...offer, direction: undefined, id: live.idOf("Late"), payload: { kind: "toast", title: "Late" } }));
  await screen.received("Late");
  await screen.stillShows();
});

test("a page that stays awake neither pings nor waits, even if its clock is corrected by two seconds", async () => {
  const screen = await openWithWaitingViews();
  await screen.pass(10_000);
  screen.network.set("stall");
  await screen.moveWallClock(2000);
  await screen.route("/reports");
  await screen.stillShows("Gone", "Due");
  assert.deepEqual(await screen.messages("out", "ping"), []);
});

test("an urgent message still opens after the user has set the clock forward", async () => {
  const screen = await live.openDevice();
  await screen.moveWallClock(120 * MINUTE_MS);
  await screen.pass(1000);
  await screen.sync();
  await live.send("modal", "Pay", { priority: 100, ttl: "2m" });
  await live.sendNotice("Code");
  await screen.received("Code");
  await screen.press("Pay", "button0");
  await screen.shows("Code");
});

test("an open urgent view waits for the confirmation after a sleep, and an ordinary one stays", async () => {
  await live.send("banner", "News");
  await live.send("toast", "Pay", URGENT);
  const screen = await live.openDevice();
  await screen.shows("News", "Pay");
  await screen.pass(2000);
  screen.network.set("stall");
  await screen.moveWallClock(4000);
  await screen.stillShows("News");
  screen.network.set("none");
  await screen.shows("News", "Pay");
  assert.ok(await screen.control("Pay", "button0").isDisabled());
});

test("the first key after a sleep does not answer an urgent view", async () => {
  await live.send("modal", "Pay", URGENT);
  const screen = await live.openDevice();
  await screen.shows("Pay");
  await screen.pass(2000);
  await screen.control("Pay", "button0").focus();
  await screen.sync();
  screen.network.set("stall");
  await screen.moveWallClock(MINUTE_MS);
  await screen.page.keyboard.press("Enter");
  screen.network.set("none");
  await live.assertState(screen, "Pay", "shown");
});

for (const kind of ["survey", "tour"]) {
  test(`a ${kind} that the user has begun continues offline after a sleep`, async () => {
    await live.send("banner", "Seen", {}, ON_REPORTS);
    const screen = await live.openDevice({ path: "/reports" });
    await live.send(kind, "Begun", {}, ON_REPORTS);
    await screen.shows("Begun", "Seen");
    if (kind === "survey") await screen.control("Begun", "answer").fill("One");
    await screen.press("Begun", "next");
    await screen.goOffline();
    await screen.route("/settings");
    await screen.stillShows();
    await screen.moveWallClock(120 * MINUTE_MS);
    await screen.route("/reports");
    await screen.shows("Begun 2");
    if (kind === "survey") await screen.control("Begun 2", "answer").fill("Two");
    await screen.press("Begun 2", "next");
    await screen.goOnline();
    await live.reaches({ state: "completed" }, "Begun");
  });
}

test("a restored page keeps its open view, unless that is urgent or a later page has connected", async () => {
  await live.send("banner", "Pay", URGENT);
  await live.send("survey", "Why");
  const screen = await live.openDevice();
  await screen.shows("Pay", "Why");
  const tabStorage = await screen.page.evaluate(() => ({ ...sessionStorage }));
  await screen.load("/next");
  await screen.shows("Pay", "Why");
  screen.network.set("stall");
  await ABSENCES["the back/forward cache"](screen);
  await screen.stillShows("Why");

  await sendCacheEvent(screen, "pagehide");
  // This is what another page of the tab stores.
  await screen.page.evaluate((entries) => void Object.assign(sessionStorage, entries), tabStorage);
  await sendCacheEvent(screen, "pageshow");
  await screen.stillShows();
});

test("a view that the user has answered offline does not reopen after a sleep or a reload", async () => {
  await live.send("modal", "Pay", URGENT);
  const screen = await live.openDevice();
  await screen.shows("Pay");
  await screen.sync();
  screen.network.set("half-open");
  await screen.press("Pay", "button0");
  await screen.moveWallClock(4000);
  await screen.stillShows();
  await screen.reload();
  await screen.stillShows();
  await live.reaches({ state: "completed" }, "Pay");
});

for (const [seconds, delay, expected] of [[55, 0, ["Code"]], [65, 0, []], [65, 20, ["Code"]], [85, 20, []]]) {
  test(`a notice with a delay of ${delay} s ${expected.length ? "opens" : "does not open"} after a sleep of ${seconds} s`, async () => {
    const screen = await live.openDevice();
    await live.sendNotice("Code", delay ? { delay } : ON_REPORTS);
    await screen.received("Code");
    if (delay) await screen.pass(delay * 1000 - 2000);
    await screen.moveWallClock((seconds - delay) * 1000);
    await screen.route("/reports");
    await screen.sync();
    await screen.pass(2500);
    await screen.stillShows(...expected);
  });
}

test("a sign-out removes open and waiting notices", async () => {
  const screen = await live.openDevice();
  await live.sendNotice("Code");
  await live.sendNotice("Later", { kind: "banner", ...ON_REPORTS });
  await screen.received("Later");
  await screen.shows("Code");
  await screen.page.route("**/engage-token?*", (route) => route.fulfill({ status: 401 }));
  await live.node.api.call("POST", `/v1/users/${live.user}/sign-out`);
  await screen.passUntil("the client has closed", () => screen.page.evaluate(() => engage.state.name === "closed"), 100);
  await screen.route("/reports");
  await screen.stillShows();
});
