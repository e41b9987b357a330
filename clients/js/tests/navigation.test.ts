/**
 * A switch of workspace that the client notices only through the token check after a navigation.
 */
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, mock, test } from "node:test";
import { accepting } from "../src/deliveries/view-gate.ts";
import type { Delivery, Options } from "../src/types.ts";
import { describeClient, describeDelivery } from "../src/ui/queue/describe.ts";
import { yieldsToHeld } from "../src/users/held-views.ts";
import { type UserWatch, watchUser } from "../src/users/user-watch.ts";
import { browser, world } from "./lib/fixture.ts";
import { Page } from "./lib/page.ts";
import type { Client } from "./lib/setup.ts";

const LOOK_EVERY_MS = 250;
const TOKEN_MS = 2000;
const address = { href: "" };
let watch: UserWatch;

/** The state behind the app's token route. */
let route: { workspace: string; respond(): Promise<void> };

const delay = (ms: number): Promise<void> => new Promise((resolve) => world.clock.environment.setTimeout(resolve, ms));

function repeat(run: () => void, ms: number): void {
  void delay(ms).then(() => {
    run();
    repeat(run, ms);
  });
}

// The watch uses the page's globals.
beforeEach(() => {
  address.href = "/";
  route = { workspace: "acme", respond: () => delay(TOKEN_MS) };
  Object.assign(globalThis, { location: address, history: {}, addEventListener: () => {} });
  mock.method(globalThis, "setTimeout", world.clock.environment.setTimeout);
  mock.method(globalThis, "clearTimeout", world.clock.environment.clearTimeout);
  mock.method(globalThis, "setInterval", repeat);
  mock.method(performance, "now", () => world.clock.now);
});
afterEach(() => {
  watch?.stop();
  mock.restoreAll();
});

async function open(options: Partial<Options> = {}): Promise<Client> {
  const getToken = async (): Promise<string> => {
    await route.respond();
    return world.server.token("ann", { tags: { workspace: route.workspace } });
  };
  watch = watchUser(getToken, () => client.engage, assert.fail);
  const client = world.connect({ device: undefined, ...watch.clientOptions, ...options, environment: browser.open().environment });
  return await client.open();
}

/** Runs the scheduler as the built-in views do, with every view waiting for `/billing`. Returns the views that have opened. */
function showOnBilling({ engage }: Client): Set<string> {
  const page = new Page();
  const opened = new Set<string>();
  const look = (): void => {
    for (const id of page.all) page.remove(id);
    page.set(describeClient(engage));
    for (const delivery of engage.deliveries) {
      page.add(delivery.id, "banner", { ...describeDelivery(engage, delivery, look), hasPlace: address.href.startsWith("/billing") });
      for (const id of page.screen) opened.add(id);
      delivery.setVisible(opened.has(delivery.id));
    }
  };
  repeat(look, LOOK_EVERY_MS);
  return opened;
}

/** Publishes a banner for each workspace, and a toast for all. */
async function publish(): Promise<void> {
  for (const workspace of ["acme", "bigco"]) {
    world.server.publish("ann", { id: workspace, payload: { kind: "banner" }, match: { workspace } });
  }
  world.server.publish("ann", { id: "all", payload: { kind: "toast" } });
  await world.clock.pass(1000);
}

async function openWithViews(): Promise<Set<string>> {
  const opened = showOnBilling(await open());
  await publish();
  return opened;
}

describe("a waiting view that depends on tags", () => {
  for (const role of ["leader", "follower"]) {
    test(`does not open in the next workspace in a ${role} tab, and delays no other view`, async () => {
      if (role === "follower") {
        const getToken = (): string => world.server.token("ann", { tags: { workspace: "acme" } });
        await world.connect({ device: undefined, getToken, environment: browser.open().environment }).open();
      }
      const opened = await openWithViews();
      route.workspace = "bigco";
      address.href = "/billing";
      await world.clock.pass(LOOK_EVERY_MS);
      assert.deepEqual([...opened], ["all"]);
      await world.clock.pass(2 * TOKEN_MS);
      assert.deepEqual([...opened], ["all", "bigco"]);
    });
  }

  test("is not offered to the app's own views in the next workspace", async () => {
    const client = await open({ when: () => address.href === "/billing" });
    await publish();
    route.workspace = "bigco";
    address.href = "/billing";
    client.engage.look();
    await world.clock.pass(10);
    assert.deepEqual(client.ids, ["all"]);
    await world.clock.pass(2 * TOKEN_MS);
    assert.deepEqual(client.ids, ["all", "bigco"]);
  });

  test("is offered after the check if the workspace is the same", async () => {
    const client = await open({ when: () => address.href === "/billing" });
    await publish();
    address.href = "/billing";
    client.engage.look();
    await world.clock.pass(TOKEN_MS + LOOK_EVERY_MS);
    assert.deepEqual(client.ids.toSorted(), ["acme", "all"]);
    assert.equal(world.heard("hello").length, 1);
  });

  /** Navigates within the workspace, with a view of priority 90 that depends on tags, and one that does not. */
  async function navigateWithRival(priority: number, options: Partial<Options>): Promise<Client> {
    const client = await open({ when: () => address.href === "/billing", ...options });
    world.server.publish("ann", { id: "held", priority: 90, match: { workspace: "acme" } });
    world.server.publish("ann", { id: "rival", priority });
    await world.clock.pass(1000);
    address.href = "/billing";
    client.engage.look();
    await world.clock.pass(10);
    return client;
  }

  test("keeps the last place of `show` from a lower priority", async () => {
    const client = await navigateWithRival(10, { show: 1 });
    assert.deepEqual(client.ids, []);
    await world.clock.pass(TOKEN_MS + LOOK_EVERY_MS);
    assert.deepEqual(client.ids, ["held"]);
  });

  for (const [reason, priority, options] of [
    ["has the same priority", 90, { show: 1 }],
    ["has a place of its own", 10, { show: 2 }],
    ["is the only one that `when` allows", 10, { show: 1, when: ({ id }) => id === "rival" && address.href === "/billing" }],
  ] satisfies [string, number, Partial<Options>][]) {
    test(`does not delay an offer that ${reason}`, async () => {
      assert.deepEqual((await navigateWithRival(priority, options)).ids, ["rival"]);
    });
  }

  for (const [title, isDrawn, hasOwnViews, expected] of [
    ["reaches the built-in views during the check, so that their scheduler can rank it", true, false, ["acme"]],
    ["stays in the client if the built-in views would pass it to the app", false, false, []],
    ["stays in the client if the app listens beside the built-in views", true, true, []],
  ] as const) {
    test(title, async () => {
      const getToken = (): string => world.server.token("ann", { tags: { workspace: "acme" } });
      const owner = { getToken, awaitsCheck: () => true };
      const { engage } = world.connect(owner, hasOwnViews);
      engage.on("offer", accepting(() => true, () => {}, () => isDrawn));
      await publish();
      assert.deepEqual(engage.deliveries.map(({ id }) => id), [...expected, "all"]);
    });
  }

  for (const isRequested of [true, false]) {
    test(isRequested ? "does not wait once the user has requested it" : "still waits if the user has requested another", async () => {
      for (const id of ["tour", "other"]) world.server.addCampaign({ id, payload: { kind: "banner" }, on_request: "repeat" });
      const client = await open();
      const opened = showOnBilling(client);
      world.server.publish("ann", { id: "tour", payload: { kind: "banner" }, match: { workspace: "acme" } });
      await world.clock.pass(1000);
      void client.engage.request(isRequested ? "tour" : "other");
      await world.clock.pass(1000);
      address.href = "/billing";
      await world.clock.pass(LOOK_EVERY_MS);
      assert.equal(opened.has("tour"), isRequested);
    });
  }

  test("does not wait for a check that no navigation has started", async () => {
    address.href = "/billing";
    const client = await open();
    const opened = showOnBilling(client);
    void watch.request("feedback").catch(() => {});
    await publish();
    assert.ok(opened.has("acme"));
  });

  test("opens when the check fails", async () => {
    const opened = await openWithViews();
    route.respond = () => Promise.reject(new Error("the route is down"));
    address.href = "/billing";
    await world.clock.pass(LOOK_EVERY_MS);
    assert.ok(opened.has("acme"));
  });

  test("opens after 10 s if the check hangs", async () => {
    const opened = await openWithViews();
    route.respond = () => new Promise(() => {});
    address.href = "/billing";
    await world.clock.pass(9000);
    assert.ok(!opened.has("acme"));
    await world.clock.pass(1000 + LOOK_EVERY_MS);
    assert.ok(opened.has("acme"));
  });

  test("opens after 10 s if the app never stops navigating", async () => {
    const opened = await openWithViews();
    repeat(() => (address.href = `/billing?at=${world.clock.now}`), 100);
    await world.clock.pass(10_000 + LOOK_EVERY_MS);
    assert.ok(opened.has("acme"));
  });
});

test("an offer leaves the cap to a held one only if both use it", () => {
  const offer = (priority: number, capped: boolean) => ({ priority, capped }) as Delivery;
  assert.ok(yieldsToHeld(offer(10, true), [offer(90, true)], Infinity));
  assert.ok(!yieldsToHeld(offer(10, false), [offer(90, true)], Infinity));
  assert.ok(!yieldsToHeld(offer(10, true), [offer(90, false)], Infinity));
});
