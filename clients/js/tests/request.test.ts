/**
 * `request`: results, ordering, retries and tabs.
 */
import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import type { Engage, Options } from "@engage/client";
import { FakeServer } from "@engage/client/testing";
import { browser, world } from "./lib/fixture.ts";
import { outcome } from "./lib/setup.ts";

beforeEach(() => {
  world.server.addCampaign({ id: "feedback", steps: 2, on_request: "repeat" });
  world.server.addCampaign({ id: "nps", steps: 2, on_request: "once" });
});

async function openTab(options: Partial<Options> = {}) {
  const tab = browser.open();
  return Object.assign(await world.connect({ device: undefined, ...options, environment: tab.environment }).open(), { tab });
}

/** Returns the result, or the code of the error. */
async function request(engage: Engage, id: string): Promise<string | undefined> {
  const result = outcome(engage.request(id));
  await world.until(() => result.isSettled);
  return result.value ?? result.code;
}

for (const transport of ["websocket", "stream"] as const) {
  describe(`request over ${transport}`, () => {
    test("waits for the connection, and overrides when", async () => {
      const client = world.connect({ transport, when: () => false });
      assert.equal(await request(client.engage, "nps"), "offered");
      assert.equal((await client.offered("nps")).requested, true);
      assert.equal(await request(client.engage, "unknown"), "unavailable");
      assert.equal(world.heard("request").length, 2);
    });

    test("follows an ack that must be retried", async () => {
      const client = world.connect({ transport });
      await request(client.engage, "nps");
      const delivery = await client.offered("nps");
      world.server.refuseNext("unavailable", true);
      void delivery.complete();
      assert.equal(await request(client.engage, "nps"), "completed");
    });

    test("begins a repeated campaign under a new key, without answers", async () => {
      const client = world.connect({ transport });
      await request(client.engage, "feedback");
      const first = await client.offered("feedback");
      void first.complete({ text: "old" });
      assert.equal(await request(client.engage, "feedback"), "offered");
      const second = await client.offered("feedback");
      assert.notEqual(second.window, first.window);
      assert.deepEqual([second.nextStep, second.data, client.engage.deliveries], [1, null, [second]]);
    });

    test("is resent after a retryable error and after a lost response", async () => {
      const client = await world.connect({ transport }).open();
      world.server.refuseNext("unavailable", true);
      world.server.loseNextConfirm();
      assert.equal(await request(client.engage, "feedback"), "offered");
      assert.deepEqual([world.heard("request").length, client.ids], [3, ["feedback"]]);
    });

    test("gets a result in a hidden page", async () => {
      const client = await openTab({ transport });
      client.tab.look(false);
      await world.clock.pass(1_000);
      assert.equal(await request(client.engage, "unknown"), "unavailable");
    });
  });
}

test("a request is unavailable on a server without requests, and is not sent", async () => {
  const server = new FakeServer({ requests: false });
  assert.equal(await request(world.connect({ environment: server.environment }).engage, "nps"), "unavailable");
  assert.deepEqual(server.received.map(({ type }) => type), ["hello"]);
});

test("a request that has timed out is never sent", async () => {
  const client = await world.connect().open();
  world.server.stop();
  await world.clock.settle();
  assert.equal(await request(client.engage, "nps"), "timeout");
  world.server.start();
  await client.open();
  await world.clock.pass(10_000);
  assert.deepEqual(world.heard("request"), []);
});

test("a request rejects with the server's error, and when the client closes", async () => {
  const { engage } = await world.connect().open();
  world.server.refuseNext("bad_message");
  assert.equal(await request(engage, ""), "bad_message");
  const interrupted = outcome(engage.request("nps"));
  void engage.close();
  assert.deepEqual([await request(engage, "nps"), interrupted.code], ["closed", "closed"]);
});

test("a request moves an open delivery to the end of the list, without a new offer", async () => {
  world.server.publish("ann", { id: "nps", steps: 2 });
  const client = world.connect();
  const delivery = await client.offered("nps");
  await request(client.engage, "feedback");
  await request(client.engage, "nps");
  assert.deepEqual(client.engage.deliveries.map(({ id }) => id), ["feedback", "nps"]);
  assert.deepEqual([client.ids, delivery.requested, delivery.signal.aborted], [["nps", "feedback"], true, false]);
});

test("a requested delivery gets the next free slot", async () => {
  for (const id of ["first", "second"]) world.server.publish("ann", { id, priority: 9 });
  const client = world.connect({ show: 1 });
  const first = await client.offered("first");
  await request(client.engage, "nps");
  first.close();
  assert.deepEqual(client.ids, ["first", "nps"]);
});

test("the requesting tab takes the delivery from another visible tab", async () => {
  const tabs = [await openTab(), await openTab()];
  for (const [step, index] of [1, 0, 1].entries()) {
    const [here, there] = [tabs[index]?.engage as Engage, tabs[1 - index]?.engage as Engage];
    await world.clock.pass(10);
    assert.equal(await request(here, "feedback"), "offered");
    assert.deepEqual([here.deliveries.map(({ data }) => data), there.deliveries], [[step ? { step: step - 1 } : null], []]);
    await here.deliveries[0]?.draft({ step });
  }
  assert.equal(world.heard("request").length, 3);
});

test("a request from before the election is not sent again when its tab takes the lead", async () => {
  const leader = await openTab();
  const follower = world.connect({ device: undefined, environment: browser.open().environment });
  assert.equal(await request(follower.engage, "unknown"), "unavailable");
  leader.tab.close();
  await world.until(() => world.heard("hello").length === 2);
  await world.clock.pass(1_000);
  assert.equal(world.heard("request").length, 1);
});

test("a follower's request survives the leader's crash", async () => {
  const [leader, follower] = [await openTab(), await openTab()];
  leader.tab.freeze();
  const result = outcome(follower.engage.request("nps"));
  await world.clock.settle();
  leader.tab.crash();
  await follower.offered("nps");
  await world.until(() => result.value === "offered");
});

test("a hello keeps the requested delivery if the device holds more than a hello can list", async () => {
  for (let index = 0; index < 256; index++) world.server.publish("ann", { id: `tip-${index}` });
  const client = await world.connect({ maxInFlight: 256 }).open();
  await request(client.engage, "feedback");
  await client.offered("feedback");
  client.engage.reconnect();
  await world.until(() => world.heard("hello").length === 2);
  const open = world.heard("hello")[1]?.open as { id: string }[];
  assert.deepEqual([open.length, open.some(({ id }) => id === "feedback")], [256, true]);
});
