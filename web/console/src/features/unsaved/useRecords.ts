import { useSyncExternalStore } from "react";
import { useCaller } from "@/api/caller";
import { listRecords, recordsVersion, subscribeToRecords, type WorkRecord } from "./store";

/** Returns the unsaved work of the current login, from all tabs. */
export function useRecords(): WorkRecord[] {
  useSyncExternalStore(subscribeToRecords, recordsVersion);
  return listRecords(useCaller().name);
}
