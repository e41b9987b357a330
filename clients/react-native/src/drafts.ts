/**
 * Keeps the unsent input of surveys in the app's storage, so that it survives the end of the app.
 */
import { useEffect, useMemo, useRef } from "react";
import { findEnvironment } from "../../js/src/platform/environment.ts";
import { failure } from "../../js/src/platform/error.ts";
import { openStore } from "../../js/src/storage/storage.ts";
import type { Engage, EngageError, Store } from "../../js/src/types.ts";
import { changeEntries, DRAFTS_KEY, type Entry, pruneEntries, readEntries, type Update } from "../../js/src/ui/drafts/draft-list.ts";

export interface Drafts {
  /** Changes wait until the list has loaded. */
  readonly update: Update;
  /** Also resolves if the storage is unavailable. Drafts then stay in memory. */
  readonly loaded: Promise<void>;
  isLoaded(): boolean;
}

interface OwnedDrafts extends Drafts {
  /** Reads the list once `previous` has closed, because both may use the same storage. */
  load(previous: Promise<void> | undefined): Promise<void>;
  /** Ignores later changes, and resolves when the earlier ones are stored. */
  close(): Promise<void>;
}

function createDrafts(storage: Store, report: (error: EngageError) => void): OwnedDrafts {
  const onFailure = (thrown: unknown): void => report(failure("storage", `${thrown}`, true));
  const store = openStore(findEnvironment(undefined), storage, onFailure, () => false);
  let entries: Entry[] | undefined;
  let isClosed = false;
  let onLoaded: () => void;
  const loaded = new Promise<void>((resolve) => {
    onLoaded = resolve;
  });

  const update: Update = (keeps, added) => {
    if (!entries) void loaded.then(() => update(keeps, added));
    if (!entries || isClosed) return [];
    const before = entries;
    entries = changeEntries(before, keeps, added);
    if (entries !== before) store.setItem(DRAFTS_KEY, JSON.stringify(entries));
    return entries;
  };

  return {
    update,
    loaded,
    isLoaded: () => !!entries,
    async load(previous) {
      await previous;
      const [text] = await store.read(DRAFTS_KEY);
      entries = readEntries(() => text);
      onLoaded();
    },
    async close() {
      await loaded;
      isClosed = true;
      await store.flushed();
    },
  };
}

/** Removes drafts by the web views' rules, and when `user` changes from an ID. */
export function useDrafts(engage: Engage, user: string | null, storage: Store, report: (error: EngageError) => void): Drafts {
  // biome-ignore lint/correctness/useExhaustiveDependencies: like the client, the drafts keep their storage until the user changes
  const current = useMemo(() => ({ user, drafts: createDrafts(storage, report) }), [user]);
  const latest = useRef<typeof current>(undefined);
  useEffect(() => {
    const previous = latest.current;
    if (previous === current) return;
    latest.current = current;
    // Many apps start with `null` while they restore the session, so that is no sign-out.
    if (previous?.user && previous.user !== current.user) previous.drafts.update(() => false);
    void current.drafts.load(previous?.drafts.close());
  }, [current]);

  useEffect(() => {
    const stops = pruneEntries(current.drafts.update, engage);
    return () => {
      for (const stop of stops) stop();
    };
  }, [current, engage]);
  return current.drafts;
}
