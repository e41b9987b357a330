/**
 * A switch of workspace that the client notices only through the token check after a navigation.
 */
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, mock, test } from "node:test";
import type { Options } from "../src/types.ts";
import { describeClient, describeDelivery } from "../src/ui/queue/describe.ts";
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
  watch.stop();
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
