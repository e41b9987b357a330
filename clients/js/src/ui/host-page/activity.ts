/**
 * Records the events that this page tracks and the campaigns that it completes. A view may be offered only later.
 */
import type { Engage } from "../../types.ts";

/** An app may build its event names from data, so only the latest are kept. */
const NAMES_MAX = 1000;

export interface Activity {
  /** Each name has the `count` at which it last occurred. */
  readonly events: ReadonlyMap<string, number>;
  readonly completed: ReadonlyMap<string, number>;
  /** Returns the number of occurrences so far. */
  count(): number;
  /** Returns the ID of the connected user. */
  owner(): string | undefined;
}

/** Calls `onChange` after each new entry, until `signal` aborts. */
export function watchActivity(engage: Engage, onChange: () => void, signal: AbortSignal): Activity {
  const events = new Map<string, number>();
  const completed = new Map<string, number>();
  let count = 0;

  const add = (names: Map<string, number>, name: string): void => {
    if (signal.aborted) return;
    names.delete(name);
    names.set(name, ++count);
    if (names.size > NAMES_MAX) names.delete(names.keys().next().value as string);
    onChange();
  };

  const stops = [
    // This does not wait for the server, because the page may be offline or about to unload.
    engage.on("track", (event) => add(events, event)),
    // In the tab that has the connection, this adds the events that were queued before the views started.
    engage.on("message", ({ message }) => message.type === "track" && !events.has(message.event as string) && add(events, message.event as string)),
    engage.on("confirm", ({ id, state }) => state === "completed" && add(completed, id)),
  ];
  signal.addEventListener("abort", () => {
    for (const stop of stops) stop();
  });
  return { events, completed, count: () => count, owner: () => engage.user };
}
