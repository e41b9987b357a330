// S2: a message that settles when shown is acked only once the user could see it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LOOK_MS, setUpScreens, URGENT } from "./lib/ui-screen.mjs";

const live = setUpScreens();

const ON_SHOWN = { settle_on: "shown" };

/** Two of these are more than the second that a message needs. */
const GLIMPSE_MS = 600;

async function glimpse(screen) {
  await screen.shows("News");
  await screen.pass(GLIMPSE_MS);
}

async function assertSettlesAfterSecond(screen) {
  await glimpse(screen);
  await live.assertState(screen, "News", "offered");
  await screen.pass(GLIMPSE_MS);
  await live.assertState(screen, "News", "completed");
}

for (const kind of ["banner", "toast", "modal"]) {
  test(`a ${kind} settles after a second, stays open, and does not return after a reload`, async () => {
    await live.send(kind, "News", ON_SHOWN);
    const screen = await live.openDevice();
    await assertSettlesAfterSecond(screen);
    await screen.stillShows("News");
    await screen.reload();
    await screen.stillShows();
  });
}

const INTERRUPTIONS = {
  "a reload": (screen) => screen.reload(),
  "a page load": (screen) => screen.load("/reports/2"),
  async "a route change"(screen) {
    await screen.route("/settings");
    await screen.stillShows();
    await screen.pass(2000);
    await screen.route("/reports/1");
  },
  async "an app switch"(screen) {
    await screen.setHidden(true);
    await screen.pass(2000);
    await screen.setHidden(false);
  },
  async "the app's dialog"(screen) {
    await screen.page.evaluate(() => edit.showModal());
    await screen.stillShows();
    await screen.pass(2000);
    await screen.page.evaluate(() => edit.close());
  },
};

for (const [name, interrupt] of Object.entries(INTERRUPTIONS)) {
  test(`a toast survives ${name}, and its second starts again`, async () => {
    await live.send("toast", "News", ON_SHOWN, { where: "/*/reports/*" });
    const screen = await live.openDevice({ path: "/reports/1" });
    await glimpse(screen);
    await interrupt(screen);
    await assertSettlesAfterSecond(screen);
  });
}

test("a toast that an urgent one hides within its second is not used up", async () => {
  await live.send("toast", "News", ON_SHOWN);
  const screen = await live.openDevice();
  await screen.shows("News");
  await live.send("toast", "Pay", URGENT);
  await screen.received("Pay");
  await screen.stillShows("Pay");
  await screen.pass(2000);
  await live.withdraw("Pay");
  await assertSettlesAfterSecond(screen);
});

test("a sleep does not count as time on the screen", async () => {
  await live.send("toast", "News", ON_SHOWN);
  const screen = await live.openDevice();
  await screen.shows("News");
  await screen.moveWallClock(60_000);
  await screen.pass(LOOK_MS);
  await live.assertState(screen, "News", "offered");
});

for (const name of ["button0", "button1", "close"]) {
  test(`the ack comes just before an early click: ${name}`, async () => {
    await live.send("toast", "News", ON_SHOWN);
    const screen = await live.openDevice();
    await screen.shows("News");
    await screen.press("News", name);
    await live.assertState(screen, "News", "completed");
    const [first] = await screen.messages("out", "ack");
    assert.equal(first.step, 0);
    await screen.stillShows();
  });
}

test("a toast whose link the user follows early does not return on the next page", async () => {
  const screen = await live.openDevice();
  await live.send("toast", "News", ON_SHOWN, { text: `[Read more](${screen.device.address}/news)`, format: "markdown" });
  await screen.shows("News");
  await screen.page.getByRole("link", { name: "Read more" }).evaluate((link) => link.removeAttribute("target"));
  await screen.page.getByRole("link", { name: "Read more" }).press("Enter");
  await screen.page.waitForURL("**/news");
  await screen.connected();
  await live.reaches({ state: "completed" }, "News");
  await screen.stillShows();
});

test("a notice survives a route change within its second", async () => {
  const screen = await live.openDevice({ path: "/reports" });
  await live.sendNotice("News", { where: "/*/reports" });
  await glimpse(screen);
  await screen.route("/settings");
  await screen.stillShows();
  await screen.route("/reports");
  await screen.shows("News");
  await screen.pass(2 * GLIMPSE_MS);
  await screen.route("/settings");
  await screen.route("/reports");
  await screen.stillShows();
});

for (const kind of ["toast", "survey", "tour"]) {
  test(`a ${kind} that settles when completed is acked immediately`, async () => {
    await live.send(kind, "News");
    const screen = await live.openDevice();
    await screen.shows("News");
    await screen.pass(LOOK_MS);
    await live.assertState(screen, "News", "shown");
  });
}

test("the app's own shown() is acked immediately", async () => {
  const screen = await live.openDevice();
  await screen.page.evaluate(() => void engage.on("offer", (delivery) => delivery.shown()));
  await live.publish({ custom: true }, { name: "News", ...ON_SHOWN });
  await live.reaches({ state: "completed" }, "News");
});
