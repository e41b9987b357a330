/**
 * Remembers the order of a client's offers. `engage.deliveries` has another order, because a delivery joins that list
 * only when its screen opens.
 */
import { keyOf } from "../../js/src/protocol/wire.ts";
import type { Delivery, Engage } from "../../js/src/types.ts";

/** Far more than the server offers at a time. */
const KEYS_MAX = 1024;

const offeredKeys = new WeakMap<Engage, string[]>();

/** Records an offer, unless it is known. Returns its position among the client's offers. */
export function recordOffer(engage: Engage, delivery: Delivery): number {
  const keys = offeredKeys.get(engage) ?? [];
  const key = keyOf(delivery);
  if (!keys.includes(key)) keys.push(key);
  if (keys.length > KEYS_MAX) keys.shift();
  offeredKeys.set(engage, keys);
  return keys.indexOf(key);
}

/** Returns the client's deliveries in offer order. */
export function inOfferOrder(engage: Engage): Delivery[] {
  const positioned = engage.deliveries.map((delivery) => ({ delivery, position: recordOffer(engage, delivery) }));
  return positioned.sort((one, other) => one.position - other.position).map(({ delivery }) => delivery);
}
