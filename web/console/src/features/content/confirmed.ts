// The outdated translations that the user marked as still correct. Only this browser knows them.

import { useSyncExternalStore } from "react";
import { hashText } from "@/lib/hash";
import type { Translated } from "./outdated";

const NAME = "engage-confirmed-translations";
const CONFIRMED_MAX = 1000;

const listeners = new Set<() => void>();
let confirmed: string[] | undefined;

/** The record outlasts a logout, so it has hashes and not the campaigns' texts. */
const hashOf = ({ key, original }: Translated): string => hashText(JSON.stringify([key, original]));

function readStored(): string[] {
  try {
    return localStorage.getItem(NAME)?.split(" ") ?? [];
  } catch {
    // A browser can disable its storage.
    return [];
  }
}

function snapshot(): string[] {
  confirmed ??= readStored();
  return confirmed;
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export function confirmTranslations(translations: Translated[]): void {
  confirmed = [...new Set([...readStored(), ...snapshot(), ...translations.map(hashOf)])].slice(-CONFIRMED_MAX);
  for (const listener of listeners) listener();
  try {
    localStorage.setItem(NAME, confirmed.join(" "));
  } catch {
    // The warning then returns after a reload.
  }
}

export function useIsConfirmed(): (translation: Translated) => boolean {
  const hashes = useSyncExternalStore(subscribe, snapshot);
  return (translation) => hashes.includes(hashOf(translation));
}
