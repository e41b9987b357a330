/**
 * Keeps the input of surveys that is not yet acked in `sessionStorage`, so that it survives a page load in the same tab.
 */
import type { Engage } from "../../types.ts";
import { type Key, keyOf } from "../../protocol/wire.ts";
import type { DraftStore } from "./draft.ts";
import { changeEntries, DRAFTS_KEY, type Entry, openEntry, pruneEntries, readEntries, type Update, userOf } from "./draft-list.ts";

/** The entries while storage is blocked or full. They last until the next page load. */
let unstored: Entry[] | undefined;

const update: Update = (keeps, added) => {
  const before = unstored ?? readEntries(() => sessionStorage.getItem(DRAFTS_KEY));
  const entries = changeEntries(before, keeps, added);
  if (entries === before) return entries;
  try {
    // A write that fails must not leave the earlier entries behind.
    sessionStorage.removeItem(DRAFTS_KEY);
    if (entries.length) sessionStorage.setItem(DRAFTS_KEY, JSON.stringify(entries));
    unstored = undefined;
  } catch {
    unstored = entries;
  }
  return entries;
};

export const openDraft = (user: string, key: string): DraftStore => openEntry(update, user, key);

export const draftOf = (engage: Engage, delivery: Key): DraftStore => openDraft(userOf(engage), keyOf(delivery));

export const clearDrafts = (): void => void update(() => false);

export const pruneDrafts = (engage: Engage): (() => void)[] => pruneEntries(update, engage);
