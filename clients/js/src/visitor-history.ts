/**
 * Remembers the campaigns that this browser's visitors have settled. A merge replaces the visitor, so the server offers
 * those campaigns again. The history has no answers and no user or visitor IDs.
 */
import type { Confirmed, Delivery } from "./types.ts";
import type { VisitorStore } from "./visitor-store.ts";

const ENTRIES_MAX = 100;
/** The server expires a visitor after the same idle time. */
const IDLE_MAX_MS = 30 * 86_400_000;

interface Entry {
  readonly id: string;
  /** Only `merged` hides a campaign. Before the merge, the server decides whether it repeats. */
  readonly phase: "offered" | "settled" | "merged";
  /** The offer's lifetime. A campaign with a `window` repeats that long after it has settled. */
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

  const put = (id: string, phase: Entry["phase"], lifetimeMs: number): void =>
    write([...read().filter((entry) => entry.id !== id), { id, phase, lifetimeMs, expiresAt: now() + lifetimeMs }]);

  const find = (id: string): Entry | undefined => read().find((entry) => entry.id === id);

  return {
    recordVisit: () => write(read()),
    recordOffer({ id, expiresInMs }) {
      if (find(id)?.phase !== "merged") put(id, "offered", expiresInMs);
    },
    recordConfirm({ id, state }) {
      const entry = find(id);
      if (entry?.phase === "offered" && (state === "completed" || state === "dismissed")) put(id, "settled", entry.lifetimeMs);
    },
    recordMerge: () => write(read().map((entry) => (entry.phase === "settled" ? { ...entry, phase: "merged" } : entry))),
    // A notice has no window, and never settles.
    hides: ({ id, window }) => !!window && find(id)?.phase === "merged",
  };
}
