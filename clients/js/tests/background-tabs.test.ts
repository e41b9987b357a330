/**
 * S6: the tab in use never depends on a hidden one.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { freezable, mortal, store, type Tab } from "./lib/browser.ts";
import type { Environment, Options } from "../src/types.ts";
import { browser, resetBrowser, world } from "./lib/fixture.ts";
import { type Client, outcome } from "./lib/setup.ts";

type Page = Client & { readonly tab: Tab; readonly hellos: unknown[] };

const S6_MS = 5_000;
const survey = { id: "nps", steps: 3 };

function open(options: Partial<Options> = {}): Promise<Page> {
  const tab = browser.open();
  const WebSocket = freezable(world.environment.WebSocket as Environment["WebSocket"], tab);
  const client = world.connect({ device: undefined, ...options, environment: { ...tab.environment, WebSocket, ...options.environment } });
  const hellos: unknown[] = [];
  client.engage.on("message", ({ message }) => message.type === "hello" && hellos.push(message));
  return Object.assign(client, { tab, hellos }).open();
}

async function switchTab(from: Page, to: Page): Promise<void> {
  from.tab.look(false);
  to.tab.look(true);
  await world.clock.settle();
}

/** Returns a hidden tab that has the connection, and the tab in use. */
async function openBehind(options: Partial<Options> = {}, usedOptions = options): Promise<[hidden: Page, used: Page]> {
  const pages: [Page, Page] = [await open(options), await open(usedOptions)];
  await switchTab(...pages);
  return pages;
}

const takenOverBy = (page: Page): Promise<void> => world.until(() => page.hellos.length && page.isOpen, S6_MS);

/** A `getToken` that the test can delay. */
function slowToken(): { getToken(): Promise<string>; hold(): () => void } {
  let gate: Promise<void> | undefined;
  return {
    async getToken() {
      await gate;
      return world.server.token("ann");
    },
    hold() {
      let release = (): void => {};
      gate = new Promise((resolve) => (release = resolve));
      return release;
    },
  };
}

const STOPS = {
  "frozen without an event": (tab: Tab) => tab.freeze(),
  "frozen by Chromium": (tab: Tab) => tab.freezeLikeChromium(),
};

for (const [how, stop] of Object.entries(STOPS)) {
  describe(`a leader that is ${how}`, () => {
    test("delays neither a delivery, an ack, an event nor a request", async () => {
      const [hidden, used] = await openBehind();
      world.server.publish("ann", survey);
      const delivery = await used.offered("nps");
      stop(hidden.tab);
      world.server.publish("ann", { id: "news" });
      const calls = [delivery.step(1, { q1: 9 }), used.engage.track("export"), used.engage.request("help")].map((call) => outcome<unknown>(call));
      await world.until(() => used.ids.includes("news") && calls.every(({ isSettled }) => isSettled), S6_MS);
      assert.deepEqual(calls.map(({ code }) => code), [undefined, undefined, undefined]);
      assert.deepEqual([world.server.delivery("ann", "nps")?.data, world.heard("track").length], [{ q1: 9 }, 1]);
      assert.deepEqual([used.ids, delivery.signal.aborted], [["nps", "news"], false]);
      hidden.tab.thaw();
    });

    test("changes nothing in the tab in use when it resumes", async () => {
      const [hidden, used] = await openBehind();
      stop(hidden.tab);
      // This offer waits in the frozen tab's socket.
      world.server.publish("ann", survey);
      await (await used.offered("nps")).complete();
      const told = [...used.told];
      hidden.tab.thaw();
      await world.clock.pass(20_000);
      assert.deepEqual([used.ids, used.told, hidden.ids], [["nps"], told, []]);
      assert.deepEqual([hidden.isOpen, world.heard("hello").length, world.server.connections.length], [true, 2, 1]);
    });

    test("does not overwrite the new leader's outbox when it resumes", async () => {
      const storage = store();
      const [hidden, used] = await openBehind({ storage });
      world.server.publish("ann", survey);
      const delivery = await used.offered("nps");
      stop(hidden.tab);
      void delivery.step(1);
      void used.engage.track("before");
      await takenOverBy(used);
      await world.until(() => !used.engage.pending);
      world.server.stop();
      void delivery.step(2);
      void used.engage.track("after");
      await world.clock.settle();
      hidden.tab.thaw();
      await world.clock.pass(1);
      assert.match([...storage.all.values()].join(), /"step":2/);
      assert.match([...storage.all.values()].join(), /"after"/);
    });
  });
}

test("a leader that Chromium has frozen writes nothing, because its transaction would block the other tabs", async () => {
  const storage = store();
  const [hidden, used] = await openBehind({ storage }, {});
  hidden.tab.freezeLikeChromium();
  const before = new Map(storage.all);
  await Promise.all([used.engage.track("export"), takenOverBy(used)]);
  assert.deepEqual(storage.all, before);
  hidden.tab.thaw();
});

test("the lead does not stay with a frozen tab that was next in line", async () => {
  const [first, frozen, used] = [await open(), await open(), await open()];
  frozen.tab.look(false);
  await world.clock.settle();
  frozen.tab.freeze();
  first.tab.close();
  await takenOverBy(used);
  frozen.tab.thaw();
  await world.clock.pass(20_000);
  assert.deepEqual([frozen.isOpen, frozen.hellos, used.hellos.length], [true, [], 1]);
});

test("a tab that was frozen through several page loads follows the current leader", async () => {
  const frozen = await open();
  frozen.tab.look(false);
  await world.clock.settle();
  frozen.tab.freezeLikeChromium();
  (await open()).tab.close();
  await world.clock.settle();
  const used = await open();
  frozen.tab.thaw();
  await world.clock.pass(1_000);
  assert.deepEqual(frozen.engage.state, used.engage.state);
});

describe("a throttled leader", () => {
  for (const transport of ["websocket", "stream"] as const) {
    test(`on a ${transport} does not delay the tab in use after an outage`, async () => {
      const [hidden, used] = await openBehind({ transport });
      hidden.tab.throttle();
      world.server.stop();
      await world.clock.pass(100_000);
      world.server.start();
      world.server.publish("ann", survey);
      used.tab.online();
      await world.until(() => used.ids.length, S6_MS);
      assert.deepEqual([used.ids, hidden.hellos.length], [["nps"], 1]);
    });
  }

  test("without another tab reconnects after an outage", async () => {
    const page = await open();
    page.tab.look(false);
    page.tab.throttle();
    world.server.stop();
    await world.clock.pass(300_000);
    world.server.start();
    await world.until(() => page.isOpen, 180_000);
  });

  test("without another tab replaces a dead socket", async () => {
    const { WebSocket, die } = mortal(world.environment.WebSocket as Environment["WebSocket"]);
    const page = await open({ environment: { WebSocket } });
    page.tab.look(false);
    page.tab.throttle();
    await world.clock.pass(300_000);
    assert.equal(page.hellos.length, 1, "a live socket stays");
    die();
    await world.until(() => page.hellos.length === 2 && page.isOpen, 600_000);
  });
});

describe("a takeover", () => {
  test("costs one connection and two tokens, and the open view notices nothing", async () => {
    let tokens = 0;
    const getToken = (): string => {
      tokens++;
      return world.server.token("ann");
    };
    const [hidden, used] = await openBehind({ getToken });
    world.server.publish("ann", survey);
    const delivery = await used.offered("nps");
    await delivery.draft({ text: "It is" });
    tokens = 0;
    await takenOverBy(used);
    await world.clock.pass(60_000);
    assert.deepEqual([world.heard("hello").length, tokens, world.server.connections.length], [2, 2, 1]);
    assert.deepEqual([used.ids, delivery.signal.aborted, world.server.delivery("ann", "nps")?.offers], [["nps"], false, 1]);
    assert.deepEqual([hidden.ids, hidden.isOpen, used.told.filter((what) => /^(withdraw|progress|update|error)/.test(what))], [[], true, []]);
  });

  for (const transport of ["websocket", "stream"] as const) {
    test(`on a ${transport} keeps the device online, so it loses no delivery or notice`, async () => {
      const token = slowToken();
      const [, used] = await openBehind({ transport }, { transport, getToken: token.getToken });
      world.server.publish("ann", survey);
      const delivery = await used.offered("nps");
      const release = token.hold();
      await world.until(() => !used.isOpen, S6_MS);
      await world.clock.pass(1_000);
      world.server.notice("ann", "flash");
      world.server.publish("ann", { id: "news" });
      await world.clock.pass(1_000);
      release();
      await used.offered("news");
      assert.deepEqual([used.told.filter((what) => what === "notice flash").length, delivery.signal.aborted], [1, false]);
    });
  }

  test("that never connects ends the old connection too", async () => {
    const token = slowToken();
    await openBehind({}, { getToken: token.getToken });
    token.hold();
    await world.until(() => !world.server.connections.length, 15_000);
  });

  test("survives the previous leader's hello, which a stalled node reads late", async () => {
    const [, used] = await openBehind();
    await takenOverBy(used);
    const late = await world.connect({ device: used.engage.device }).open();
    await late.engage.close();
    await world.until(() => used.hellos.length === 2 && used.isOpen);
    assert.ok(!used.told.includes("closed"));
  });

  test("uses the transport that the previous leader has found to work", async () => {
    const [first, second] = [await open(), await open()];
    browser.local.setItem("engage:stream-until", `${world.clock.now + 60_000}`);
    await switchTab(first, second);
    await takenOverBy(second);
    assert.equal((await second.engage.ready()).transport, "stream");
  });
});

describe("no tab takes over", () => {
  test("between two visible windows, until one is hidden", async () => {
    const [one, two] = [await open(), await open()];
    for (const { tab } of [two, one, two]) {
      tab.focus();
      await world.clock.pass(20_000);
    }
    assert.equal(world.heard("hello").length, 1);
    one.tab.look(false);
    await takenOverBy(two);
  });

  test("from a visible window that a dialog blocks for a moment", async () => {
    const [one, two] = [await open(), await open()];
    one.tab.freeze();
    await world.clock.pass(S6_MS);
    one.tab.thaw();
    await world.clock.pass(20_000);
    assert.deepEqual(two.hellos, []);
  });

  test("while the user leafs through the tabs", async () => {
    const pages = [await open(), await open(), await open()];
    for (const { tab } of pages) tab.look(false);
    for (const { tab } of [...pages, ...pages]) {
      tab.look(true);
      await world.clock.pass(2_500);
      tab.look(false);
    }
    await world.clock.pass(20_000);
    assert.equal(world.heard("hello").length, 1);
  });

  test("a device that has closed", async () => {
    const [one, two] = [await open(), await open()];
    await world.connect({ device: one.engage.device }).open();
    await world.until(() => two.engage.state.name === "closed");
    await switchTab(one, two);
    await world.clock.pass(20_000);
    assert.deepEqual([two.engage.state.name, two.hellos], ["closed", []]);
  });

  test("without Web Locks, where a frozen tab delays no new delivery", async () => {
    resetBrowser({ locks: false });
    const [hidden, used] = await openBehind();
    hidden.tab.freezeLikeChromium();
    world.server.publish("ann", survey);
    await world.until(() => used.ids.length, S6_MS);
    await world.clock.pass(20_000);
    assert.equal(world.heard("hello").length, 2);
    hidden.tab.thaw();
  });
});
