/**
 * Remembers the campaigns that this browser's visitors have settled. A merge replaces the visitor, so the server offers
 * those campaigns again. The history has no answers and no user or visitor IDs.
 *
 * A campaign that the history hides has no response, and holds neither its group nor the global cap. It uses one of
 * the device's 256 slots for offers until it ends.
 */
import type { Confirmed, Delivery } from "../types.ts";
import type { VisitorStore } from "./visitor-store.ts";

const ENTRIES_MAX = 100;
/** The server expires a visitor after the same idle time. */
const IDLE_MAX_MS = 30 * 86_400_000;
const FOREVER_MS = Number.MAX_SAFE_INTEGER;

interface Entry {
  readonly id: string;
  /** Only `merged` hides a campaign. Before the merge, the server decides whether it repeats. */
  readonly phase: "offered" | "settled" | "merged";
  /** Absent for a direct publish, and in an entry that was stored with a server before 0.5.0. */
  readonly round: string | undefined;
  /** How long after settling the campaign repeats. Without a round, the offer's lifetime stands in. */
  readonly lifetimeMs: number;
  readonly expiresAt: number;
}

export interface VisitorHistory {
  recordVisit(): void;
  /** The confirm may arrive in a later page, which has no offer to read the lifetime from. */
  recordOffer(delivery: Delivery): void;
  recordConfirm(confirm: Pick<Confirmed, "id" | "state">): void;
  recordMerge(): void;
  hides(delivery: Delivery): boolean;
}

export function openVisitorHistory(store: VisitorStore, key: string, now: () => number): VisitorHistory {
  const read = (): Entry[] => {
    try {
      const { at, entries } = JSON.parse(store.read(key) as string) as { at: number; entries: Entry[] };
      return now() - at < IDLE_MAX_MS ? entries.filter(({ expiresAt }) => expiresAt > now()) : [];
    } catch {
      return [];
    }
  };

  const write = (entries: readonly Entry[]): void =>
    store.write(key, entries.length ? JSON.stringify({ at: now(), entries: entries.slice(-ENTRIES_MAX) }) : undefined);

  const put = (entry: Omit<Entry, "expiresAt">): void =>
    write([...read().filter(({ id }) => id !== entry.id), { ...entry, expiresAt: now() + entry.lifetimeMs }]);

  const isMerged = ({ id, round }: Delivery): boolean => read().some((entry) => entry.id === id && entry.phase === "merged" && entry.round === round);

  return {
    recordVisit: () => write(read()),
    recordOffer(delivery) {
      const { id, round, repeatsAfterMs = FOREVER_MS, expiresInMs } = delivery;
      if (!isMerged(delivery)) put({ id, phase: "offered", round, lifetimeMs: round ? repeatsAfterMs : expiresInMs });
    },
    recordConfirm({ id, state }) {
      const entry = read().find((known) => known.id === id);
      if (entry?.phase === "offered" && (state === "completed" || state === "dismissed")) put({ ...entry, phase: "settled" });
    },
    recordMerge: () => write(read().map((entry) => (entry.phase === "settled" ? { ...entry, phase: "merged" } : entry))),
    // A notice has no window, and never settles.
    hides: (delivery) => !!delivery.window && isMerged(delivery),
  };
}
