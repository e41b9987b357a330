/**
 * Keeps visitors' tokens in localStorage. If that is blocked or full, they last as long as the page.
 */
import type { Found } from "../platform/environment.ts";

export interface VisitorStore {
  read(key: string): string | undefined;
  /** Without a text, removes the key. */
  write(key: string, text?: string): void;
}

type LocalStorage = Pick<Storage, "getItem" | "setItem"> & Partial<Pick<Storage, "removeItem">>;

/** The texts that could not be stored. All clients of the page share them. */
const unsaved = new Map<string, string>();

export function openVisitorStore(environment: Found): VisitorStore {
  const storage = environment.localStorage as LocalStorage;
  return {
    read(key) {
      try {
        return unsaved.get(key) ?? (storage.getItem(key) || undefined);
      } catch {
        return undefined;
      }
    },
    write(key, text) {
      unsaved.delete(key);
      try {
        if (!text && storage.removeItem) storage.removeItem(key);
        else storage.setItem(key, text ?? "");
      } catch {
        if (text) unsaved.set(key, text);
      }
    },
  };
}
