/**
 * Persistent storage. The primary store is the app's, or else IndexedDB. Its slow or failing operations are retried.
 * Unless the app provides the store, every value is also written to localStorage. That mirror is synchronous, so it
 * works while a page unloads and after the browser has lost IndexedDB. Every read covers both stores.
 */
import { openDatabase } from "./database.ts";
import type { Found } from "../platform/environment.ts";
import type { Store } from "../types.ts";

/** The wait after an operation's first attempt. It doubles up to the last wait, which makes about 16 s in all. */
const FIRST_WAIT_MS = 250;
const LAST_WAIT_MS = 8_000;
/** Repeating an unfinished attempt makes a slow store slower, so that happens only once, before this wait. */
const HUNG_WAIT_MS = 4_000;
/**
 * IndexedDB is permanently broken in some browsers. If an earlier page gave up on it, this is the last wait.
 * It also applies when a page reads a mirrored key again, because Safari can lose IndexedDB until the next load.
 */
const SUSPECT_WAIT_MS = 1_000;
/** Set in localStorage from giving up on IndexedDB until it works again. */
const SUSPECT_KEY = "engage:no-indexeddb";
/** How long closing a client waits for its writes. Slower writes continue in the background. */
export const CLOSE_MS = 1_500;

type Text = string | null | undefined;

/** Storage whose operations always resolve in bounded time. */
export interface Kept {
  /**
   * Returns the key's text in each store, primary first. If every attempt to read the primary store fails, the client
   * stops using it and leaves its data untouched.
   */
  read(key: string): Promise<Text[]>;
  /** If every attempt fails, the text is saved with the next write. */
  setItem(key: string, text: string): void;
  /** Returns the entries of the JSON lists under all keys in all stores. Later entries are newer. */
  readLists(keys: readonly string[]): Promise<unknown[]>;
  /**
   * Saves a list under each key. `onSaved` is called when the current list is in a store that outlives the page. It
   * replaces any earlier callback that is still waiting.
   */
  writeLists(keys: readonly string[], list: () => unknown[], onSaved?: () => void): void;
  /** Releases the stores for a cached page. Unwritten lists are discarded, because another page may change them. */
  suspend(): void;
  /** Resolves when the current writes have finished. */
  flushed(): Promise<unknown> | undefined;
}

/** Lives as long as the page. */
function memoryStore(): Store {
  const all = new Map<string, string>();
  return {
    getItem: (key) => all.get(key),
    setItem: (key, value) => all.set(key, value),
  };
}

/** Returns the entries of a JSON list. A missing or unparsable text counts as empty. */
export function parseList(text: Text): unknown[] {
  try {
    return JSON.parse(text as string).filter((entry?: { id?: string }) => entry?.id);
  } catch {
    return [];
  }
}

/** `failed` is called for each failed attempt, and when an operation has run out of attempts. */
export function openStore(
  { indexedDB, localStorage, setTimeout, clearTimeout }: Found,
  given: Store | "memory" | undefined,
  failed: (thrown: unknown) => void,
  isCached: () => boolean,
): Kept {
  const database = given ? undefined : indexedDB && openDatabase(indexedDB, isCached);
  let primary = (given as Store | undefined)?.getItem ? (given as Store) : database;
  /** Memory replaces localStorage only if there is no other store. */
  let mirror = given ? undefined : localStorage;
  /** The entries of each mirrored list that this page last read or wrote, as JSON. */
  const known = new Map<string, Text>();
  const values = new Map<string, string | (() => unknown)>();
  let onWritten: (() => void) | undefined;
  /** The text of each key's most recently finished write. */
  const written = new Map<string, string>();
  let isWriting = false;
  let writing: Promise<unknown> | undefined;

  /** Reads or sets the flag. It only saves time, so errors are ignored. */
  const suspect = (method: keyof Store, value = ""): unknown => {
    try {
      return database && localStorage?.[method](SUSPECT_KEY, value);
    } catch {
      return undefined;
    }
  };

  /** Resolves with the result of the first attempt that succeeds. */
  const retry = <T>(action: () => Promise<T>, isMirrored?: unknown): Promise<T> => {
    let timer: unknown;
    let isRunning = false;
    return new Promise<T>((resolve, reject) => {
      const attempt = (waitMs: number): void => {
        if (waitMs > (isMirrored || suspect("getItem") ? SUSPECT_WAIT_MS : LAST_WAIT_MS)) return reject(failed("unavailable"));
        timer = setTimeout(() => attempt(waitMs * 2), waitMs);
        if (isRunning && waitMs !== HUNG_WAIT_MS) return;
        isRunning = true;
        action().then(resolve, (thrown) => {
          isRunning = false;
          // The database rejects with null when its page is cached.
          if (thrown !== null) failed(thrown);
        });
      };
      attempt(FIRST_WAIT_MS);
    }).finally(() => clearTimeout(timer as never));
  };

  /** Returns undefined if there is no mirror or the action fails. A synchronous store is not worth a retry. */
  const useMirror = <T>(action: (store: Store) => T): T | undefined => {
    if (!primary) mirror ??= memoryStore();
    try {
      return mirror && action(mirror);
    } catch (thrown) {
      return void failed(thrown);
    }
  };

  const read: Kept["read"] = async (key) => {
    const texts: Text[] = [];
    const store = primary;
    try {
      if (store) texts.push(await retry(async () => store.getItem(key), mirror && known.has(key)));
      if (store && suspect("getItem")) suspect("setItem");
    } catch {
      suspect("setItem", "1");
      primary = undefined;
    }
    const text = await useMirror((local) => local.getItem(key));
    known.set(key, text);
    if (mirror) texts.push(text);
    return texts;
  };

  /** Writes until the store has every current value. This also repairs the effect of a write that finished late. */
  const writeAll = async (): Promise<void> => {
    for (const [key, value] of values) {
      if (!primary) return;
      const text = typeof value === "string" ? value : JSON.stringify(value());
      if (text === written.get(key)) continue;
      // The key moves to the end, so that a value that the store rejects does not block the others.
      values.delete(key);
      values.set(key, value);
      await primary.setItem(key, text);
      written.set(key, text);
      return writeAll();
    }
    isWriting = false;
    onWritten?.();
  };

  const writePrimary = (key: string, value: string | (() => unknown)): void => {
    values.set(key, value);
    // Another tab may have written the key since.
    written.delete(key);
    if (isWriting || !primary) return;
    isWriting = true;
    writing = retry(writeAll).catch(() => (isWriting = false));
  };

  /** Keeps the entries that other tabs have added, because tabs without Web Locks share a list. */
  const mirrorList = (key: string, list: unknown[]): boolean | undefined =>
    useMirror((local) => {
      const own = JSON.stringify(list);
      const seen = own + known.get(key);
      const text = local.getItem(key) as Text;
      const foreign = text === known.get(key) ? [] : parseList(text).filter((entry) => !seen.includes(JSON.stringify(entry)));
      local.setItem(key, JSON.stringify([...foreign, ...list]));
      known.set(key, own);
      return local === localStorage;
    });

  return {
    read,
    setItem(key, text) {
      useMirror((local) => local.setItem(key, text));
      writePrimary(key, text);
    },
    readLists: async (keys) => (await Promise.all(keys.map(read))).flat().flatMap(parseList),
    writeLists(keys, list, onSaved) {
      onWritten = onSaved ?? onWritten;
      for (const key of keys) {
        writePrimary(key, list);
        if (mirrorList(key, list())) onSaved?.();
      }
    },
    suspend() {
      for (const [key, value] of values) if (typeof value !== "string") values.delete(key);
      database?.suspend();
    },
    flushed: () => writing,
  };
}
