/**
 * Pages in the back/forward cache, and the moment from which an answer cannot be lost.
 */
import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import type { Options } from "@engage/client";
import type { Tab } from "./lib/browser.ts";
import { browser, world } from "./lib/fixture.ts";
import { type Client, outcome } from "./lib/setup.ts";

const ANSWERS = { score: 9 };

let isOnline: boolean;
beforeEach(() => {
  isOnline = true;
  world.server.publish("ann", { id: "nps", steps: 3 });
});

type Page = Client & { readonly tab: Tab };

function openPage(options: Partial<Options> = {}): Page {
  const tab = browser.open();
  const getToken = (): string => (isOnline ? world.server.token("ann") : assert.fail("offline"));
  return Object.assign(world.connect({ device: undefined, getToken, environment: tab.environment, ...options }), { tab });
}

function setOnline(next: boolean): void {
  isOnline = next;
  if (next) world.server.start();
  else world.server.stop();
}

/** A cached page runs no code, so it keeps any lock that it is granted. */
async function cache({ tab }: Page): Promise<void> {
  tab.hide();
  tab.freeze();
  await world.clock.settle();
}

async function restore({ tab }: Page): Promise<void> {
  tab.thaw();
  tab.back();
  await world.clock.settle();
}

describe("a cached page", () => {
  test("does not inherit the lead", async () => {
    const [first, cached] = [await openPage().open(), await openPage().open()];
    await cache(cached);
    const next = await openPage().open();
    next.tab.look(false);
    first.tab.close();
    const tracked = outcome(next.engage.track("paid"));
    await world.until(() => tracked.isSettled);
  });

  test("takes no lock for a reconnect", async () => {
    const cached = await openPage().open();
    cached.tab.hide();
    cached.engage.reconnect();
    await world.clock.settle();
    assert.equal(world.server.connections.length, 0);
  });
});

describe("a restored page", () => {
  test("stores an offline answer for the next visit", async () => {
    const page = openPage();
    const survey = await page.offered("nps");
    await cache(page);
    setOnline(false);
    await restore(page);
    void survey.complete(ANSWERS);
    assert.equal(survey.saved, true);
    page.tab.crash();
    setOnline(true);
    const next = await openPage().open();
    assert.deepEqual([world.server.delivery("ann", "nps")?.data, next.ids], [ANSWERS, []]);
  });

  for (const isLeader of [true, false]) {
    for (const online of [true, false]) {
      test(`${isLeader ? "leader" : "follower"} removes a survey that was finished ${online ? "online" : "offline"}`, async () => {
        const page = openPage();
        const stale = await page.offered("nps");
        await cache(page);
        const other = openPage();
        const survey = await other.offered("nps");
        if (!online) setOnline(false);
        void survey.complete(ANSWERS);
        await world.clock.settle();
        other.tab.close();
        const reloaded = isLeader ? undefined : openPage({ getToken: () => world.server.token("ann") });
        await world.clock.pass(1_000);
        await restore(page);
        await world.until(() => stale.signal.aborted);
        page.tab.look(false);
        setOnline(true);
        await world.clock.pass(60_000);
        assert.deepEqual([page.ids, reloaded?.ids ?? []], [["nps"], []]);
      });
    }
  }

  test("with an unconfirmed ack removes a survey that another tab has finished", async () => {
    const page = openPage();
    const stale = await page.offered("nps");
    world.server.loseNextConfirm();
    void stale.shown();
    await cache(page);
    const other = openPage();
    const completed = outcome((await other.offered("nps")).complete(ANSWERS));
    await world.until(() => completed.isSettled);
    await restore(page);
    await world.until(() => !page.engage.deliveries.length);
    assert.equal(stale.signal.reason, "done_elsewhere");
  });
});

describe("an offline answer", () => {
  test("in a follower is saved once the leader has stored it", async () => {
    const leader = await openPage().open();
    leader.tab.look(false);
    const survey = await openPage().offered("nps");
    setOnline(false);
    leader.tab.freeze();
    void survey.complete(ANSWERS);
    await world.clock.settle();
    assert.equal(survey.saved, false);
    leader.tab.thaw();
    await world.until(() => survey.saved);
  });

  const broken = { getItem: () => null, setItem: () => Promise.reject(new Error("full")) };
  for (const [name, storage] of [["memory", "memory"], ["a failing store", broken]] as const) {
    test(`in ${name} is saved only by its confirm`, async () => {
      const survey = await openPage({ storage }).offered("nps");
      let events = 0;
      survey.on("saved", () => events++);
      setOnline(false);
      void survey.step(1);
      void survey.complete(ANSWERS);
      await world.clock.pass(60_000);
      assert.equal(survey.saved, false);
      setOnline(true);
      await world.until(() => survey.saved);
      assert.deepEqual([events, world.server.delivery("ann", "nps")?.data], [1, ANSWERS]);
    });
  }
});
