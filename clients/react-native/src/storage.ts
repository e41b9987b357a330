/**
 * Adapts the app's key-value store to the core's interface.
 */
import type { Store } from "../../js/src/types.ts";

/** The part of an MMKV instance that the SDK uses. */
export interface MmkvStore {
  getString(key: string): string | undefined;
  set(key: string, value: string): void;
}

/** Throws for anything else, because the core would fall back to memory and lose offline answers. */
export function adaptStore(store: Store | MmkvStore): Store {
  const methods: Partial<Store & MmkvStore> = store ?? {};
  if (methods.getItem && methods.setItem) return store as Store;
  if (!methods.getString || !methods.set) {
    throw new TypeError("EngageProvider needs a `storage` for offline answers; hint: pass AsyncStorage or an MMKV instance");
  }
  const mmkv = store as MmkvStore;
  return { getItem: (key) => mmkv.getString(key), setItem: (key, value) => mmkv.set(key, value) };
}
