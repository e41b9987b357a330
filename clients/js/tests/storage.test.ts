/**
 * Where texts survive: the best store that works, and the next one when it fails.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Found } from "../src/environment.ts";
import { openStore } from "../src/storage.ts";
import type { IndexedDbLike, RequestLike, Store } from "../src/types.ts";
import { store } from "./lib/browser.ts";
import { Clock } from "./lib/clock.ts";
import { outcome } from "./lib/setup.ts";

type How = "well" | "refuses" | "hangs" | "throws" | "full";

/** IndexedDB with one database, that works or fails as it is told. */
function database(how: How): IndexedDbLike & { readonly all: Map<string, string>; opened: number } {
  const all = new Map<string, string>();
  let isMade = false;
  const answer = (result: () => unknown, fails = false): RequestLike => {
    const request = { result: undefined as unknown, error: new Error("full"), onsuccess: null, onerror: null } as { -readonly [Name in keyof RequestLike]: RequestLike[Name] };
    setImmediate(() => {
      if (!fails) request.result = result();
      (fails ? request.onerror : request.onsuccess)?.({});
    });
    return request;
  };
  const texts = { get: (key: string) => answer(() => all.get(key)), put: (value: string, key: string) => answer(() => all.set(key, value), how === "full") };
  const opened = {
    createObjectStore: (name: string) => {
      assert.equal(name, "texts");
      isMade = true;
    },
    transaction: (name: string, mode: string) => {
      assert.deepEqual([isMade, name, mode], [true, "texts", "readwrite"]);
      return { objectStore: () => texts };
    },
  };
  const self = {
    all,
    opened: 0,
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

async function writes(clock: Clock, environment: Found, given?: Store | "memory"): Promise<{ failures: number; read: unknown }> {
  let failures = 0;
  const kept = openStore(environment, given, () => failures++);
  const done = kept.getItem("key").then(async () => {
    kept.setItem("key", "value");
    await kept.flushed();
    return kept.getItem("key");
  });
  await clock.pass(20_000);
  return { read: await done, failures };
}

test("IndexedDB comes first, and is opened once", async () => {
  const [clock, indexedDB, localStorage] = [new Clock(), database("well"), store()];
  assert.deepEqual(await writes(clock, found(clock, { indexedDB, localStorage })), { read: "value", failures: 0 });
  assert.deepEqual([indexedDB.all.get("key"), indexedDB.opened, localStorage.all.size, clock.pending], ["value", 1, 0, 0]);
});

for (const how of ["refuses", "hangs", "throws"] as const) {
  test(`localStorage replaces an IndexedDB that always ${how}, and the next page switches sooner`, async () => {
    const [clock, localStorage] = [new Clock(), store()];
    const environment = found(clock, { indexedDB: database(how), localStorage });
    const { read, failures } = await writes(clock, environment);
    assert.deepEqual([read, failures > 0, localStorage.all.get("key")], ["value", true, "value"]);
    const next = outcome(openStore(environment, undefined, () => {}).getItem("key"));
    await clock.pass(2_000);
    assert.equal(next.value, "value");
  });
}

test("IndexedDB gets the full wait again once it has worked", async () => {
  const [clock, localStorage] = [new Clock(), store()];
  for (const how of ["hangs", "well"] as const) await writes(clock, found(clock, { indexedDB: database(how), localStorage }));
  const read = outcome(openStore(found(clock, { indexedDB: database("hangs"), localStorage }), undefined, () => {}).getItem("key"));
  await clock.pass(10_000);
  assert.equal(read.isSettled, false);
});

test("IndexedDB is opened again after an error", async () => {
  const [clock, localStorage, broken, working] = [new Clock(), store(), database("refuses"), database("well")];
  const indexedDB = { open: (name: string) => (broken.opened ? working : broken).open(name) };
  await writes(clock, found(clock, { indexedDB, localStorage }));
  assert.deepEqual([working.all.get("key"), localStorage.all.size], ["value", 0]);
});

test("a full IndexedDB is reported and stays in use", async () => {
  const [clock, localStorage] = [new Clock(), store()];
  const { failures } = await writes(clock, found(clock, { indexedDB: database("full"), localStorage }));
  assert.deepEqual([failures > 0, localStorage.all.size, clock.pending], [true, 0, 0]);
});

test("a write that finishes late does not replace a newer value", async () => {
  const [clock, disk] = [new Clock(), store()];
  const delays = [10_000];
  const slow: Store = {
    getItem: disk.getItem,
    setItem: (key, value) => new Promise((done) => clock.environment.setTimeout(() => done(disk.setItem(key, value)), delays.pop() ?? 0)),
  };
  const kept = openStore(found(clock, {}), slow, () => {});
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
  const kept = openStore(found(clock, {}), limited, () => {});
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
