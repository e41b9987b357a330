// S5: a view ends with its `ttl`. The node's clock is real and reaches none of these limits, so the client ends each view.
// A pong would tell the client that its clock is wrong, so tests that depend on the time after a sleep are offline.

import { test } from "node:test";
import { MINUTE_MS, setUpScreens } from "./lib/ui-screen.mjs";

const live = setUpScreens();

const TTL = { ttl: "2m" };

/** Allows for the real time that a test takes, during which the page's clock stands still. */
const MARGIN_MS = 15_000;

async function openWith(kind, fields, payloadFields) {
  const screen = await live.openDevice();
  await live.send(kind, "Offer", fields, payloadFields);
  await screen.shows("Offer");
  await screen.pass(1500);
  await screen.sync();
  return screen;
}

for (const kind of ["banner", "toast", "modal"]) {
  test(`a settled ${kind} leaves the screen with its ttl`, async () => {
    const screen = await openWith(kind, { ttl: "30s", settle_on: "shown" });
    await live.assertState(screen, "Offer", "completed");
    await screen.pass(30_000 - MARGIN_MS);
    await screen.stillShows("Offer");
    await screen.pass(2 * MARGIN_MS);
    await screen.stillShows();
  });
}

for (const kind of ["modal", "survey", "tour"]) {
  test(`an untouched ${kind} ends offline, and sleep counts`, async () => {
    const screen = await openWith(kind, TTL);
    await screen.goOffline();
    await screen.moveWallClock(2 * MINUTE_MS - MARGIN_MS);
    await screen.stillShows("Offer");
    await screen.moveWallClock(2 * MARGIN_MS);
    await screen.stillShows();
  });
}

test("setting the clock back neither extends nor shortens a ttl", async () => {
  const screen = await openWith("toast", { ttl: "30s", settle_on: "shown" });
  await screen.goOffline();
  await screen.moveWallClock(-60 * MINUTE_MS);
  await screen.pass(30_000 - MARGIN_MS);
  await screen.stillShows("Offer");
  await screen.pass(2 * MARGIN_MS);
  await screen.stillShows();
});

test("a ttl ends while the page is hidden", async () => {
  const screen = await openWith("toast", { ...TTL, settle_on: "shown" });
  await screen.setHidden(true);
  await screen.page.clock.fastForward(3 * MINUTE_MS);
  await screen.setHidden(false);
  await screen.stillShows();
});

test("a settled toast that has made room does not return after its ttl", async () => {
  const screen = await openWith("toast", { ...TTL, settle_on: "shown" });
  await live.send("toast", "Important", { priority: 50 });
  await screen.pass(5000);
  await screen.shows("Important");
  await screen.moveWallClock(3 * MINUTE_MS);
  await screen.press("Important", "close");
  await screen.sync();
  await screen.stillShows();
});

const BEGINNINGS = [
  ["survey", "typed text", (screen) => screen.control("Offer", "answer").fill("Half"), "Offer"],
  ["tour", "a finished stop", (screen) => screen.press("Offer", "next"), "Offer 2"],
];

for (const [kind, name, begin, heading] of BEGINNINGS) {
  test(`a ${kind} with ${name} outlasts its ttl offline, until the server withdraws it`, async () => {
    const screen = await openWith(kind, TTL);
    await screen.goOffline();
    await begin(screen);
    await screen.moveWallClock(3 * MINUTE_MS);
    await screen.stillShows(heading);
    await live.withdraw("Offer");
    await screen.goOnline();
    await screen.shows();
  });
}

test("a thank-you message outlasts the ttl", async () => {
  const screen = await openWith("survey", TTL, { questions: [{ id: "why", type: "text", title: "Offer" }], thanks: "Thanks" });
  await screen.control("Offer", "answer").fill("Done");
  await screen.press("Offer", "next");
  await screen.shows("Thanks");
  await screen.sync();
  await screen.moveWallClock(3 * MINUTE_MS);
  await screen.stillShows("Thanks");
});

for (const settle_on of ["shown", "completed"]) {
  test(`a window does not end a view that is on screen: ${settle_on}`, async () => {
    const screen = await openWith("toast", { window: "2m", settle_on });
    await screen.goOffline();
    await screen.moveWallClock(3 * MINUTE_MS);
    await screen.stillShows("Offer");
  });
}

for (const limit of ["ttl", "window"]) {
  test(`a view does not appear for the first time after its ${limit}`, async () => {
    const screen = await live.openDevice();
    await live.send("toast", "Offer", { [limit]: "30s" }, { where: "/*/reports" });
    await live.send("banner", "Due", { [limit]: "1h" }, { where: "/*/reports" });
    await screen.received("Due");
    await screen.sync();
    screen.network.set("stall");
    await screen.pass(30_000 + MARGIN_MS);
    await screen.route("/reports");
    await screen.stillShows("Due");
  });
}

test("a message can be answered after the user has set the clock back", async () => {
  const screen = await openWith("modal", TTL);
  await screen.moveWallClock(-60 * MINUTE_MS);
  await screen.pass(1000);
  await screen.press("Offer", "button0");
  await screen.pass(1000);
  await live.reaches({ state: "completed" }, "Offer");
});

test("a campaign's ttl ends a settled banner", async () => {
  await live.put({ kind: "banner", title: "Offer" }, { engagement: { ...TTL, settle_on: "shown" } });
  const screen = await live.openDevice();
  await screen.shows("Offer");
  await screen.pass(1500);
  await screen.moveWallClock(3 * MINUTE_MS);
  await screen.stillShows();
});
