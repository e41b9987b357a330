/**
 * A device's list of drafts, and the rules that remove them. The web views and the React Native SDK each store the list.
 */
import type { Engage, State } from "../../types.ts";
import { type Key, keyOf, type ServerMessage } from "../../protocol/wire.ts";
import type { Draft, DraftStore } from "./draft.ts";

export const DRAFTS_KEY = "engage:drafts";
const KEEP_MS = 24 * 3600_000;
const DRAFTS_MAX = 20;

export interface Entry {
  readonly user: string;
  readonly key: string;
  readonly savedAt: number;
  readonly draft: Draft;
}

/** Applies {@link changeEntries} to the stored list, and returns the result. */
export type Update = (keeps: (entry: Entry) => boolean, added?: Entry) => Entry[];

/** A text that cannot be read or parsed counts as an empty list. */
export function readEntries(read: () => string | null | undefined): Entry[] {
  try {
    return JSON.parse(read() ?? "[]").filter((entry?: Entry) => entry?.draft?.input);
  } catch {
    return [];
  }
}

/** Removes the entries that have expired or fail `keeps`, and adds `added`. Returns `before` if nothing changes. */
export function changeEntries(before: Entry[], keeps: (entry: Entry) => boolean, added?: Entry): Entry[] {
  const kept = before.filter((entry) => Math.abs(Date.now() - entry.savedAt) < KEEP_MS && keeps(entry));
  if (added) return [...kept, added].slice(-DRAFTS_MAX);
  return kept.length < before.length ? kept : before;
}

/** Returns the store for one draft of one user. */
export function openEntry(update: Update, user: string, key: string): DraftStore {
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

export const userOf = ({ user }: Engage): string => user ?? UNKNOWN_USER;

/** Whether the user has signed out or was erased. An expired token or a client that the app has closed proves neither. */
export const hasLeft = (state: State): boolean =>
  state.name === "closed" ? /^(unauthorized|forbidden|other_user)$/.test(state.code) : state.name === "waiting" && /signed out|forgotten/.test(state.reason);

/** Removes drafts once their delivery has settled or their user has left. Returns the functions that stop this. */
export function pruneEntries(update: Update, engage: Engage): (() => void)[] {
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
