// Reads the data that a tour with `record_stops` stores for a user.

import { formatList } from "@/lib/format";

export const STOPS = "$stops";
export const STOP_LABELS = { seen: "Seen", missing: "Target missing", skipped: "Skipped" };

/** Returns each label with the stops that have it. Only the exceptions are named, because most stops are seen. */
export function describeStops(stops: unknown, titles: string[]): [label: string, stops: string][] {
  if (!Array.isArray(stops)) return [];
  return Object.entries(STOP_LABELS).flatMap(([value, label]) => {
    const names = stops.flatMap((recorded, index) => {
      if (recorded !== value) return [];
      return value !== "seen" && titles[index] ? `${index + 1} (${titles[index]})` : `${index + 1}`;
    });
    const noun = names.length === 1 ? "stop" : "stops";
    return names.length > 0 ? [[label, `${noun} ${formatList(names, "and", Infinity)}`]] : [];
  });
}
