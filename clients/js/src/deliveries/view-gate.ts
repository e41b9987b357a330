/**
 * Applies the app's `when` and the global cap to the built-in views, on the web and in React Native.
 *
 * An offered delivery has already passed `when`, and the offer itself may have used up the app's limit, such as one
 * message per page. So `when` holds a view back only if it changes from true to false while the view waits.
 */
import type { Delivery, Engage } from "../types.ts";

const phases = new WeakMap<Delivery, "offered" | "waiting" | "allowed_while_waiting">();

/** Returns whether a closed view may open. `recheck` must call this again for each view that is still waiting. */
export function mayOpen(engage: Engage, delivery: Delivery, recheck: () => void): boolean {
  // A notice has no window, and was never offered.
  if (!delivery.window) return engage.allows(delivery);
  if (!phases.has(delivery)) {
    phases.set(delivery, "offered");
    // The app's own `offer` listeners have run by then.
    void Promise.resolve().then(() => {
      phases.set(delivery, "waiting");
      recheck();
    });
  }
  if (phases.get(delivery) === "offered") return true;
  if (!engage.allows(delivery)) return phases.get(delivery) === "waiting";
  phases.set(delivery, "allowed_while_waiting");
  return true;
}

/** Whether a view that was never on screen uses the global cap unless it is deferred. */
export const usesCap = ({ capped, requested }: Delivery): boolean => !!capped && !requested;

type PayloadTest = (payload: unknown) => boolean;

/** An `offer` listener of the built-in views. */
export interface ViewListener {
  /** An offer that no listener accepts stays deferred in the client. */
  accepts?(delivery: Delivery): boolean;
  /** Whether the scheduler decides when such a view opens, and so keeps it closed during a token check. */
  schedules?: PayloadTest | undefined;
}

/** The listener accepts every offer, except for a capped one that it cannot show. */
export function accepting(canShow: PayloadTest, listener: (delivery: Delivery) => void, schedules?: PayloadTest): typeof listener & ViewListener {
  const accepts = (delivery: Delivery): boolean => !usesCap(delivery) || canShow(delivery.payload);
  return Object.assign((delivery: Delivery) => listener(delivery), { accepts, schedules });
}
