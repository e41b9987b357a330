/**
 * Where texts survive: the best store that works, and the next one when it fails.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Found } from "../src/platform/environment.ts";
import { openStore } from "../src/storage/storage.ts";
import type { IndexedDbLike, RequestLike, Store } from "../src/types.ts";
import { store } from "./lib/browser.ts";
import { Clock } from "./lib/clock.ts";
import { outcome, World } from "./lib/setup.ts";

type How = "well" | "refuses" | "hangs" | "throws" | "full";

/** IndexedDB with one database, that works or fails as it is told. */
function database(how: How): IndexedDbLike & { readonly all: Map<string, string>; opened: number; closed: number } {
  const all = new Map<string, string>();
  let isMade = false;
  const transaction = () => {
    let result = (): unknown => undefined;
    const request = { result: undefined as unknown };
    const begin = (action: () => unknown) => ((result = action), request);
    const begun = {
      error: null as Error | null,
      oncomplete: () => {},
      onabort: () => {},
      objectStore: () => ({ get: (key: string) => begin(() => all.get(key)), put: (value: string, key: string) => begin(() => (how === "full" ? (begun.error = new Error("full")) : all.set(key, value))) }),
      abort() {
        clearImmediate(end);
        begun.onabort();
      },
    };
    const end = setImmediate(() => {
      request.result = result();
      (begun.error ? begun.onabort : begun.oncomplete)();
    });
    return begun;
  };
  const opened = {
    createObjectStore: (name: string) => {
      assert.equal(name, "texts");
      isMade = true;
    },
    transaction: (name: string, mode: string) => {
      assert.deepEqual([isMade, name, mode], [true, "texts", "readwrite"]);
      return transaction();
    },
    close: () => self.closed++,
  };
  const self = {
    all,
    opened: 0,
    closed: 0,
    open: (): RequestLike => {
      self.opened++;
      if (how === "throws") throw new Error("a private window");
      const request = { result: opened, error: new Error("refused"), onsuccess: null, onerror: null, onupgradeneeded: null as (() => void) | null } as RequestLike & { onupgradeneeded: (() => void) | null };
      setImmediate(() => {
        if (how === "hangs") return;
        if (how !== "refuses") request.onupgradeneeded?.();
        (how === "refuses" ? request.onerror : request.onsuccess)?.({});
      });
      return request;
    },
  };
  return self;
}

const found = (clock: Clock, more: Partial<Found>): Found => ({ ...clock.environment, random: Math.random, ...more });

const open = (environment: Found, given?: Store | "memory", failed = () => {}) => openStore(environment, given, failed, () => false);

async function writes(clock: Clock, environment: Found, given?: Store | "memory"): Promise<{ failures: number; read: unknown }> {
  let failures = 0;
  const kept = open(environment, given, () => void failures++);
  const done = kept.read("key").then(async () => {
    kept.setItem("key", "value");
    await kept.flushed();
    return (await kept.read("key"))[0];
  });
  await clock.pass(20_000);
  return { read: await done, failures };
}

test("IndexedDB comes first, is opened once, and is mirrored in localStorage", async () => {
  const [clock, indexedDB, localStorage] = [new Clock(), database("well"), store()];
  assert.deepEqual(await writes(clock, found(clock, { indexedDB, localStorage })), { read: "value", failures: 0 });
  assert.deepEqual([indexedDB.all.get("key"), indexedDB.opened, localStorage.all.get("key"), clock.pending], ["value", 1, "value", 0]);
});

for (const how of ["refuses", "hangs", "throws"] as const) {
  test(`localStorage replaces an IndexedDB that always ${how}, and the next page switches sooner`, async () => {
    const [clock, localStorage] = [new Clock(), store()];
    const environment = found(clock, { indexedDB: database(how), localStorage });
    const { read, failures } = await writes(clock, environment);
    assert.deepEqual([read, failures > 0, localStorage.all.get("key")], ["value", true, "value"]);
    const next = outcome(open(environment).read("key"));
    await clock.pass(2_000);
    assert.deepEqual(next.value, ["value"]);
  });
}

test("IndexedDB gets the full wait again once it has worked", async () => {
  const [clock, localStorage] = [new Clock(), store()];
  for (const how of ["hangs", "well"] as const) await writes(clock, found(clock, { indexedDB: database(how), localStorage }));
  const read = outcome(open(found(clock, { indexedDB: database("hangs"), localStorage })).read("key"));
  await clock.pass(10_000);
  assert.equal(read.isSettled, false);
});

test("IndexedDB is opened again after an error", async () => {
  const [clock, localStorage, broken, working] = [new Clock(), store(), database("refuses"), database("well")];
  const indexedDB = { open: (name: string) => (broken.opened ? working : broken).open(name) };
  await writes(clock, found(clock, { indexedDB, localStorage }));
  assert.equal(working.all.get("key"), "value");
});

test("a full IndexedDB is reported, and localStorage has the value", async () => {
  const [clock, localStorage] = [new Clock(), store()];
  const { failures } = await writes(clock, found(clock, { indexedDB: database("full"), localStorage }));
  assert.deepEqual([failures > 0, localStorage.all.get("key"), clock.pending], [true, "value", 0]);
});

for (const [how, isLocalFull, isSaved] of [["well", true, true], ["full", false, true], ["full", true, false]] as const) {
  test(`a list ${isSaved ? "is" : "is not"} saved if IndexedDB is ${how} and localStorage is ${isLocalFull ? "full" : "well"}`, async () => {
    const clock = new Clock();
    const localStorage = isLocalFull ? { getItem: () => null, setItem: () => assert.fail("full") } : store();
    let saved = false;
    open(found(clock, { indexedDB: database(how), localStorage })).writeLists(["key"], () => [{ id: "a" }], () => (saved = true));
    await clock.pass(20_000);
    assert.equal(saved, isSaved);
  });
}

test("a cached page ends its transaction and starts no other, and the next page reads the list", async () => {
  const [clock, indexedDB] = [new Clock(), database("well")];
  const environment = found(clock, { indexedDB, localStorage: store() });
  let isCached = false;
  const kept = openStore(environment, undefined, () => assert.fail("no store failed"), () => isCached);
  await kept.read("key");
  kept.writeLists(["key"], () => [{ id: "a" }]);
  await Promise.resolve();
  isCached = true;
  kept.suspend();
  kept.setItem("other", "value");
  await clock.pass(1_000);
  assert.deepEqual([indexedDB.all.size, indexedDB.opened, indexedDB.closed], [0, 1, 1]);
  assert.deepEqual(await open(environment).readLists(["key"]), [{ id: "a" }]);
  isCached = false;
  await clock.pass(20_000);
  assert.deepEqual([...indexedDB.all.keys()], ["other"], "the list may be outdated by now");
});

test("a page keeps the entries that another page has added to their list", async () => {
  const environment = found(new Clock(), { localStorage: store() });
  const [one, two] = [open(environment), open(environment)];
  one.writeLists(["key"], () => [{ id: "a" }]);
  two.writeLists(["key"], () => [{ id: "b" }]);
  one.writeLists(["key"], () => []);
  assert.deepEqual(await open(environment).readLists(["key"]), [{ id: "b" }]);
});

test("a client sends what a released client left in each store, under either device ID", async (context) => {
  const [world, indexedDB, localStorage] = [new World(), database("well"), store()];
  context.after(() => world.end());
  for (const [id, { all }] of Object.entries({ first: indexedDB, second: localStorage })) {
    world.server.publish("ann", { id });
    all.set("engage:device", id);
    all.set(`engage:outbox:ann\n${id}`, JSON.stringify([{ id, window: "w-ann", step: 1 }]));
  }
  const client = await world.connect({ device: undefined, environment: { indexedDB, localStorage } }).open();
  await world.clock.settle();
  assert.deepEqual([client.engage.device, client.ids], ["first", []]);
  assert.doesNotMatch([...indexedDB.all.values(), ...localStorage.all.values()].join(), /w-ann/);
});

test("a write that finishes late does not replace a newer value", async () => {
  const [clock, disk] = [new Clock(), store()];
  const delays = [10_000];
  const slow: Store = {
    getItem: disk.getItem,
    setItem: (key, value) => new Promise((done) => clock.environment.setTimeout(() => done(disk.setItem(key, value)), delays.pop() ?? 0)),
  };
  const kept = open(found(clock, {}), slow);
  kept.setItem("key", "old");
  kept.setItem("key", "new");
  await clock.pass(5_000);
  assert.equal(disk.all.get("key"), "new");
  await clock.pass(20_000);
  assert.equal(disk.all.get("key"), "new");
});

test("a value that the store rejects does not block other keys", async () => {
  const [clock, disk] = [new Clock(), store()];
  const limited: Store = { getItem: disk.getItem, setItem: (key, value) => (key === "large" ? Promise.reject("full") : disk.setItem(key, value)) };
  const kept = open(found(clock, {}), limited);
  kept.setItem("large", "x");
  kept.setItem("small", "y");
  await clock.pass(1_000);
  assert.equal(disk.all.get("small"), "y");
});

test("where there is nothing, there is memory", async () => {
  const clock = new Clock();
  assert.deepEqual(await writes(clock, found(clock, {})), { read: "value", failures: 0 });
});

test("what the app gives is used, and nothing else but memory", async () => {
  const [clock, localStorage, own] = [new Clock(), store(), store()];
  await writes(clock, found(clock, { localStorage }), own);
  await writes(clock, found(clock, { localStorage }), "memory");
  assert.deepEqual([own.all.get("key"), localStorage.all.size], ["value", 0]);
});
