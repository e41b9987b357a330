/**
 * Keeps what happened at each stop of a tour with `record_stops`.
 */

export type Mark = "seen" | "missing" | "skipped";

/** By position. `null` stands for a stop that the user passed before the tour recorded its stops. */
export type Marks = readonly (Mark | null)[];

/** What happened at a stop. `passed` is an optional stop without its target, and `skipped` is a press of Skip. */
export type StopEvent = Mark | "passed";

const isMark = (value: unknown): value is Mark => value === "seen" || value === "missing" || value === "skipped";

/** Returns the marks in a delivery's data, overlaid with `own`. */
export function readMarks(data: unknown, own: Marks): Marks {
  const stored: unknown = Object(data).$stops;
  const known: unknown[] = Array.isArray(stored) ? stored : [];
  return Array.from({ length: Math.max(known.length, own.length) }, (_, index) => [own[index], known[index]].find(isMark) ?? null);
}

/** Returns the marks after an event, or the same list if nothing changes. A stop that was seen is never missing. */
export function withEvent(marks: Marks, index: number, event: StopEvent): Marks {
  const mark = event === "passed" ? "skipped" : event;
  if (marks[index] === mark || (marks[index] === "seen" && event !== "skipped")) return marks;
  return Array.from({ length: Math.max(marks.length, index + 1) }, (_, at) => (at === index ? mark : (marks[at] ?? null)));
}
