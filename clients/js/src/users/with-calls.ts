/**
 * Wraps a client for an owner that must decide which client gets an event or a request.
 */
import type { Engage } from "../types.ts";

export type Calls = Pick<Engage, "track" | "request">;

/** Returns a live view of `client` with other `track` and `request` functions. The client itself is unchanged. */
export function withCalls(client: Engage, { track, request }: Calls): Engage {
  const wrapper = { ...client, track, request };
  for (const name of Object.keys(client) as (keyof Engage)[]) {
    if (typeof client[name] !== "function") Object.defineProperty(wrapper, name, { get: () => client[name] });
  }
  return wrapper;
}
