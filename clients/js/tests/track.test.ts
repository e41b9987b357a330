/**
 * `track`: persistence, deduplication, tabs, limits and pacing.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Engage, Options } from "@engage/client";
import { trackPageEvents } from "../src/ui/page-events.ts";
import { store, type Tab } from "./lib/browser.ts";
import { browser, world } from "./lib/fixture.ts";
import { outcome } from "./lib/setup.ts";

const HOUR_MS = 3_600_000;

const names = (user = "ann"): string[] => world.server.events(user).map(({ event }) => event);

function openTab(options: Partial<Options> = {}, tab: Tab = browser.open()) {
  const environment = { ...tab.environment, ...options.environment };
  return Object.assign(world.connect({ device: undefined, ...options, environment }), { tab });
}

const trackMany = (engage: Engage, count: number, properties = {}) =>
  Array.from({ length: count }, (_, n) => outcome(engage.track(`e${n}`, properties)));

for (const transport of ["websocket", "stream"] as const) {
  describe(`track over ${transport}`, () => {
    test("resolves when the server has accepted the event", async () => {
      const { engage } = await world.connect({ transport }).open();
      const tracked = outcome(engage.track("checkout", { total: 80 }));
      await world.until(() => tracked.isSettled);
      assert.deepEqual([tracked.code, world.server.events("ann")], [undefined, [{ event: "checkout", properties: { total: 80 } }]]);
    });

    test("resends with the same ID after a lost response", async () => {
      const { engage } = await world.connect({ transport }).open();
      world.server.loseNextConfirm();
      const tracked = outcome(engage.track("checkout"));
      await world.clock.settle();
      assert.equal(tracked.isSettled, false);
      world.server.cut();
      await world.until(() => tracked.isSettled);
      assert.deepEqual([world.heard("track").length, names()], [2, ["checkout"]]);
    });

    test("an event that waited for the network has its age", async () => {
      const { engage } = await world.connect({ transport }).open();
      await engage.track("online");
      world.server.stop();
      await world.clock.settle();
      const start = world.clock.now;
      const tracked = outcome(engage.track("offline"));
      await world.clock.pass(10_000);
      world.server.start();
      await world.until(() => tracked.isSettled);
      const ages = world.heard("track").map((message) => message.age_ms);
      const age = Number(ages.at(-1));
      assert.equal(ages[0], undefined);
      assert.ok(age >= 10_000 && age <= world.clock.now - start, `${ages}`);
    });

    test("works in a client without an offer listener, also after it was idle", async () => {
      const { engage } = world.connect({ transport }, false);
      for (const name of ["first", "second"]) {
        const tracked = outcome(engage.track(name));
        await world.until(() => tracked.isSettled);
        await world.clock.pass(1_000);
      }
      assert.deepEqual(names(), ["first", "second"]);
    });

    test("paces a loop of calls and lets an ack pass it", async () => {
      const client = await world.connect({ transport }).open();
      world.server.publish("ann", { id: "nps" });
      const delivery = await client.offered("nps");
      const batches = new Map<number, number>();
      client.engage.on("message", ({ direction, at }) => direction === "out" && batches.set(at, (batches.get(at) ?? 0) + 1));
      const start = world.clock.now;
      const all = trackMany(client.engage, 256);
      await world.clock.settle();
      const shown = outcome(delivery.shown());
      await world.until(() => shown.isSettled, 0);
      assert.ok(names().length < 256);
      await world.until(() => all.every(({ isSettled }) => isSettled));
      assert.deepEqual(names(), all.map((_, n) => `e${n}`));
      let sent = 0;
      for (const [at, count] of batches) {
        sent += count;
        assert.ok(sent <= 101 + (at - start) * 0.05, `${sent} messages after ${at - start} ms`);
      }
    });
  });
}

describe("track persistence", () => {
  test("an event is stored before it is sent, apart from the outbox", async () => {
    const storage = store();
    const { engage } = await world.connect({ storage }).open();
    const stored: unknown[] = [];
    engage.on("message", ({ message }) => message.type === "track" && stored.push(new Map(storage.all)));
    await engage.track("checkout");
    const [atSend] = stored as [Map<string, string>];
    assert.match(atSend.get("engage:events:ann\nphone") ?? "", /checkout/);
    assert.equal(atSend.get("engage:outbox:ann\nphone"), "[]");
    await world.until(() => storage.all.get("engage:events:ann\nphone") === "[]");
  });

  test("the unload beacon and the next page send the event, and it counts once", async () => {
    const first = await openTab().open();
    world.server.cut();
    await world.clock.settle();
    void first.engage.track("checkout");
    first.tab.close();
    assert.deepEqual(names(), ["checkout"]);
    await openTab().open();
    await world.until(() => world.heard("track").length === 2);
    assert.deepEqual(names(), ["checkout"]);
  });

  test("an event tracked after pagehide is sent by beacon", async () => {
    const { engage, tab } = await openTab().open();
    tab.hide();
    void engage.track("left");
    assert.deepEqual(names(), ["left"]);
  });

  test("stored events wait for their own user", async () => {
    const storage = store();
    const { engage } = await world.connect({ storage }).open();
    world.server.stop();
    await world.clock.settle();
    const all = trackMany(engage, 2);
    await engage.close();
    assert.deepEqual(all.map(({ code }) => code), ["closed", "closed"]);
    world.server.start();
    await world.connect({ storage, getToken: () => world.server.token("bob") }).open();
    await world.clock.pass(5_000);
    assert.deepEqual(world.heard("track"), []);
    await world.connect({ storage }).open();
    await world.until(() => names().length === 2);
    assert.deepEqual([names(), names("bob")], [["e0", "e1"], []]);
  });

  test("events are not sent when getToken switches to another user", async () => {
    let user = "ann";
    const { engage } = await world.connect({ getToken: () => world.server.token(user) }).open();
    world.server.stop();
    await world.clock.settle();
    const tracked = outcome(engage.track("checkout"));
    user = "bob";
    world.server.start();
    engage.reconnect();
    await world.clock.pass(5_000);
    assert.deepEqual([tracked.code, world.heard("track")], ["other_user", []]);
  });

  test("an event expires before the deduplication window ends", async () => {
    const client = await world.connect().open();
    world.server.stop();
    await world.clock.settle();
    const old = outcome(client.engage.track("old"));
    world.clock.sleep(HOUR_MS);
    void client.engage.track("recent");
    world.clock.sleep(22 * HOUR_MS);
    world.server.start();
    await world.until(() => names().length);
    assert.deepEqual([old.code, names(), client.told.includes("error expired")], ["expired", ["recent"], true]);
  });

  for (const text of ["{nonsense", "7", "[null,{}]"]) {
    test(`corrupt storage (${text}) does not stop the client`, async () => {
      const storage = store();
      storage.setItem("engage:events:ann\nphone", text);
      void world.connect({ storage }).engage.track("checkout");
      await world.until(() => names().length);
      assert.deepEqual(names(), ["checkout"]);
    });
  }
});

describe("track in a follower tab", () => {
  test("uses the leader's connection", async () => {
    await openTab().open();
    const tracked = outcome((await openTab().open()).engage.track("checkout"));
    await world.until(() => tracked.isSettled);
    assert.deepEqual([tracked.code, names(), world.heard("hello").length], [undefined, ["checkout"], 1]);
  });

  test("survives a crash of the leader", async () => {
    const [leader, follower] = [await openTab().open(), await openTab().open()];
    leader.tab.freeze();
    const tracked = outcome(follower.engage.track("checkout"));
    leader.tab.crash();
    await world.until(() => tracked.isSettled);
    assert.deepEqual([tracked.code, names()], [undefined, ["checkout"]]);
  });

  test("sends its own beacon if the leader is frozen", async () => {
    const [leader, follower] = [await openTab().open(), await openTab().open()];
    leader.tab.freeze();
    void follower.engage.track("checkout");
    follower.tab.close();
    assert.deepEqual(names(), ["checkout"]);
  });
});

describe("track errors", () => {
  test("bad input is rejected, reported and not sent", async () => {
    const client = await world.connect().open();
    const circular: Record<string, unknown> = {};
    circular.self = circular;
    const cases: [event: unknown, properties: unknown, code: string, message: RegExp][] = [
      ["", undefined, "invalid_event", /name/],
      [undefined, undefined, "invalid_event", /name/],
      ["a\nb", undefined, "invalid_event", /name/],
      ["é".repeat(65), undefined, "invalid_event", /name/],
      ["\ud83d", undefined, "invalid_event", /Unicode/],
      ["a", { text: "😀".slice(0, 1) }, "invalid_event", /Unicode/],
      ["a", circular, "invalid_event", /JSON/],
      ["a", { total: 1n }, "invalid_event", /JSON/],
      ["a", [1], "invalid_event", /object/],
      ["a", "text", "invalid_event", /object/],
      ["a", () => {}, "invalid_event", /object/],
      ["a", { a: "x".repeat(4089) }, "too_large", /4 KiB/],
    ];
    for (const [event, properties, code, message] of cases) {
      await assert.rejects(client.engage.track(event as string, properties as object), { code, message });
      assert.equal(client.told.pop(), `error ${code}`);
    }
    assert.deepEqual(world.heard("track"), []);
    await client.engage.track("é".repeat(64), { a: "x".repeat(4088) });
    await client.engage.track("😀", { path: "C:\\udata\\ud800" });
  });

  test("properties are copied at the time of the call", async () => {
    const properties = { total: 80 };
    void world.connect().engage.track("checkout", properties);
    properties.total = 0;
    await world.until(() => names().length);
    assert.deepEqual(world.server.events("ann")[0]?.properties, { total: 80 });
  });

  test("the 257th event fails, even if the error listener tracks", async () => {
    const client = world.connect();
    client.engage.on("error", () => void client.engage.track("error"));
    const all = trackMany(client.engage, 257);
    await world.until(() => all.every(({ isSettled }) => isSettled));
    assert.deepEqual([all[256]?.code, names().length], ["outbox_full", 256]);
    assert.deepEqual(client.told.filter((one) => one.startsWith("error")), ["error outbox_full"]);
  });

  test("the limit is shared by all tabs", async () => {
    const [leader, follower] = [await openTab().open(), await openTab().open()];
    world.server.stop();
    await world.clock.settle();
    trackMany(leader.engage, 256);
    const tracked = outcome(follower.engage.track("checkout"));
    await world.until(() => tracked.isSettled);
    assert.equal(tracked.code, "outbox_full");
  });

  test("large events are split into frames and beacons under 64 KiB", async () => {
    const sizes: number[] = [];
    const { engage, tab } = await openTab({ environment: { sendBeacon: (_, body) => sizes.push(body.length) > 0 } }).open();
    world.server.loseNextConfirm(40);
    world.server.cut();
    await world.clock.settle();
    trackMany(engage, 40, { text: "x".repeat(4000) });
    await world.until(() => names().length);
    tab.close();
    sizes.push(JSON.stringify(world.heard("track")).length);
    assert.deepEqual(sizes.map((size) => size > 50_000 && size < 65_536), [true, true]);
  });

  test("a temporary error is retried and a permanent error is reported", async () => {
    const client = await world.connect().open();
    world.server.refuseNext("unavailable", true);
    const retried = outcome(client.engage.track("retried"));
    await world.clock.pass(1_000);
    assert.equal(world.heard("track").length, 1);
    await world.until(() => retried.isSettled);
    world.server.refuseNext("bad_message");
    await assert.rejects(client.engage.track("rejected"), { code: "bad_message", retry: false });
    assert.deepEqual([names(), client.told.at(-1), client.isOpen], [["retried"], "error bad_message", true]);
  });

  test("a closed client rejects", async () => {
    const { engage } = await world.connect().open();
    await engage.close();
    await assert.rejects(engage.track("checkout"), { code: "closed" });
  });
});

test("engageEvents is tracked before and after the script loads, and logs mistakes", async (context) => {
  const logged: string[] = [];
  context.mock.method(console, "error", (line: string) => logged.push(line));
  const engageEvents: unknown[] = [["before", { total: 80 }]];
  Object.assign(globalThis, { engageEvents });
  context.after(() => Reflect.deleteProperty(globalThis, "engageEvents"));
  trackPageEvents(world.connect().engage);
  engageEvents.push(["after"], [""], "checkout");
  await world.until(() => names().length === 2);
  assert.deepEqual([names(), engageEvents.length], [["before", "after"], 0]);
  assert.match(logged.join(), /takes an array.*the name must be/);
});
