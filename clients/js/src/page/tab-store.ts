/**
 * The storage of the page's client, which ends with its tab.
 */

export interface TabStore {
  getItem(key: string): string | null;
  setItem(key: string, value: string): void;
}

/** Each campaign has its own keys, because a link's token cannot send the unconfirmed answers of another campaign. */
export function openTabStore(campaign: string): TabStore {
  const memory = new Map<string, string>();
  const storageKey = (key: string): string => `engage:page\n${campaign}\n${key}`;
  // If the browser blocks site data, the page works from memory, and a reload loses only unconfirmed input.
  return {
    getItem(key) {
      try {
        return memory.get(key) ?? sessionStorage.getItem(storageKey(key));
      } catch {
        return null;
      }
    },
    setItem(key, value) {
      memory.set(key, value);
      try {
        sessionStorage.setItem(storageKey(key), value);
      } catch {}
    },
  };
}
