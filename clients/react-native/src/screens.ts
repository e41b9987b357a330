/**
 * Matches a payload's `where` and `except` against the app's current screen.
 */
import type { Delivery, Engage } from "../../js/src/types.ts";
import { canDraw, isChecklist } from "../../js/src/ui/content/payload.ts";
import { exceptions, matchesPath } from "../../js/src/ui/content/where.ts";

/**
 * A screen's name counts as a path, so `Settings` matches `/Settings`. Custom payloads and requested deliveries belong
 * on every screen.
 */
export function belongsOn({ payload, requested }: Delivery, screen = "/"): boolean {
  if (!canDraw(payload) || isChecklist(payload)) return true;
  if (payload.kind === "tour") return false;
  const matches = (pattern: string): boolean => matchesPath(pattern, screen.startsWith("/") ? screen : `/${screen}`);
  return !!requested || ((typeof payload.where !== "string" || matches(payload.where)) && !exceptions(payload.except).some(matches));
}

/** The deliveries that the views have opened. They stay in the client on other screens, so that they can return offline. */
export const keptByViews = new WeakSet<Delivery>();

/** Puts deliveries that do not belong on the screen back in the queue, and offers the waiting ones that do. */
export function showOnlyFor(engage: Engage, screen: string | undefined): void {
  for (const delivery of engage.deliveries) {
    if (belongsOn(delivery, screen) || keptByViews.has(delivery)) continue;
    // A finished delivery is only waiting for its confirm.
    if (delivery.nextStep > delivery.steps) delivery.close();
    else delivery.release();
  }
  engage.look();
}
