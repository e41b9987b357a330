// The login of this tab: a cookie that all tabs share, or else an API key that this tab's session storage keeps.

import { useSyncExternalStore } from "react";
import { listStored, readStored, writeStored } from "@/lib/storage";

/** The prefix of everything that the console stores. Logging out removes it from the tab's session storage. */
export const STORAGE_PREFIX = "engage-console-";
const KEY_NAME = `${STORAGE_PREFIX}key`;

interface Session {
  key: string | null;
  /** Whether the tab uses a session cookie, from single sign-on or for an API key. */
  hasCookie?: boolean;
  /** Whether the node rejected the previous login. */
  hasExpired: boolean;
}

let session: Session = { key: readStored(KEY_NAME), hasExpired: false };
const listeners = new Set<() => void>();

function update(next: Session): void {
  session = next;
  writeStored(KEY_NAME, next.key);
  for (const listener of listeners) listener();
}

export function subscribeToSession(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export const currentSession = (): Session => session;
export const isLoggedIn = ({ key, hasCookie = false }: Session): boolean => key !== null || hasCookie;
export const useSession = (): Session => useSyncExternalStore(subscribeToSession, () => session);
export const logIn = (key: string): void => update({ key, hasExpired: false });
export const logInWithCookie = (): void => update({ key: null, hasCookie: true, hasExpired: false });
/** Asks for another login, and keeps unsaved work. */
export const expireSession = (): void => update({ key: null, hasExpired: true });

export function logOut(): void {
  for (const name of listStored(STORAGE_PREFIX)) writeStored(name, null);
  update({ key: null, hasExpired: false });
}
