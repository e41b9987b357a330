/**
 * Asks the app's `when` whether a delivery may be shown.
 */
import { guarded } from "../platform/error.ts";
import type { Delivery, Engage, Options } from "../types.ts";

/** The client does not learn when the views discard a notice, so only the latest entries are kept. */
const HELD_MAX = 512;

export function isAllowed(engage: { deliveries: readonly Delivery[] }, options: Options, delivery: Delivery): boolean {
  // A `when` that limits how many deliveries are shown must not count the one that it is asked about.
  const all = engage.deliveries;
  const others = all.filter((other) => other !== delivery);
  engage.deliveries = others;
  const result = delivery.requested || !options.when || !!guarded(() => options.when?.(delivery));
  if (engage.deliveries === others) engage.deliveries = all;
  return result;
}

/** Creates a client's `allows`. `recheckHeld` returns whether a delivery that it has held back is now allowed. */
export function createAllows(client: () => Engage, options: Options) {
  let held: Delivery[] = [];
  const allows = (delivery: Delivery): boolean => {
    const result = isAllowed(client(), options, delivery);
    held = [...held.filter((other) => other !== delivery), ...(result ? [] : [delivery])].slice(-HELD_MAX);
    return result;
  };
  const recheckHeld = (): boolean => {
    // A notice has no window, and is not among the client's deliveries.
    held = held.filter((delivery) => !delivery.window || client().deliveries.includes(delivery));
    return held.filter(allows).length > 0;
  };
  return { allows, recheckHeld };
}
