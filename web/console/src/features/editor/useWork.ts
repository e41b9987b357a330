// Keeps unsaved work in the tab's storage.

import { useEffect, useRef, useState } from "react";
import { STORAGE_PREFIX } from "@/api/session";
import { parseExactJson } from "@/lib/json";
import { listStored, readStored, writeStored } from "@/lib/storage";
import { applyForm, hasChanges, type Work } from "./work";

/** Increase the version when the shape of `Work` or of a step's form changes. */
const PREFIX = `${STORAGE_PREFIX}work-v2-`;
const STORED_MAX = 50;

export function readWork(key: string): Work | null {
  const text = readStored(PREFIX + key);
  if (text === null) return null;
  try {
    const work = parseExactJson(text) as Work;
    // Throws if the work has a shape that this version cannot read.
    applyForm(work);
    return work;
  } catch (cause) {
    removeWork(key);
    throw new Error("Your unsaved changes could not be restored. Reload the page to continue without them.", { cause });
  }
}

export const removeWork = (key: string): boolean => writeStored(PREFIX + key, null);

function writeWork(work: Work): boolean {
  return listStored(PREFIX).length < STORED_MAX && writeStored(PREFIX + work.key, JSON.stringify(work));
}

/** Changes the newest work, and returns the result. */
export type UpdateWork = (change: (work: Work) => Work) => Work;

export function useWork(initial: Work): { work: Work; update: UpdateWork; hasStorageFailed: boolean } {
  const [state, setState] = useState({ work: initial, hasStorageFailed: false });
  const newest = useRef(initial);
  // Storing happens here and not in an effect, because a save can finish after the user has left the editor.
  const update: UpdateWork = (change) => {
    const work = change(newest.current);
    removeWork(newest.current.key);
    newest.current = work;
    setState({ work, hasStorageFailed: hasChanges(work) && !writeWork(work) });
    return work;
  };
  useEffect(() => {
    if (!state.hasStorageFailed) return;
    const confirmUnload = (event: Event): void => event.preventDefault();
    addEventListener("beforeunload", confirmUnload);
    return () => removeEventListener("beforeunload", confirmUnload);
  }, [state.hasStorageFailed]);
  return { ...state, update };
}
