/**
 * Persistent storage: the app's store, or else IndexedDB or localStorage. A slow or failing operation is retried,
 * because the device ID and the outbox exist in only one store.
 */
import type { Found } from "./environment.ts";
import type { RequestLike, Store } from "./types.ts";

/** The wait after an operation's first attempt. It doubles up to the last wait, which makes about 16 s in all. */
const FIRST_WAIT_MS = 250;
const LAST_WAIT_MS = 8_000;
/** Repeating an unfinished attempt makes a slow store slower, so that happens only once, before this wait. */
const HUNG_WAIT_MS = 4_000;
/** IndexedDB is permanently broken in some browsers. If an earlier page gave up on it, this is the last wait. */
const SUSPECT_WAIT_MS = 1_000;
/** Set in localStorage from giving up on IndexedDB until it works again. */
const SUSPECT_KEY = "engage:no-indexeddb";
/** How long closing a client waits for its writes. Slower writes continue in the background. */
export const CLOSE_MS = 1_500;

/** A {@link Store} whose operations always resolve in bounded time. */
export interface Kept {
  /** If every attempt fails, the client uses the next store from then on, and leaves this store's data untouched. */
  getItem(key: string): Promise<string | null | undefined>;
  /**
   * Saves a text, or the JSON of what a function returns when the write starts. If every attempt fails, the value is
   * saved with the next write.
   */
  setItem(key: string, value: string | (() => unknown)): void;
  /** Resolves when the current writes have finished. */
  flushed(): Promise<unknown> | undefined;
}

/** Lives as long as the page. */
export function memoryStore(): Store {
  const all = new Map<string, string>();
  return {
    getItem: (key) => all.get(key),
    setItem: (key, value) => all.set(key, value),
  };
}

/** `failed` is called for each failed attempt, and when an operation has run out of attempts. */
export function openStore(
  { indexedDB, localStorage, setTimeout, clearTimeout }: Found,
  given: Store | "memory" | undefined,
  failed: (thrown: unknown) => void,
): Kept {
  const database = indexedDB && databaseStore(indexedDB);
  const wished = given ? [given] : [database, localStorage];
  // What is not there is none, nor is the word "memory".
  const stores = [...wished, memoryStore()].filter((store) => (store as Store | undefined)?.getItem) as Store[];
  const values = new Map<string, string | (() => unknown)>();
  /** The text of each key's most recently finished write. */
  const written = new Map<string, string>();
  let isWriting = false;
  let writing: Promise<unknown> | undefined;

  /** Reads or sets the flag. It only saves time, so errors are ignored. */
  const suspect = (method: keyof Store, value = ""): unknown => {
    try {
      return stores[0] === database && localStorage?.[method](SUSPECT_KEY, value);
    } catch {
      return undefined;
    }
  };

  /** Resolves with the result of the first attempt that succeeds. */
  const retry = <T>(action: () => Promise<T>): Promise<T> => {
    let timer: unknown;
    let isRunning = false;
    return new Promise<T>((resolve, reject) => {
      const attempt = (waitMs: number): void => {
        if (waitMs > (suspect("getItem") ? SUSPECT_WAIT_MS : LAST_WAIT_MS)) return reject(failed("unavailable"));
        timer = setTimeout(() => attempt(waitMs * 2), waitMs);
        if (isRunning && waitMs !== HUNG_WAIT_MS) return;
        isRunning = true;
        action().then(resolve, (thrown) => {
          isRunning = false;
          failed(thrown);
        });
      };
      attempt(FIRST_WAIT_MS);
    }).finally(() => clearTimeout(timer as never));
  };

  const getItem: Kept["getItem"] = async (key) => {
    const [store] = stores as [Store];
    try {
      const text = await retry(async () => store.getItem(key));
      if (suspect("getItem")) suspect("setItem");
      return text;
    } catch {
      suspect("setItem", "1");
      // A concurrent read may have switched stores already.
      if (stores[0] === store) stores.shift();
      return getItem(key);
    }
  };

  /** Writes until the store has every current value. This also repairs the effect of a write that finished late. */
  const writeAll = async (): Promise<void> => {
    for (const [key, value] of values) {
      const text = typeof value === "string" ? value : JSON.stringify(value());
      if (text === written.get(key)) continue;
      // The key moves to the end, so that a value that the store rejects does not block the others.
      values.delete(key);
      values.set(key, value);
      await (stores[0] as Store).setItem(key, text);
      written.set(key, text);
      return writeAll();
    }
    isWriting = false;
  };

  return {
    getItem,
    setItem(key, value) {
      values.set(key, value);
      // Another tab may have written the key since.
      written.delete(key);
      if (isWriting) return;
      isWriting = true;
      writing = retry(writeAll).catch(() => (isWriting = false));
    },
    flushed: () => writing,
  };
}

/** Reads a stored JSON list. A missing or unparsable value counts as empty. */
export const readList = (store: Kept, key: string): Promise<unknown> =>
  store
    .getItem(key)
    .then((text) => JSON.parse(text || "[]"))
    .catch(() => []);

type Texts = Record<"get" | "put", (...values: string[]) => RequestLike>;
type Database = { createObjectStore(name: string): unknown; transaction(name: string, mode: string): { objectStore(name: string): Texts } };

const done = <T>(request: RequestLike): Promise<T> =>
  new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result as T);
    request.onerror = () => reject(request.error);
  });

function databaseStore(factory: NonNullable<Found["indexedDB"]>): Store {
  let opened: Promise<Database> | undefined;
  const act = async (run: (texts: Texts) => RequestLike): Promise<string | undefined> => {
    if (!opened) {
      const request = factory.open("engage", 1) as RequestLike & { onupgradeneeded: unknown };
      request.onupgradeneeded = () => (request.result as Database).createObjectStore("texts");
      opened = done(request);
    }
    try {
      return await done(run((await opened).transaction("texts", "readwrite").objectStore("texts")));
    } catch (thrown) {
      // Browsers can close the database, for example while the page is in the background.
      opened = undefined;
      throw thrown;
    }
  };
  return {
    getItem: (key) => act((texts) => texts.get(key)),
    setItem: (key, value) => act((texts) => texts.put(value, key)),
  };
}
