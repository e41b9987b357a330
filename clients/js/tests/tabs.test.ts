/**
 * Tabs of one browser as one device: who connects, who shows, and what happens when a tab goes.
 */
import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import { mortal, type Tab } from "./lib/browser.ts";
import type { Environment, Options } from "../src/types.ts";
import { browser, resetBrowser, world } from "./lib/fixture.ts";
import { type Client, outcome } from "./lib/setup.ts";

const survey = { id: "nps", steps: 3 };

/** A tab with a client in it. The device's id is the browser's own. */
const open = (tab: Tab = browser.open(), options: Partial<Options> = {}): Client & { tab: Tab } =>
  Object.assign(world.connect({ device: undefined, ...options, environment: { ...tab.environment, ...options.environment } }), { tab });

describe("two tabs", () => {
  test("are one device with one connection", async () => {
    const [one, two] = [await open().open(), await open().open()];
    assert.equal(world.server.connections.length, 1);
    assert.equal(world.heard("hello").length, 1);
    assert.ok(one.engage.device.length > 8);
    assert.equal(two.engage.device, one.engage.device);
    assert.equal(two.engage.user, "ann");
    assert.equal((await two.engage.ready()).connection, (await one.engage.ready()).connection);
  });

  test("that start at the same time are one device too", async () => {
    const all = [open(), open(), open()];
    for (const client of all) await client.open();
    assert.equal(new Set(all.map(({ engage }) => engage.device)).size, 1);
    assert.equal(world.heard("hello").length, 1);
  });

  test("an offer is shown in the one that was looked at last, and nowhere else", async () => {
    const [one, two] = [await open().open(), await open().open()];
    one.tab.look(false);
    two.tab.look(true);
    await world.clock.settle();
    world.server.publish("ann", survey);
    const delivery = await two.offered("nps");
    assert.deepEqual(one.ids, []);
    assert.equal((await delivery.step(1, { q1: 9 })).step, 1);
    assert.equal(delivery.nextStep, 2);
  });

  test("what is on the screen stays there while it can be seen, and moves with the person when it can't", async () => {
    const [one, two] = [await open().open(), await open().open()];
    two.tab.look(false);
    one.tab.look(true);
    world.server.publish("ann", survey);
    const here = await one.offered("nps");
    await here.step(1, { q1: 9 });
    two.tab.look(true);
    await world.clock.settle();
    assert.deepEqual(two.ids, [], "two windows side by side");
    one.tab.look(false);
    const there = await two.offered("nps");
    assert.deepEqual([there.nextStep, there.data], [2, { q1: 9 }]);
    assert.equal(here.signal.reason, "moved");
    assert.equal(world.server.delivery("ann", "nps")?.offers, 1, "the server noticed nothing of it");
    assert.equal((await there.complete()).yours, true);
  });

  test("what belongs to the page in one window doesn't wait in the other, and what is on a screen stays there", async () => {
    const leader = await open().open();
    leader.tab.look(false);
    const [one, two] = [await open(undefined, { when: ({ id }) => id !== "two" }).open(), await open(undefined, { when: ({ id }) => id !== "one" }).open()];
    world.server.publish("ann", { id: "two", steps: 2 });
    const there = await two.offered("two");
    await there.shown();
    world.server.publish("ann", { id: "one", steps: 2 });
    await world.clock.settle();
    assert.deepEqual(one.ids, [], "the second window was the last in use");
    one.tab.focus();
    await (await one.offered("one")).shown();
    leader.tab.close();
    await world.until(() => world.heard("hello").length === 2 && two.isOpen);
    for (const { tab } of [two, one]) {
      tab.focus();
      await world.clock.settle();
    }
    assert.deepEqual([one.ids, two.ids, there.signal.aborted], [["one"], ["two"], false]);
  });

  for (const leads of [true, false]) {
    test(`what was handed out in the one that ${leads ? "has" : "doesn't have"} the connection stays there when the other one is used, unless it is kept back`, async () => {
      const tabs = [await open().open(), await open().open()] as const;
      const [here, there] = leads ? tabs : [tabs[1], tabs[0]];
      here.tab.focus();
      await world.clock.settle();
      world.server.publish("ann", survey);
      const delivery = await here.offered("nps");
      there.tab.focus();
      await world.clock.settle();
      assert.deepEqual([delivery.signal.aborted, there.ids], [false, []]);
      delivery.setVisible(false);
      assert.equal((await there.offered("nps")).nextStep, 1);
      assert.equal(delivery.signal.reason, "moved");
    });
  }

  test("what was released in one comes up in the other when that is used", async () => {
    const [one, two] = [await open().open(), await open().open()];
    two.tab.focus();
    await world.clock.settle();
    world.server.publish("ann", survey);
    const delivery = await two.offered("nps");
    await delivery.step(1);
    delivery.release();
    one.tab.focus();
    assert.equal((await one.offered("nps")).nextStep, 2);
    assert.deepEqual(two.ids, ["nps"]);
  });

  test("the device is visible as long as one of them is", async () => {
    const [one, two] = [await open().open(), await open().open()];
    one.tab.look(false);
    await world.clock.settle();
    assert.deepEqual(world.heard("visible"), []);
    two.tab.look(false);
    await world.clock.settle();
    assert.deepEqual(
      world.heard("visible").map(({ visible }) => visible),
      [false],
    );
  });

  test("over a stream show what came while nobody looked when it is back, unless it was done elsewhere meanwhile", async () => {
    const tabs = [open(undefined, { transport: "stream" }), open(undefined, { transport: "stream" })] as const;
    for (const client of tabs) await client.open();
    const [, led] = tabs;
    const phone = await world.connect().open();
    for (const id of ["done", "left"]) world.server.publish("ann", { id, targets: "all" });
    for (const { tab } of tabs) tab.look(false);
    await world.until(() => world.server.connections.length === 1);
    await (await phone.offered("done")).complete();
    await phone.engage.close();
    led.tab.look(true);
    await led.offered("left");
    assert.deepEqual(led.ids, ["left"]);
  });

  for (const leads of [true, false]) {
    test(`on a line that died show what came before only when it is back, also in the one that ${leads ? "has" : "doesn't have"} it, unless it was done elsewhere`, async () => {
      const { WebSocket, die } = mortal(world.environment.WebSocket as Environment["WebSocket"]);
      const tabs = [await open(undefined, { environment: { WebSocket } }).open(), await open(undefined, { environment: { WebSocket } }).open()] as const;
      for (const { tab } of tabs) tab.look(false);
      for (const id of ["done", "left"]) world.server.publish("ann", { id, targets: "all" });
      await world.clock.settle();
      die();
      const phone = world.connect();
      await (await phone.offered("done")).complete();
      await phone.engage.close();
      world.clock.sleep(8 * 3_600_000);
      const back = tabs[leads ? 0 : 1];
      back.tab.look(true);
      await back.offered("left");
      assert.deepEqual(back.ids, ["left"]);
    });
  }

  test("a notice is told in the one that is looked at", async () => {
    const [one, two] = [await open().open(), await open().open()];
    one.tab.look(false);
    await world.clock.settle();
    world.server.notice("ann", "flash");
    await world.until(() => two.told.includes("notice flash"));
    assert.ok(!one.told.includes("notice flash"));
  });
});

describe("when the tab with the connection", () => {
  test("is closed, another one connects, with what is on its screen, and its acks are answered", async () => {
    const [one, two] = [await open().open(), await open().open()];
    one.tab.look(false);
    two.tab.look(true);
    world.server.publish("ann", survey);
    const delivery = await two.offered("nps");
    world.server.loseNextConfirm();
    const answer = outcome(delivery.step(1));
    await world.clock.settle();
    one.tab.close();
    await world.until(() => answer.isSettled);
    assert.equal(answer.value?.step, 1);
    assert.deepEqual(world.heard("hello").at(-1)?.open, [{ id: "nps", window: "w-ann" }]);
    assert.deepEqual(two.ids, ["nps"], "it was not offered again");
    assert.ok(two.isOpen);
    await delivery.complete();
  });

  test("crashes, another one connects", async () => {
    const [one, two] = [await open().open(), await open().open()];
    world.server.publish("ann", survey);
    await world.until(() => two.ids.length + one.ids.length);
    one.tab.crash();
    world.server.cut();
    await world.until(() => world.heard("hello").length === 2 && two.isOpen);
    await two.offered("nps");
    assert.equal(world.server.connections.length, 1);
  });

  test("is closed, the one that was in use still is", async () => {
    const leader = await open().open();
    leader.tab.look(false);
    const [one, two] = [await open().open(), await open().open()];
    one.tab.focus();
    await world.clock.settle();
    leader.tab.close();
    await world.until(() => world.heard("hello").length === 2 && one.isOpen && two.isOpen);
    world.server.publish("ann", survey);
    await one.offered("nps");
    assert.deepEqual(two.ids, []);
  });

  test("is closed, and another one right after it, the last one connects once, and hears what comes", async () => {
    const [one, two, three] = [await open().open(), await open().open(), await open().open()];
    one.tab.close();
    await world.clock.pass(60);
    three.tab.close();
    await world.clock.pass(3_000);
    world.server.publish("ann", survey);
    await world.clock.settle();
    assert.deepEqual([world.heard("hello").length, two.ids], [2, ["nps"]]);
  });

  test("closes its client, the others stay open", async () => {
    const [one, two] = [await open().open(), await open().open()];
    await one.engage.close();
    await world.until(() => world.heard("hello").length === 2 && two.isOpen);
    assert.deepEqual([one.engage.state.name, two.told.includes("closed")], ["closed", false]);
    world.server.publish("ann", survey);
    await two.offered("nps");
  });
});

describe("when another tab", () => {
  test("is closed, what it showed comes up in one that can be seen", async () => {
    const [one, two] = [await open().open(), await open().open()];
    one.tab.look(false);
    two.tab.look(true);
    world.server.publish("ann", survey);
    await (await two.offered("nps")).step(1);
    two.tab.close();
    one.tab.look(true);
    assert.equal((await one.offered("nps")).nextStep, 2);
    assert.equal(world.heard("hello").length, 1);
  });

  test("crashes, the same", async () => {
    const [one, two] = [await open().open(), await open().open()];
    one.tab.look(false);
    two.tab.look(true);
    world.server.publish("ann", survey);
    await two.offered("nps");
    two.tab.crash();
    one.tab.look(true);
    await one.offered("nps");
  });

  test("said something just before it was closed, it is recorded", async () => {
    const [one, two] = [await open().open(), await open().open()];
    one.tab.look(false);
    two.tab.look(true);
    world.server.publish("ann", survey);
    const delivery = await two.offered("nps");
    void delivery.step(2);
    await new Promise((resolve) => setImmediate(resolve));
    two.tab.close();
    await world.until(() => world.server.delivery("ann", "nps")?.step === 2);
    assert.ok(one.isOpen);
  });
});

describe("a page that goes", () => {
  test("says what has no confirm by a beacon, and shows it to nobody again", async () => {
    world.server.publish("ann", { id: "banner" });
    const one = open();
    const delivery = await one.offered("banner");
    world.server.loseNextConfirm();
    void delivery.shown();
    await world.clock.settle();
    const before = world.server.received.length;
    one.tab.close();
    assert.deepEqual(world.server.received.slice(before), [{ type: "ack", id: "banner", window: "w-ann", step: 0 }]);
    await world.clock.settle();
    const two = await open().open();
    assert.deepEqual([two.ids, two.engage.pending], [[], 0]);
  });

  for (const leads of [true, false]) {
    test(`is heard to its last word, where it ${leads ? "has" : "doesn't have"} the connection`, async () => {
      const one = await open().open();
      const two = leads ? one : await open().open();
      if (!leads) one.tab.look(false);
      world.server.publish("ann", survey);
      const delivery = await two.offered("nps");
      // The client was there first, and hears of it first.
      two.tab.window.addEventListener("pagehide", () => void delivery.step(1));
      two.tab.document.addEventListener("visibilitychange", () => void delivery.step(2, { last: "word" }));
      two.tab.window.dispatchEvent(new Event("pagehide"));
      two.tab.look(false);
      await new Promise((resolve) => setImmediate(resolve));
      two.tab.crash();
      await world.until(() => world.server.delivery("ann", "nps")?.step === 2);
      assert.deepEqual(world.server.delivery("ann", "nps")?.data, { last: "word" });
    });
  }

  test("and is ended while nobody looks is heard to its last word over a stream, too", async () => {
    world.server.publish("ann", survey);
    const one = open(undefined, { transport: "stream" });
    const delivery = await one.offered("nps");
    await world.clock.settle();
    one.tab.document.addEventListener("visibilitychange", () => void delivery.step(2));
    one.tab.look(false);
    one.tab.crash();
    await world.clock.settle();
    assert.equal(world.server.delivery("ann", "nps")?.step, 2);
  });

  test("says nothing when there is nothing to say", async () => {
    const one = await open().open();
    const before = world.server.received.length;
    one.tab.close();
    await world.clock.settle();
    assert.equal(world.server.received.length, before);
    assert.equal(world.server.connections.length, 0, "what it held is free at once");
  });

  test("into the back-forward cache comes back with what is on its screen", async () => {
    world.server.publish("ann", survey);
    const one = open();
    const delivery = await one.offered("nps");
    one.tab.hide();
    await world.clock.settle();
    assert.equal(world.server.connections.length, 0);
    assert.equal(one.engage.state.name === "waiting" && one.engage.state.code, "hidden");
    const answer = outcome(delivery.step(1));
    one.tab.back();
    await one.open();
    await world.until(() => answer.isSettled);
    assert.deepEqual(one.ids, ["nps"]);
    assert.deepEqual(world.heard("hello").at(-1)?.open, [{ id: "nps", window: "w-ann" }]);
  });

  test("into the back-forward cache leaves the connection to another tab", async () => {
    const [one, two] = [await open().open(), await open().open()];
    one.tab.hide();
    await world.until(() => two.isOpen && world.heard("hello").length === 2);
    one.tab.back();
    await world.until(() => one.isOpen);
    assert.equal(world.server.connections.length, 1);
    assert.equal(world.heard("hello").length, 2, "it joins the one that has it now");
  });

  for (const leads of [true, false]) {
    test(`into the back-forward cache says once what is said right after it comes back, also when ${leads ? "it leads later" : "it goes for good"}`, async () => {
      const one = await open().open();
      let token: Promise<unknown> | undefined;
      const two = await open(undefined, { getToken: async () => (await token, world.server.token("ann")) }).open();
      one.tab.look(false);
      await world.clock.settle();
      world.server.publish("ann", { ...survey, snooze: "4h" });
      const delivery = await two.offered("nps");
      let give = (): void => {};
      token = new Promise<void>((resolve) => (give = resolve));
      two.tab.hide();
      two.tab.back();
      const answer = outcome(delivery.dismiss());
      await world.clock.settle();
      give();
      await world.until(() => answer.isSettled);
      await world.clock.pass(4 * 3_600_000);
      world.server.wake("ann");
      await world.until(() => two.offers.length === 2);
      const [goes, stays] = leads ? [one, two] : [two, one];
      goes.tab.close();
      stays.tab.look(true);
      await world.until(() => stays.isOpen && stays.ids.includes("nps"));
      await world.clock.pass(5_000);
      assert.deepEqual([world.heard("dismiss").length, stays.offers.at(-1)?.signal.aborted], [1, false]);
    });
  }

  test("into the back-forward cache takes back no step, when it comes, from the tab that went on", async () => {
    const [one, two] = [await open().open(), await open().open()];
    one.tab.look(false);
    two.tab.look(true);
    world.server.publish("ann", survey);
    const before = await two.offered("nps");
    two.tab.hide();
    one.tab.look(true);
    await (await one.offered("nps")).step(1);
    two.tab.back();
    await world.until(() => two.isOpen && before.signal.aborted);
    one.tab.look(false);
    await world.until(() => two.offers.length === 2);
    assert.equal(two.offers[1]?.nextStep, 2);
  });
});

describe("somebody who signs out", () => {
  /** A tab of Ann, as long as she is signed in. */
  const openAs = (who: { user: string | null }) => {
    const tab = browser.open();
    return Object.assign(world.connect({ device: undefined, environment: tab.environment, getToken: () => who.user && world.server.token(who.user) }), { tab });
  };

  for (const leads of [true, false]) {
    test(`in the tab that ${leads ? "has" : "doesn't have"} the connection is signed out in all`, async () => {
      const who: { user: string | null } = { user: "ann" };
      const tabs = [await openAs(who).open(), await openAs(who).open()];
      const [here, there] = leads ? tabs : tabs.reverse();
      who.user = null;
      await here?.engage.close();
      await world.until(() => there?.engage.state.name === "closed");
      world.server.publish("ann", { id: "private" });
      who.user = "bob";
      await openAs(who).open();
      await world.clock.pass(60_000);
      assert.deepEqual([there?.ids, world.server.delivery("ann", "private")?.state], [[], "queued"]);
    });
  }

  test("while nobody looks, and a stream rests, is signed out in all", async () => {
    const who: { user: string | null } = { user: "ann" };
    const openOver = (tab: Tab) => world.connect({ device: undefined, transport: "stream", environment: tab.environment, getToken: () => who.user && world.server.token(who.user) }).open();
    const [tab, other] = [browser.open(), browser.open()];
    const [here, there] = [await openOver(tab), await openOver(other)];
    for (const one of [tab, other]) one.look(false);
    await world.until(() => !world.server.connections.length);
    who.user = null;
    await there.engage.close();
    await world.until(() => here.engage.state.name === "closed");
  });

  test("and in again in a third tab is shown there what comes, whatever the old tabs still have", async () => {
    const who: { user: string | null } = { user: "ann" };
    const [one, two] = [await openAs(who).open(), await openAs(who).open()];
    who.user = null;
    await two.engage.close();
    await world.until(() => one.engage.state.name === "closed");
    who.user = "ann";
    const three = await openAs(who).open();
    world.server.publish("ann", survey);
    await three.offered("nps");
    one.engage.reconnect();
    await one.open();
    assert.deepEqual([world.server.connections.length, three.told.includes("closed")], [1, false]);
  });

  test("and comes back to a page of before is asked who they are", async () => {
    const who: { user: string | null } = { user: "ann" };
    const one = await openAs(who).open();
    one.tab.hide();
    who.user = "bob";
    one.tab.back();
    await world.until(() => one.engage.state.name === "closed");
    assert.equal(one.engage.state.name === "closed" && one.engage.state.code, "other_user");
  });
});

test("a token that is good no more ends its own tab: the others go on, each with its own", async () => {
  const tokenOf = (n: number): string => world.server.token("ann", { exp: 2_000_000_000 + n });
  const openWith = (n: number) => open(undefined, { getToken: undefined, token: tokenOf(n) }).open();
  const [one, two, three] = [await openWith(1), await openWith(2), await openWith(3)];
  world.server.revoke(tokenOf(2));
  world.server.revoke(tokenOf(1));
  await world.until(() => two.engage.state.name === "closed" && three.isOpen && world.server.connections.length);
  assert.deepEqual([one.engage.state.name, three.told.includes("closed")], ["closed", false]);
  world.server.publish("ann", survey);
  await three.offered("nps");
  assert.deepEqual([one.ids, two.ids], [[], []]);
});

describe("a tab that the browser froze", () => {
  test("and then ended takes no answer with it that was given in another one", async () => {
    const posted: string[] = [];
    const sendBeacon = (url: string, body: string): boolean => (posted.push(JSON.parse(body).device as string), world.server.environment.sendBeacon(url, body));
    const [one, two] = [await open().open(), await open(undefined, { environment: { sendBeacon } }).open()];
    one.tab.look(false);
    two.tab.look(true);
    world.server.publish("ann", survey);
    const delivery = await two.offered("nps");
    one.tab.freeze();
    void delivery.step(1);
    await world.clock.settle();
    two.tab.window.addEventListener("pagehide", () => void delivery.step(2, { last: "word" }));
    two.tab.close();
    one.tab.crash();
    const { step, data } = world.server.delivery("ann", "nps") ?? {};
    assert.deepEqual([step, data, new Set(posted)], [2, { last: "word" }, new Set([one.engage.device])]);
  });

  test("gives its connection to one that can be seen, and joins it when it thaws", async () => {
    const [one, two] = [await open().open(), await open().open()];
    world.server.publish("ann", survey);
    const before = await two.offered("nps");
    one.tab.look(false);
    await world.clock.settle();
    one.tab.freeze();
    world.server.publish("ann", { id: "news" });
    await world.until(() => two.ids.includes("news"), 20_000);
    one.tab.thaw();
    await world.clock.pass(20_000);
    assert.deepEqual([one.isOpen, two.isOpen, world.server.connections.length, one.told.includes("closed")], [true, true, 1, false]);
    assert.equal((await before.complete()).yours, true);
  });

  test("and hears over its stream, before all else, that another one took its place, is not closed by that", async () => {
    const { fetch } = world.environment as Environment;
    let thaw = (): void => {};
    let frozen: Promise<void> | undefined;
    const freezing: Environment["fetch"] = async (input, init) => {
      const answer = await fetch(input, init);
      const reader = answer.body?.getReader();
      const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
        const { value } = (await reader?.read()) ?? {};
        await frozen;
        if (value) controller.enqueue(value);
        else controller.close();
      };
      return new Response(new ReadableStream({ pull }), { status: answer.status });
    };
    const one = await open(undefined, { transport: "stream", environment: { fetch: freezing } }).open();
    const two = await open(undefined, { transport: "stream" }).open();
    one.tab.look(false);
    await world.clock.settle();
    one.tab.freeze();
    frozen = new Promise((resolve) => (thaw = resolve));
    world.server.publish("ann", { id: "news" });
    await world.until(() => two.ids.includes("news"), 20_000);
    thaw();
    await world.clock.settle();
    one.tab.thaw();
    await world.clock.pass(20_000);
    assert.deepEqual([one.isOpen, one.told.includes("closed"), world.server.connections.length], [true, false, 1]);
  });

  test("is let be by one that can't be seen", async () => {
    const [one, two] = [await open().open(), await open().open()];
    two.tab.look(false);
    await world.clock.settle();
    one.tab.freeze();
    await world.clock.pass(60_000);
    assert.equal(world.heard("hello").length, 1);
    one.tab.thaw();
  });
});

describe("an edit", () => {
  test("is seen in the tab that shows it, and named by the one that connects next", async () => {
    const [one, two] = [await open().open(), await open().open()];
    one.tab.look(false);
    two.tab.look(true);
    world.server.publish("ann", { ...survey, payload: "old" });
    const delivery = await two.offered("nps");
    world.server.update("ann", "nps", "new");
    await world.until(() => delivery.payload === "new");
    one.tab.close();
    await world.until(() => world.heard("hello").length === 2 && two.isOpen);
    assert.deepEqual(world.heard("hello").at(-1)?.open, [{ id: "nps", window: "w-ann", revision: 1 }]);
    assert.deepEqual(two.told.filter((what) => what.startsWith("update")), ["update nps 1"]);
  });

  test("goes with what moves to another tab, whatever a tab that was away still has", async () => {
    const [one, two] = [await open().open(), await open().open()];
    one.tab.look(false);
    two.tab.look(true);
    world.server.publish("ann", { ...survey, payload: "old" });
    const before = await two.offered("nps");
    two.tab.hide();
    one.tab.look(true);
    const here = await one.offered("nps");
    world.server.update("ann", "nps", "new");
    await world.until(() => here.payload === "new");
    two.tab.back();
    await world.until(() => two.isOpen && before.signal.aborted);
    one.tab.look(false);
    await world.until(() => two.offers.length === 2);
    assert.equal(two.offers[1]?.payload, "new");
  });
});

describe("found by the random walk", () => {
  test("what moved to another tab while its own was away is on one screen when that comes back", async () => {
    const [one, two] = [await open().open(), await open().open()];
    one.tab.look(false);
    two.tab.look(true);
    world.server.publish("ann", survey);
    const there = await two.offered("nps");
    two.tab.hide();
    one.tab.look(true);
    await one.offered("nps");
    two.tab.back();
    await world.until(() => two.isOpen && there.signal.aborted);
    assert.equal(there.signal.reason, "moved");
    assert.equal(one.engage.deliveries.length + two.engage.deliveries.length, 1);
  });

  test("what waits for room in one tab, and was done in another, is not shown when there is room", async () => {
    const one = await open().open();
    const tab = browser.open();
    const two = Object.assign(world.connect({ device: undefined, show: 1, environment: tab.environment }), { tab });
    await two.open();
    one.tab.look(false);
    two.tab.look(true);
    world.server.publish("ann", { id: "first", steps: 2 });
    world.server.publish("ann", { id: "banner" });
    const first = await two.offered("first");
    // The banner waits in the second tab; its ack comes from where it was shown before.
    await world.clock.settle();
    world.server.stop();
    one.tab.look(true);
    two.tab.look(false);
    await world.clock.settle();
    world.server.start();
    const banner = await one.offered("banner");
    await one.open();
    void first.close();
    await banner.shown();
    two.tab.look(true);
    one.tab.look(false);
    await world.clock.pass(5_000);
    assert.ok(!two.ids.includes("banner"), two.ids.join());
  });

  test("a tab that is closed while it waits for its token takes no lead, and tells the others nothing", async () => {
    const one = await open().open();
    let give = (_token: string): void => {};
    const tab = browser.open();
    const two = world.connect({ device: undefined, environment: tab.environment, getToken: () => new Promise((resolve) => (give = resolve)) });
    await world.clock.settle();
    await two.engage.close();
    give(world.server.token("ann"));
    await world.clock.settle();
    one.tab.hide();
    one.tab.back();
    await one.open();
    assert.ok(!one.told.includes("closed"));
    assert.equal(world.server.connections.length, 1);
  });

  test("a dismissal that was kept beside an ack of the same delivery is read back with it", async () => {
    world.server.publish("ann", survey);
    const one = open();
    const delivery = await one.offered("nps");
    world.server.stop();
    void delivery.step(1);
    void delivery.dismiss();
    await world.clock.settle();
    one.tab.crash();
    world.server.start();
    const two = await open().open();
    await world.until(() => world.server.delivery("ann", "nps")?.state === "dismissed");
    assert.deepEqual([two.ids, world.server.delivery("ann", "nps")?.step], [[], 1]);
  });
});

describe("without Web Locks", () => {
  beforeEach(() => {
    resetBrowser({ locks: false });
  });

  test("each tab is a device of its own, so that none replaces another", async () => {
    const [one, two] = [await open().open(), await open().open()];
    assert.notEqual(one.engage.device, two.engage.device);
    assert.equal(one.engage.device.split(".")[0], two.engage.device.split(".")[0]);
    assert.equal(world.server.connections.length, 2);
    world.server.publish("ann", survey);
    await world.until(() => one.ids.length + two.ids.length);
    await world.clock.pass(1_000);
    assert.equal(one.ids.length + two.ids.length, 1, "the server shows it on one of them");
  });

  test("a copy of a tab, with all that the tab has kept, is a device of its own", async () => {
    const [tab, copy] = [browser.open(), browser.open()];
    const one = await open(tab).open();
    for (const [key, value] of tab.session.all) copy.session.setItem(key, value);
    const two = await open(copy).open();
    assert.notEqual(two.engage.device, one.engage.device);
    two.tab.close();
    await world.clock.pass(5_000);
    world.server.publish("ann", survey);
    await one.offered("nps");
  });

  test("each tab connects also where the browser has them and gives none", async () => {
    resetBrowser({ locks: "forbidden" });
    const [one, two] = [await open().open(), await open().open()];
    assert.notEqual(one.engage.device, two.engage.device);
    assert.equal(world.server.connections.length, 2);
  });

  test("a tab that is reloaded is the device that it was", async () => {
    const tab = browser.open();
    const before = (await open(tab).open()).engage.device;
    tab.window.dispatchEvent(new Event("pagehide"));
    const after = (await open(tab).open()).engage.device;
    assert.equal(after, before);
  });
});

test("tabs that were told not to share don't", async () => {
  const tabs = [browser.open(), browser.open()];
  const [one, two] = tabs.map((tab) => world.connect({ device: undefined, tabs: false, environment: tab.environment })) as [Client, Client];
  await one.open();
  await two.open();
  assert.notEqual(one.engage.device, two.engage.device);
});

test("two users in one browser have nothing to do with each other", async () => {
  const ann = await open().open();
  const tab = browser.open();
  const bob = await world.connect({ device: undefined, getToken: () => world.server.token("bob"), environment: tab.environment }).open();
  world.server.publish("bob", survey);
  await bob.offered("nps");
  assert.deepEqual([ann.ids, world.server.connections.length], [[], 2]);
});

test("two devices in one browser, as in a demonstration, are two", async () => {
  const tab = browser.open();
  const [phone, laptop] = [await world.connect({ environment: tab.environment }).open(), await world.connect({ device: "laptop", environment: tab.environment }).open()];
  assert.deepEqual([phone.engage.device, laptop.engage.device, world.server.connections.length], ["phone", "laptop", 2]);
});
