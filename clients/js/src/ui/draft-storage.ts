/**
 * Keeps the input of surveys that is not yet acked in `sessionStorage`, so that it survives a page load in the same tab.
 */
import type { Engage, State } from "../types.ts";
import { type Key, keyOf, type ServerMessage } from "../wire.ts";
import type { Draft, DraftStore } from "./draft.ts";

const STORAGE_KEY = "engage:drafts";
const KEEP_MS = 24 * 3600_000;
const DRAFTS_MAX = 20;

interface Entry {
  readonly user: string;
  readonly key: string;
  readonly savedAt: number;
  readonly draft: Draft;
}

/** The entries while storage is blocked or full. They last until the next page load. */
let unstored: Entry[] | undefined;

function load(): Entry[] {
  try {
    return unstored ?? JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "[]").filter((entry?: Entry) => entry?.draft?.input);
  } catch {
    return [];
  }
}

/** Removes the entries that have expired or fail `keeps`, adds `added`, and returns the result. */
function update(keeps: (entry: Entry) => boolean, added?: Entry): Entry[] {
  const before = load();
  const kept = before.filter((entry) => Math.abs(Date.now() - entry.savedAt) < KEEP_MS && keeps(entry));
  if (!added && kept.length === before.length) return kept;
  const entries = added ? [...kept, added].slice(-DRAFTS_MAX) : kept;
  try {
    // A write that fails must not leave the earlier entries behind.
    sessionStorage.removeItem(STORAGE_KEY);
    if (entries.length) sessionStorage.setItem(STORAGE_KEY, JSON.stringify(entries));
    unstored = undefined;
  } catch {
    unstored = entries;
  }
  return entries;
}

/** Returns the store for one draft of one user. */
export function openDraft(user: string, key: string): DraftStore {
  const isOwn = (entry: Entry): boolean => entry.user === user && entry.key === key;
  const read = (): Draft | undefined => update(() => true).find(isOwn)?.draft;
  return {
    read,
    write(draft) {
      // Only a change restarts the draft's lifetime.
      if (JSON.stringify(draft) === JSON.stringify(read())) return;
      update((entry) => !isOwn(entry), draft && { user, key, savedAt: Date.now(), draft });
    },
  };
}

/** If a client does not know its user, no later page gets its drafts. */
const UNKNOWN_USER = ` ${Math.random()}`;

const userOf = ({ user }: Engage): string => user ?? UNKNOWN_USER;

export const draftOf = (engage: Engage, delivery: Key): DraftStore => openDraft(userOf(engage), keyOf(delivery));

export const clearDrafts = (): void => void update(() => false);

/** Whether the user has signed out or was erased. An expired token or a client that the app has closed proves neither. */
const hasLeft = (state: State): boolean =>
  state.name === "closed" ? /^(unauthorized|forbidden|other_user)$/.test(state.code) : state.name === "waiting" && /signed out|forgotten/.test(state.reason);

/** Removes drafts once their delivery has settled or their user has left. Returns the functions that stop this. */
export function pruneDrafts(engage: Engage): (() => void)[] {
  const onState = (state: State): void => void update(({ user }) => (state.name === "open" ? user === userOf(engage) : !hasLeft(state)));
  const remove = (delivery: Key): void => void update(({ key }) => key !== keyOf(delivery));
  onState(engage.state);
  return [
    engage.on("state", onState),
    engage.on("confirm", (confirm) => confirm.settled && remove(confirm)),
    engage.on("withdraw", ({ delivery, reason }) => reason !== "moved" && reason !== "closed" && remove(delivery)),
    // The tab that has the connection also sees deliveries that wait or are in another tab. Heartbeats remove expired drafts.
    engage.on("message", (event) => {
      const message = event.message as ServerMessage;
      update(({ key }) => !(message.type === "withdraw" && message.reason !== "moved" && key === keyOf(message)));
    }),
  ];
}
