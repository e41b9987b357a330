/**
 * Decides which view goes first, which one makes room for another, and when a message's time is over.
 */
import type { Delivery, Engage } from "../types.ts";
import type { Payload } from "./payload.ts";

const isBanner = ({ payload }: Delivery): boolean => (payload as Payload).kind === "banner";

/** Sorts deliveries that are in offer order: the latest test first, and the others by priority. */
export const inTurn = (deliveries: readonly Delivery[]): Delivery[] => [
  ...deliveries.filter(({ test }) => test).reverse(),
  ...deliveries.filter(({ test }) => !test).sort((one, other) => other.priority - one.priority),
];

/** Whether `one` hides `other` if both need the same place. `order` is a result of {@link inTurn} that has both. */
export const displaces = (order: readonly Delivery[], one: Delivery, other: Delivery): boolean =>
  order.indexOf(one) < order.indexOf(other) && (!!one.test || (isBanner(one) && isBanner(other) && one.priority > other.priority));

/**
 * Whether a message must be off the screen because its campaign has ended. While the server can still withdraw the
 * message, the server decides, because the end may have been postponed since the offer.
 */
export const hasEnded = (engage: Engage, { endsAt = Infinity, state }: Delivery): boolean =>
  endsAt <= Date.now() && (state === "completed" || engage.state.name !== "open");
