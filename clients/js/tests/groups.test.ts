/**
 * A delivery that waits for its page or for the app does not block its group.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createDeferrals } from "../src/device/deferrals.ts";
import type { DeferMessage, OfferMessage } from "../src/protocol/wire.ts";
import { Browser } from "./lib/browser.ts";
import { Clock } from "./lib/clock.ts";
import { World } from "./lib/setup.ts";

function worldWithGroup(): World {
  const world = new World();
  for (const id of ["page", "other"]) world.server.publish("ann", { id, steps: 2, group: "survey" });
  return world;
}

for (const transport of ["websocket", "stream"] as const) {
  test(`${transport}: a delivery that \`when\` rejects frees its group and then waits for its turn`, async () => {
    const world = worldWithGroup();
    let isOnPage = false;
    const client = world.connect({ transport, when: ({ id }) => isOnPage || id !== "page" });
    const other = await client.offered("other");
    isOnPage = true;
    client.engage.look();
    await world.clock.pass(10_000);
    assert.deepEqual(client.ids, ["other"]);
    void other.complete();
    assert.equal((await client.offered("page")).offer, 1);
    await world.end();
  });
}

test("a hidden device does not block the group, and shows the delivery when it has its turn", async () => {
  const world = new World();
  const hidden = await world.connect({ device: "laptop", visible: false }).open();
  const client = await world.connect({ when: ({ id }) => id !== "page" }).open();
  world.server.publish("ann", { id: "page", steps: 2, group: "survey", targets: "all" });
  world.server.publish("ann", { id: "other", steps: 2, group: "survey" });
  await client.offered("other");
  hidden.engage.setVisible(true);
  await world.clock.pass(10_000);
  assert.deepEqual(hidden.ids, []);
  void client.offers[0]?.complete();
  await hidden.offered("page");
  await world.end();
});

test("a full screen defers grouped offers until it has room", async () => {
  const world = new World();
  world.server.publish("ann", { id: "banner", steps: 2 });
  const client = world.connect({ show: 1 });
  const banner = await client.offered("banner");
  world.server.publish("ann", { id: "page", steps: 2, group: "survey" });
  await world.until(() => world.heard("defer").some(({ id, deferred }) => id === "page" && deferred));
  void banner.complete();
  await client.offered("page");
  await world.end();
});

test("an updated delivery waits for its grant, because the revision may have added a group", async () => {
  const world = new World();
  world.server.publish("ann", { id: "page", steps: 2 });
  const page = await world.connect().offered("page");
  page.defer();
  await world.until(() => world.heard("defer").length);
  world.server.update("ann", "page", {});
  await world.until(() => page.revision === 1);
  assert.equal(page.resume(), false);
  await world.until(() => page.resume());
  await world.end();
});

test("a missing target is reported once per connection", async () => {
  const world = new World();
  world.server.publish("ann", { id: "tour", steps: 2 });
  const client = world.connect();
  const tour = await client.offered("tour");
  for (const missing of [undefined, 1, undefined, 1]) {
    tour.defer({ missing });
    await world.clock.pass(5_000);
  }
  client.engage.reconnect();
  await world.until(() => world.heard("defer").length > 2);
  assert.deepEqual(world.heard("defer").map(({ missing }) => missing), [undefined, 1, 1]);
  await world.end();
});

test("a released delivery frees its group after its ack is confirmed", async () => {
  const world = worldWithGroup();
  const client = world.connect();
  const page = await client.offered("page");
  world.server.refuseNext("unavailable", true);
  void page.shown();
  page.release();
  await client.offered("other");
  assert.equal(page.state, "shown");
  await world.end();
});

test("resume() returns false until the grant", async () => {
  const world = worldWithGroup();
  const client = world.connect();
  const page = await client.offered("page");
  assert.equal(page.resume(), true);
  page.defer();
  const other = await client.offered("other");
  let isGranted = false;
  page.on("resume", () => (isGranted = true));
  assert.equal(page.resume(), false);
  await world.clock.pass(5_000);
  assert.equal(page.resume(), false);
  void other.complete();
  await world.until(() => isGranted);
  assert.equal(page.resume(), true);
  await world.end();
});

test("a reconnect keeps the delivery that is on screen, and the deferred one still follows", async () => {
  const world = worldWithGroup();
  let isOnPage = false;
  const client = world.connect({ when: ({ id }) => isOnPage || id !== "page" });
  const other = await client.offered("other");
  client.engage.reconnect();
  isOnPage = true;
  await world.clock.pass(10_000);
  assert.deepEqual([client.ids, other.signal.aborted], [["other"], false]);
  void other.complete();
  await client.offered("page");
  await world.end();
});

test("a deferred delivery that moves to another tab still waits for its turn", async () => {
  const world = worldWithGroup();
  const browser = new Browser(world.clock, world.environment);
  const first = world.connect({ device: undefined, environment: browser.open().environment, when: ({ id }) => id !== "page" });
  const other = await first.offered("other");
  await world.clock.pass(1_000);
  const tab = browser.open();
  const second = await world.connect({ device: undefined, environment: tab.environment }).open();
  tab.look(true);
  await world.clock.pass(10_000);
  assert.deepEqual(second.ids, []);
  void other.complete();
  await second.offered("page");
  await world.end();
});

test("a grant for an earlier request is ignored", async () => {
  const world = new World();
  world.server.publish("ann", { id: "page", steps: 2, group: "survey" });
  const client = world.connect();
  const page = await client.offered("page");
  page.defer();
  await world.until(() => world.heard("defer").length === 1);
  await world.clock.pass(1_000);
  const events: string[] = [];
  client.engage.on("message", ({ message }) => {
    if ((message as { type: string }).type !== "grant") return;
    // Replace the request just before its grant is handled.
    if (events.push("grant") === 1) {
      page.defer();
      page.resume();
    }
  });
  page.on("resume", () => events.push("resume"));
  page.resume();
  await world.until(() => events.includes("resume"));
  assert.deepEqual(events, ["grant", "grant", "resume"]);
  await world.end();
});

test("a delivery without a group resumes immediately", async () => {
  const world = new World();
  world.server.publish("ann", { id: "page", steps: 2 });
  const page = await world.connect().offered("page");
  page.defer();
  await world.until(() => world.heard("defer").length);
  assert.equal(page.resume(), true);
  await world.end();
});

test("a request is repeated with a delay that grows to 15 minutes, until its grant arrives", async () => {
  const clock = new Clock();
  const request: DeferMessage = { type: "defer", id: "page", window: "w", deferred: true, request: 7 };
  const sentAt: number[] = [];
  const start = clock.now;
  const send = (): void => deferrals.sendDue([[request, { resume: "after_grant" } as OfferMessage]], () => !!sentAt.push(clock.now - start));
  const deferrals = createDeferrals(clock.environment as never, send);
  send();
  await clock.pass(3_000_000);
  deferrals.granted({ ...request, type: "grant" });
  await clock.pass(3_000_000);
  assert.deepEqual(sentAt.map((ms) => ms / 1_000), [0, 2, 6, 14, 30, 62, 126, 254, 510, 1_022, 1_922, 2_822]);
});
