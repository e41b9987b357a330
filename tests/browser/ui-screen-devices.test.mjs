// S1: a delivery stays with the device and the window that the user uses.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setUpScreens, URGENT } from "./lib/ui-screen.mjs";
import { until } from "./lib/wait.mjs";

const live = setUpScreens({ "cluster.lease": "10s" });

/** The devices' clocks order their use, so they must run. */
const openDevice = (options) => live.openDevice({ hasRealClock: true, ...options });

const USES = {
  click: ({ page }) => page.locator("h1").click(),
  key: ({ page }) => page.keyboard.press("a"),
  async wheel({ page }) {
    await page.evaluate(() => addEventListener("wheel", () => Object.assign(window, { hasScrolled: true })));
    await page.mouse.wheel(0, 100);
    await page.waitForFunction(() => window.hasScrolled);
  },
  focus: ({ page }) => page.evaluate(() => void dispatchEvent(new Event("focus"))),
  async "return to the page"(screen) {
    await screen.setHidden(true);
    await screen.setHidden(false);
  },
};

async function use(screen, act = USES.click) {
  // The server's request for the next use arrives before this response.
  await screen.sync();
  await act(screen);
  await screen.sync();
}

/** Opens a desktop, and then the phone or the second window that the user uses. */
async function openTwo(place, options) {
  const idle = await openDevice(options);
  const used = place === "window" ? await live.openWindow(idle) : await openDevice(options);
  await use(used);
  return { idle, used };
}

/** Checks where a new message appears. */
async function assertNextGoesTo(screen, title = "Next") {
  await live.send("banner", title);
  await screen.view(title).locator("h2").waitFor();
  await live.withdraw(title);
  await screen.view(title).waitFor({ state: "detached" });
}

async function beginSurvey(screen) {
  await live.send("survey", "Why", { steps: 2 });
  await screen.shows("Why");
  await screen.control("Why", "answer").fill("One");
  await screen.press("Why", "next");
  await live.reaches({ state: "in_progress" }, "Why");
}

/** Loads another page, reloads it and switches apps. `whileAway` runs during the switch. */
async function comeAndGo(screen, whileAway) {
  await screen.load("/next");
  await screen.shows("Why 2");
  await screen.reload();
  await screen.shows("Why 2");
  await screen.setHidden(true);
  await screen.sync();
  await whileAway();
  await screen.setHidden(false);
}

const PLACES = [["device", "websocket"], ["device", "stream"], ["window", "websocket"]];

for (const [place, transport] of PLACES) {
  const suffix = `${place}, ${transport}`;

  test(`new offers follow each kind of use: ${suffix}`, async () => {
    const screens = Object.values(await openTwo(place, { transport }));
    for (const [index, act] of Object.values(USES).entries()) {
      await use(screens[index % 2], act);
      await assertNextGoesTo(screens[index % 2], `Next${index}`);
    }
  });

  test(`a reload, a script's click and a moving pointer are no use: ${suffix}`, async () => {
    const { idle, used } = await openTwo(place, { transport });
    await idle.reload();
    await idle.page.evaluate(() => save.click());
    await idle.page.mouse.move(50, 50);
    await idle.sync();
    await assertNextGoesTo(used);
  });

  test(`a survey moves when the user turns to another screen during an app switch, and stays there: ${suffix}`, async () => {
    const { idle, used } = await openTwo(place, { transport });
    await beginSurvey(used);
    await used.setHidden(true);
    await used.sync();
    await use(idle);
    await idle.shows("Why 2");
    await used.setHidden(false);
    await use(used);
    await used.stillShows();
    await idle.stillShows("Why 2");
  });

  test(`setVisible(false) moves a survey, which returns with the user: ${suffix}`, async () => {
    const { idle, used } = await openTwo(place, { transport });
    await beginSurvey(used);
    await used.page.evaluate(() => engage.setVisible(false));
    await idle.shows("Why 2");
    await used.page.evaluate(() => engage.setVisible(true));
    await use(used);
    await used.shows("Why 2");
    await idle.shows();
  });

  test(`a visible holder keeps its survey while the user works elsewhere: ${suffix}`, async () => {
    const { idle, used } = await openTwo(place, { transport });
    await beginSurvey(used);
    await use(idle);
    await assertNextGoesTo(idle);
    await used.stillShows("Why 2");
  });
}

test("a survey returns to its window after a page load, a reload and a switch", async () => {
  const { idle, used } = await openTwo("window");
  await beginSurvey(used);
  await comeAndGo(used, () => {});
  await used.shows("Why 2");
  await idle.shows();
});

for (const transport of ["websocket", "stream"]) {
  test(`a survey and the turn stay through a page load, a reload and an app switch: ${transport}`, async () => {
    const { idle, used } = await openTwo("device", { transport });
    await beginSurvey(used);
    await comeAndGo(used, () => live.send("banner", "News"));
    await used.shows("Why 2", "News");
    await idle.sync();
    assert.deepEqual(await idle.messages("in", "offer"), []);
  });

  test(`an automatic reconnect keeps the order of the devices: ${transport}`, async () => {
    const { idle, used } = await openTwo("device", { transport });
    for (const screen of [used, idle]) {
      const connection = await screen.page.evaluate(() => engage.state.connection);
      screen.network.set("kill");
      screen.network.set(transport === "stream" ? "no-websocket" : "none");
      await screen.page.waitForFunction((before) => engage.state.name === "open" && engage.state.connection !== before, connection);
    }
    await assertNextGoesTo(used);
    await use(idle);
    await assertNextGoesTo(idle, "Later");
  });

  test(`close() releases a survey: ${transport}`, async () => {
    const { idle, used } = await openTwo("device", { transport });
    await beginSurvey(used);
    await used.sync();
    await used.page.evaluate(() => engage.close());
    await idle.shows("Why 2");
    // Without this message, the survey would move only after the grace period.
    assert.match(used.sent.join(), /"release":true/);
  });
}

test("a survey that has moved to an unattended device moves on, unless the user has used that device", async () => {
  const { idle: desktop, used: phone } = await openTwo("device");
  await beginSurvey(phone);
  await phone.setHidden(true);
  await desktop.shows("Why 2");
  const tablet = await openDevice();
  await tablet.shows("Why 2");
  await desktop.shows();
  await phone.setHidden(false);
  await use(phone);
  await phone.stillShows();
  await tablet.stillShows("Why 2");
});

test("an urgent message reaches the desktop although the phone's connection is dead", async () => {
  const { idle, used } = await openTwo("device");
  used.network.set("half-open");
  await live.send("modal", "Pay", URGENT);
  await idle.shows("Pay");
});

test("a device reports one use for each request, and none while it is the only one", async () => {
  const desktop = await openDevice();
  for (const act of Object.values(USES)) await use(desktop, act);
  assert.deepEqual(await desktop.messages("in", "report_use"), []);
  assert.deepEqual(await desktop.messages("out", "used"), []);

  await openDevice();
  await until("the server asks for the next use", async () => (await desktop.messages("in", "report_use")).length);
  for (const act of [USES.click, USES.key, USES.click]) await use(desktop, act);
  assert.equal((await desktop.messages("out", "used")).length, 1);
});
