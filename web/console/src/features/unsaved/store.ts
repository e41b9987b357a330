// Keeps unsaved work in the browser's local storage, for each console URL and login name.
//
// A record is a line with its header, followed by the work. A tab replaces or removes only the text that it last read
// or wrote. If another tab has changed that text, the tab starts a new record, so both versions are kept.

import { NODE_URL } from "@/api/client";
import { STORAGE_PREFIX } from "@/api/session";
import { confirmUnload } from "@/lib/unload";

const PREFIX = `${STORAGE_PREFIX}work-`;
const STORED_MAX = 50;
export const KEEP_DAYS = 30;

export interface WorkHeader {
  /** The route of the editor that opens the work. */
  path: string;
  title: string;
  editedAt: number;
}

export interface WorkRecord extends WorkHeader {
  name: string;
  text: string;
}

/** The records that did not fit in the storage. They last until the page unloads. */
const inMemory = new Map<string, string>();
const listeners = new Set<() => void>();
let version = 0;

function notify(): void {
  version += 1;
  if (inMemory.size > 0) addEventListener("beforeunload", confirmUnload);
  else removeEventListener("beforeunload", confirmUnload);
  for (const listener of listeners) listener();
}
addEventListener("storage", notify);

/** Reports the changes of every tab. */
export function subscribeToRecords(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}
export const recordsVersion = (): number => version;

/** Returns `fallback` if the storage is disabled or full. */
function withStorage<T>(access: (storage: Storage) => T, fallback: T): T {
  try {
    return access(localStorage);
  } catch {
    return fallback;
  }
}

// Clusters behind one proxy differ only in their path.
const prefixOf = (owner: string): string => PREFIX + JSON.stringify([NODE_URL.pathname, owner]);
const storedNames = (prefix: string): string[] => withStorage(Object.keys, []).filter((key) => key.startsWith(prefix));
const readText = (name: string): string | null => inMemory.get(name) ?? withStorage((all) => all.getItem(name), null);

export const bodyOf = ({ text }: WorkRecord): string => text.slice(text.indexOf("\n") + 1);
export const isCurrent = ({ name, text }: WorkRecord): boolean => readText(name) === text;
export const isInMemory = ({ name }: WorkRecord): boolean => inMemory.has(name);

function erase(name: string): void {
  inMemory.delete(name);
  withStorage((storage) => storage.removeItem(name), undefined);
}

/** Returns null if the record is missing, damaged or expired. */
function readRecord(name: string): WorkRecord | null {
  const text = readText(name) ?? "";
  try {
    const { path, title, editedAt } = JSON.parse(text.slice(0, text.indexOf("\n")));
    const isValid = typeof path === "string" && typeof title === "string";
    return isValid && Date.now() - editedAt < KEEP_DAYS * 86_400_000 ? { name, text, path, title, editedAt } : null;
  } catch {
    return null;
  }
}

// This covers every login, because some never return.
for (const name of storedNames(PREFIX)) if (!readRecord(name)) erase(name);

/** Returns the records of a login, newest first. */
export function listRecords(owner: string): WorkRecord[] {
  const prefix = prefixOf(owner);
  const names = new Set([...storedNames(prefix), ...[...inMemory.keys()].filter((name) => name.startsWith(prefix))]);
  return [...names].flatMap((name) => readRecord(name) ?? []).sort((a, b) => b.editedAt - a.editedAt);
}

export function removeRecord(record: WorkRecord): void {
  if (isCurrent(record)) erase(record.name);
  notify();
}

/** Replaces `previous` if it is current, and otherwise adds a record. */
export function writeRecord(
  owner: string,
  previous: WorkRecord | null,
  work: WorkHeader & { body: string },
): WorkRecord {
  const { body, ...header } = work;
  const prefix = prefixOf(owner);
  const name = previous && isCurrent(previous) ? previous.name : prefix + crypto.getRandomValues(new Uint32Array(2));
  const text = `${JSON.stringify(header)}\n${body}`;
  const hasRoom = storedNames(prefix).filter((other) => other !== name).length < STORED_MAX;
  function store(storage: Storage): boolean {
    storage.setItem(name, text);
    return true;
  }
  // After a failure, the storage still has the last version that fitted.
  if (hasRoom && withStorage(store, false)) inMemory.delete(name);
  else inMemory.set(name, text);
  notify();
  return { ...header, name, text };
}
