/**
 * Lets a page with only the script tag track events, before or after the script has loaded:
 * `(window.engageEvents ??= []).push(["checkout", { total: 80 }])`.
 */
import type { Engage } from "../types.ts";
import { complain } from "../platform/complain.ts";

type Call = Parameters<Engage["track"]>;

/** Tracks the events in `window.engageEvents`, and sends all later pushes to `engage`. */
export function trackPageEvents(engage: Engage): void {
  const page = globalThis as { engageEvents?: Call[] };
  const queue = Array.isArray(page.engageEvents) ? page.engageEvents : [];
  page.engageEvents = queue;
  queue.push = (...calls) => {
    for (const call of calls) {
      if (!Array.isArray(call)) complain('engageEvents.push takes an array; hint: push(["name", properties])');
      // A closed client is normal for a signed-out visitor, and the tag logs the other causes.
      else engage.track(...call).catch((error) => engage.state.name === "closed" || complain(error));
    }
    return 0;
  };
  queue.push(...queue.splice(0));
}
