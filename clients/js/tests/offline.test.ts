/**
 * Answers survive dead connections, hidden pages, unreliable storage and deliveries that have ended.
 */
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import type { Delivery, Options, Store } from "@engage/client";
import { Browser, mortal, store } from "./lib/browser.ts";
import { type Client, outcome, World } from "./lib/setup.ts";

const ANSWERS = { why: "too slow" };

let world: World;
beforeEach(() => {
  world = new World();
  world.server.publish("ann", { id: "nps", steps: 3 });
});
afterEach(() => world.end());

const stored = () => world.server.delivery("ann", "nps");
const fakeSocket = () => world.server.environment.WebSocket;

/** Returns a client that shows the survey, and whose socket has died without a close event. */
async function withDeadSocket(environment: Options["environment"] = {}): Promise<[Client, Delivery]> {
  const { WebSocket, die } = mortal(fakeSocket());
  const client = world.connect({ environment: { ...environment, WebSocket } });
  const delivery = await client.offered("nps");
  await world.clock.settle();
  die();
  return [client, delivery];
}

/** Completes the survey offline and closes the client. Returns the device ID. */
async function completeOffline(options: Partial<Options>): Promise<string> {
  const client = world.connect(options);
  const delivery = await client.offered("nps");
  world.server.stop();
  void delivery.complete(ANSWERS);
  void client.engage.track("paid");
  await client.engage.close();
  await world.clock.settle();
  world.server.start();
  return client.engage.device;
}

describe("the response deadline", () => {
  test("sends an ack by beacon, then replaces the dead socket", async () => {
    const [, delivery] = await withDeadSocket();
    const confirm = outcome(delivery.complete(ANSWERS));
    await world.clock.pass(4_000);
    assert.deepEqual(stored()?.data, ANSWERS);
    await world.clock.pass(6_000);
    assert.equal(confirm.value?.yours, true);
  });

  test("uses fetch in a runtime without beacons, also for events", async () => {
    const [client] = await withDeadSocket({ sendBeacon: undefined });
    void client.engage.track("paid");
    await world.clock.pass(4_000);
    assert.equal(world.server.events("ann").length, 1);
  });

  test("reconnects in a runtime that has only WebSockets", async () => {
    const [, delivery] = await withDeadSocket({ sendBeacon: undefined, fetch: undefined });
    void delivery.dismiss();
    await world.clock.pass(10_000);
    assert.equal(stored()?.state, "dismissed");
  });

  test("is not extended by later acks", async () => {
    const [, delivery] = await withDeadSocket();
    for (const step of [1, 2]) {
      void delivery.step(step);
      await world.clock.pass(2_000);
    }
    assert.equal(stored()?.step, 2);
  });

  test("resends on a live connection and keeps that connection", async () => {
    const client = world.connect({ environment: { sendBeacon: () => true } });
    const delivery = await client.offered("nps");
    world.server.loseNextConfirm(2);
    const results = [outcome(delivery.step(1)), outcome(client.engage.track("paid"))];
    await world.clock.pass(4_000);
    assert.deepEqual(results.map(({ isSettled }) => isSettled), [true, true]);
    assert.equal(world.heard("hello").length, 1);
  });

  test("backs off, starts again for a new ack, and stops after the confirm", async () => {
    let beacons = 0;
    const delivery = await world.connect({ environment: { sendBeacon: () => ++beacons > 0 } }).offered("nps");
    world.server.stop();
    void delivery.step(1);
    await world.clock.pass(60_000);
    assert.equal(beacons, 4);
    const confirm = outcome(delivery.step(2));
    await world.clock.pass(4_000);
    assert.equal(beacons, 5);
    world.server.start();
    await world.until(() => confirm.isSettled);
    beacons = 0;
    await world.clock.pass(200_000);
    assert.equal(beacons, 0);
  });
});

describe("unconfirmed answers are sent immediately", () => {
  for (const event of ["visibilitychange", "freeze"]) {
    test(`on ${event}`, async () => {
      const tab = new Browser(world.clock, world.environment).open();
      const [, delivery] = await withDeadSocket(tab.environment);
      void delivery.complete(ANSWERS);
      tab.document.visibilityState = "hidden";
      tab.document.dispatchEvent(new Event(event));
      assert.deepEqual(stored()?.data, ANSWERS);
    });
  }

  test("when a native app goes to the background", async () => {
    let notify = (_state: string): void => {};
    const appState = {
      currentState: "active",
      addEventListener(_name: string, listener: typeof notify) {
        notify = listener;
        return { remove() {} };
      },
    };
    const [, delivery] = await withDeadSocket({ appState, sendBeacon: undefined });
    void delivery.complete(ANSWERS);
    appState.currentState = "background";
    notify("background");
    await world.clock.settle();
    assert.deepEqual(stored()?.data, ANSWERS);
  });

  test("if the page is already hidden", async () => {
    const [client, delivery] = await withDeadSocket();
    client.engage.setVisible(false);
    void delivery.complete(ANSWERS);
    assert.deepEqual(stored()?.data, ANSWERS);
  });

  test("when the client closes", async () => {
    const [client, delivery] = await withDeadSocket();
    void delivery.complete(ANSWERS);
    await client.engage.close();
    assert.deepEqual(stored()?.data, ANSWERS);
  });

  test("by a hidden follower whose leader is frozen", async () => {
    const browser = new Browser(world.clock, world.environment);
    const [leader, follower] = [browser.open(), browser.open()];
    leader.look(false);
    await world.connect({ device: undefined, environment: leader.environment }).open();
    const delivery = await world.connect({ device: undefined, environment: follower.environment }).offered("nps");
    leader.freeze();
    void delivery.complete(ANSWERS);
    follower.look(false);
    assert.deepEqual(stored()?.data, ANSWERS);
    leader.thaw();
  });
});

describe("the device ID and the outbox survive a store", () => {
  const sleep = (ms: number) => new Promise((done) => world.clock.environment.setTimeout(() => done(0), ms));

  /** Returns a store that awaits `before` ahead of each operation. */
  const impaired = (disk: Store, before: () => unknown): Store => ({
    getItem: async (key) => Promise.resolve(before()).then(() => disk.getItem(key)),
    setItem: async (key, value) => Promise.resolve(before()).then(() => disk.setItem(key, value)),
  });

  const failFor = (ms: number) => {
    const end = world.clock.now + ms;
    return () => world.clock.now < end && Promise.reject(new Error("the disk is busy"));
  };

  const faults: Record<string, () => () => unknown> = {
    "that takes 10 s for every operation": () => () => sleep(10_000),
    "that runs one operation at a time, for 3 s each": () => {
      let queue: Promise<unknown> = Promise.resolve();
      return () => (queue = queue.then(() => sleep(3_000)));
    },
    "whose first operation never finishes": () => {
      let count = 0;
      return () => count++ === 0 && new Promise(() => {});
    },
    "that fails for 5 s": () => failFor(5_000),
  };

  for (const [name, fault] of Object.entries(faults)) {
    test(name, async () => {
      const disk = store();
      const device = await completeOffline({ device: undefined, storage: disk });
      const client = await world.connect({ device: undefined, storage: impaired(disk, fault()) }).open();
      assert.deepEqual([client.engage.device, client.ids, stored()?.data], [device, [], ANSWERS]);
    });
  }

  test("that fails for a whole session", async () => {
    const disk = store();
    const device = await completeOffline({ device: undefined, storage: disk });
    const degraded = await world.connect({ device: undefined, storage: impaired(disk, failFor(16_000)) }).open();
    await world.clock.pass(60_000);
    await degraded.engage.close();
    const client = await world.connect({ device: undefined, storage: disk }).open();
    assert.deepEqual([client.engage.device, stored()?.data], [device, ANSWERS]);
  });

  for (const ms of [1_000, 40_000]) {
    test(`whose writes fail for ${ms} ms`, async () => {
      const disk = store();
      const storage = { ...impaired(disk, failFor(ms)), getItem: disk.getItem };
      const client = world.connect({ device: undefined, storage });
      const delivery = await client.offered("nps");
      world.server.stop();
      void delivery.complete(ANSWERS);
      await world.clock.pass(ms * 2);
      assert.equal(disk.all.get("engage:device"), client.engage.device);
      assert.match(disk.all.get(`engage:outbox:ann\n${client.engage.device}`) ?? "", /too slow/);
    });
  }

  test("that finishes a read after the client has closed", async () => {
    const disk = store();
    const client = world.connect({ transport: "websocket", storage: impaired(disk, () => sleep(1_000)) });
    await world.clock.pass(500);
    await client.engage.close();
    await world.clock.pass(5_000);
    assert.equal(disk.all.size, 0, "another client may own the outbox by now");
  });
});

describe("one user's messages are not sent as another's", () => {
  test("in a runtime without atob or TextDecoder", async (context) => {
    const globals = Object.getOwnPropertyDescriptors(globalThis);
    const restore = () => Object.defineProperties(globalThis, { atob: globals.atob, TextDecoder: globals.TextDecoder });
    context.after(restore);
    Object.defineProperties(globalThis, { atob: { value: undefined }, TextDecoder: { value: undefined } });
    const storage = store();
    const environment = { fetch: undefined };
    await completeOffline({ storage, environment });
    await world.connect({ storage, environment, getToken: () => world.server.token("bob") }).open();
    assert.deepEqual([world.heard("hello").at(-1)?.acks, world.server.events("bob")], [[], []]);
    await world.connect({ storage, environment }).open();
    assert.deepEqual(stored()?.data, ANSWERS);
  });

  for (const option of ["token", "getToken"]) {
    test(`with an unreadable ${option}`, async () => {
      const storage = store();
      storage.setItem("engage:outbox:\nphone", JSON.stringify([{ id: "nps", window: "w-ann", step: 3 }]));
      const before = new Map(storage.all);
      const client = world.connect({ storage, ...(option === "token" ? { token: "a.b.c" } : { getToken: () => "a.b.c" }) });
      void client.engage.track("paid");
      await world.clock.pass(10_000);
      assert.deepEqual([world.heard("hello").flatMap(({ acks }) => acks), storage.all], [[], before]);
    });
  }

  test("after getToken has returned the other user's token", async () => {
    let getToken = () => world.server.token("ann");
    const client = await world.connect({ getToken: () => getToken() }).open();
    getToken = () => world.server.token("bob");
    client.engage.reconnect();
    await world.until(() => client.engage.state.name === "closed");
    getToken = () => assert.fail("offline");
    client.engage.reconnect();
    await world.clock.settle();
    void client.engage.track("paid");
    await world.clock.pass(60_000);
    assert.deepEqual([world.server.connections, world.server.events("bob")], [[], []]);
  });
});

test("a page from the back-forward cache loads its outbox before it connects, even if getToken fails", async () => {
  const tab = new Browser(world.clock, world.environment).open();
  let failures = 0;
  const getToken = () => (failures-- > 0 ? assert.fail("offline") : world.server.token("ann"));
  const delivery = await world.connect({ getToken, environment: tab.environment }).offered("nps");
  world.server.stop();
  void delivery.complete(ANSWERS);
  tab.hide();
  await world.clock.settle();
  world.server.start();
  failures = 1;
  tab.back();
  await world.clock.pass(3_000);
  assert.deepEqual(stored()?.data, ANSWERS);
});

describe("a late answer is stored", () => {
  for (const end of ["withdraw", "expire"] as const) {
    test(`after the confirm of an earlier ack reports the ${end}`, async () => {
      const delivery = await world.connect().offered("nps");
      world.server[end]("ann", "nps");
      void delivery.step(1, { first: 1 });
      // The rejection keeps the completion in the outbox while the first confirm arrives.
      await Promise.resolve();
      world.server.refuseNext("unavailable", true);
      const confirm = outcome(delivery.complete(ANSWERS));
      await world.until(() => confirm.isSettled);
      assert.deepEqual([confirm.value?.settled, confirm.value?.stored], [true, true]);
      assert.deepEqual([stored()?.data, stored()?.step, stored()?.lateStep], [ANSWERS, 0, 3]);
    });
  }

  test("if it is given after the delivery was confirmed as settled", async () => {
    const delivery = await world.connect().offered("nps");
    world.server.cut();
    world.server.withdraw("ann", "nps");
    const shown = outcome(delivery.shown());
    await world.until(() => shown.value?.settled);
    assert.equal((await delivery.complete(ANSWERS)).stored, true);
    assert.equal(stored()?.state, "withdrawn");
  });

  test("if its ack is rejected temporarily and the dismissal is confirmed first", async () => {
    const delivery = await world.connect().offered("nps");
    world.server.refuseNext("unavailable", true);
    const confirm = outcome(delivery.step(1, ANSWERS));
    await delivery.dismiss();
    await world.until(() => confirm.isSettled);
    assert.deepEqual([stored()?.state, stored()?.data], ["dismissed", ANSWERS]);
  });
});

test("stale data and a second completion are confirmed as not stored", async () => {
  const phone = world.connect();
  const old = await phone.offered("nps");
  phone.engage.setVisible(false);
  const current = await world.connect({ device: "laptop" }).offered("nps");
  await current.step(1, { score: 9 });
  assert.equal((await old.step(1, { score: 2 })).stored, false);
  await current.complete();
  assert.equal((await old.complete({ score: 2 })).stored, false);
  assert.deepEqual(stored()?.data, { score: 9 });
});

describe("the hello", () => {
  const key = { id: "nps", window: "w-ann" };

  test("has the stored acks and dismissals, with the revision that was on screen", async () => {
    const storage = store();
    world.server.update("ann", "nps", "first edit");
    const client = world.connect({ storage });
    const delivery = await client.offered("nps");
    world.server.stop();
    void delivery.step(2, { first: 1 });
    void delivery.dismiss(ANSWERS);
    await client.engage.close();
    await world.clock.settle();
    world.server.update("ann", "nps", "second edit");
    world.server.start();
    const next = await world.connect({ storage }).open();
    const { acks, dismissals } = world.heard("hello").at(-1) ?? {};
    assert.deepEqual(acks, [{ ...key, step: 2, data: { first: 1 }, revision: 1 }]);
    assert.deepEqual(dismissals, [{ ...key, step: 2, data: ANSWERS, revision: 1 }]);
    assert.deepEqual([stored()?.state, stored()?.answeredRevision, stored()?.offers], ["dismissed", 1, 1]);
    assert.deepEqual([next.engage.pending, world.heard("dismiss")], [0, []]);
  });

  test("has the context", async () => {
    const context = { platform: "ios", build: 7, beta: true };
    await world.connect({ context }).open();
    assert.deepEqual(world.heard("hello")[0]?.context, context);
  });
});
