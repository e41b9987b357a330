// Several tabs can leave versions of the same work. Each tab returns to the version that it last used.

import { STORAGE_PREFIX } from "@/api/session";
import { readStored, writeStored } from "@/lib/storage";
import { listRecords, type WorkRecord } from "./store";

const nameOf = (path: string): string => `${STORAGE_PREFIX}record-${path}`;

export const chooseRecord = ({ path, name }: WorkRecord): boolean => writeStored(nameOf(path), name);

/** Returns this tab's record for the editor at `path`, or else the newest. */
export function findRecord(owner: string, path: string): WorkRecord | null {
  const records = listRecords(owner).filter((record) => record.path === path);
  return records.find(({ name }) => name === readStored(nameOf(path))) ?? records[0] ?? null;
}
