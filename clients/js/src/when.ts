/**
 * Asks the app's `when` whether a delivery may be shown.
 */
import { guarded } from "./error.ts";
import type { Delivery, Options } from "./types.ts";

export function isAllowed(engage: { deliveries: readonly Delivery[] }, options: Options, delivery: Delivery): boolean {
  // A `when` that limits how many deliveries are shown must not count the one that it is asked about.
  const all = engage.deliveries;
  const others = all.filter((other) => other !== delivery);
  engage.deliveries = others;
  const result = delivery.requested || !options.when || !!guarded(() => options.when?.(delivery));
  if (engage.deliveries === others) engage.deliveries = all;
  return result;
}
