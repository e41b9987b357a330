/**
 * What the client finds around it: taken from `globalThis` when a client is made, never at import. Whatever is not there stays undefined, and is done without.
 *
 * Functions of a platform want to be called as such, not as methods of this object: take them out of it first.
 */
import type { Environment } from "../types.ts";

/** What may be missing, may be missing. */
export type Found = Partial<Environment> & Pick<Environment, "setTimeout" | "clearTimeout" | "now" | "random"> & {
  /** A time in milliseconds that nobody can set. Absent if the app passes its own `now`. */
  uptime?(): number;
};

type Globals = Found & { readonly navigator: { readonly locks?: Environment["locks"]; sendBeacon?(url: string, body: string): boolean }; readonly addEventListener?: unknown };

export function findEnvironment(given?: Partial<Environment>): Found {
  const globals = globalThis as unknown as Globals;
  const { WebSocket, fetch, setTimeout, clearTimeout, document, navigator, BroadcastChannel } = globals;
  const found: { -readonly [Name in keyof Found]: Found[Name] } = { WebSocket, fetch, setTimeout, clearTimeout, now: () => Date.now(), random: Math.random };
  if (!given?.now && globalThis.performance) found.uptime = () => performance.now();
  // Elsewhere there may be things of these names, but they are not a page's.
  if (document) {
    // Content blockers drop beacons and still return true, so the client always uses `fetch`. It adds a beacon only in
    // browsers without `keepalive`, where a request ends with its page.
    const sendBeacon = (url: string, body: string): void => {
      if (!("keepalive" in Object(globalThis.Request?.prototype))) navigator.sendBeacon?.(url, body);
    };
    Object.assign(found, { document, BroadcastChannel, locks: navigator.locks, window: globals, sendBeacon });
    // If site data is blocked, reading `sessionStorage` throws. IndexedDB would only fail later, so it comes last.
    try {
      for (const name of ["sessionStorage", "localStorage", "indexedDB"] as const) found[name] = globals[name] as never;
    } catch {}
  }
  return { ...found, ...given };
}
