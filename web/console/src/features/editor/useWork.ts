// Stores the editor's work after each change, and restores it.

import { useRef, useState, useSyncExternalStore } from "react";
import { STORAGE_PREFIX } from "@/api/session";
import { chooseRecord } from "@/features/unsaved/choice";
import {
  bodyOf,
  isCurrent,
  isInMemory,
  removeRecord,
  subscribeToRecords,
  type WorkRecord,
  writeRecord,
} from "@/features/unsaved/store";
import { parseExactJson } from "@/lib/json";
import { readStored, writeStored } from "@/lib/storage";
import { useConfirmUnload } from "@/lib/unload";
import { applyForm, hasChanges, type Source, type Work, workKey } from "./work";

/** Increase it when a change to `Work` or to a step's form makes stored work unusable. */
const FORMAT = 1;

export interface OpenWork {
  /** The login name that the work belongs to. */
  owner: string;
  work: Work;
  /** The stored copy, or null if nothing is unsaved. */
  record: WorkRecord | null;
}

export function restoreWork(record: WorkRecord): Work {
  try {
    const { format, work } = parseExactJson(bodyOf(record)) as { format: number; work: Work };
    if (format !== FORMAT) throw new Error(`unknown format ${format}`);
    // Throws if the work has a shape that this version cannot read.
    applyForm(work);
    return work;
  } catch (cause) {
    // During an upgrade, another node may still serve a console that can read it.
    const hint = "To continue without them, discard them in the campaign list.";
    throw new Error(`This version of the console cannot restore your unsaved changes. ${hint}`, { cause });
  }
}

function store({ owner, record }: OpenWork, work: Work): WorkRecord | null {
  if (!hasChanges(work)) {
    if (record) removeRecord(record);
    return null;
  }
  const title = work.form.name.trim() || (work.saved?.campaign.id ?? "New campaign");
  const body = JSON.stringify({ format: FORMAT, work });
  const written = writeRecord(owner, record, { path: work.key, title, editedAt: Date.now(), body });
  chooseRecord(written);
  return written;
}

/** Stores the work that version 0.3.0 left in this tab's session storage, if there is any. */
export function adoptTabWork(owner: string, source: Source): WorkRecord | null {
  const name = `${STORAGE_PREFIX}work-v2-${source.kind}:${source.id}`;
  const text = readStored(name);
  if (text === null) return null;
  writeStored(name, null);
  const work = { ...(parseExactJson(text) as Work), key: workKey(source) };
  return store({ owner, work, record: null }, work);
}

/** Changes the newest work, and returns the result. */
export type UpdateWork = (change: (work: Work) => Work) => Work;

export interface WorkStore {
  work: Work;
  update: UpdateWork;
  /** Removes the stored copy. */
  forget: () => void;
  hasStorageFailed: boolean;
  /** Whether another tab has continued, saved or discarded the stored copy. */
  isSuperseded: boolean;
}

export function useWork(initial: OpenWork): WorkStore {
  const [work, setWork] = useState(initial.work);
  const newest = useRef(initial);
  // Storing happens here and not in an effect, because a save can finish after the user has left the editor.
  const update: UpdateWork = (change) => {
    const changed = change(newest.current.work);
    newest.current = { ...newest.current, work: changed, record: store(newest.current, changed) };
    setWork(changed);
    return changed;
  };
  function forget(): void {
    const { record } = newest.current;
    newest.current = { ...newest.current, record: null };
    if (record) removeRecord(record);
  }
  const isSuperseded = useSyncExternalStore(subscribeToRecords, () => {
    const { record } = newest.current;
    return record !== null && !isCurrent(record);
  });
  useConfirmUnload(isSuperseded);
  const { record } = newest.current;
  return { work, update, forget, isSuperseded, hasStorageFailed: record !== null && isInMemory(record) };
}
