/**
 * Decides which view goes first, which one makes room for another, and when a message's time is over.
 */
import type { Delivery, Engage } from "../../types.ts";
import { isChecklist, type Payload } from "../content/payload.ts";

const isBanner = ({ payload }: Delivery): boolean => (payload as Payload).kind === "banner";

/** Whether somebody is waiting for the delivery: the user who requested it, or the colleague who sent it as a test. */
export const isAwaited = ({ requested, test }: Delivery): boolean => !!(requested || test);

/** A notice about a request is not among the client's deliveries, and is always the latest. */
const rankOf = (delivery: Delivery, current: readonly Delivery[]): number => (delivery.window ? current.indexOf(delivery) : current.length);

/**
 * Sorts deliveries that are in offer order: the latest request first, then the latest test, and the others by priority.
 * `current` is the client's list of deliveries, in which a repeated request moves its delivery to the end.
 */
export const inTurn = (deliveries: readonly Delivery[], current = deliveries): Delivery[] => [
  ...deliveries.filter(({ requested }) => requested).sort((one, other) => rankOf(other, current) - rankOf(one, current)),
  ...deliveries.filter(({ requested, test }) => test && !requested).reverse(),
  ...deliveries.filter((one) => !isAwaited(one)).sort((one, other) => other.priority - one.priority),
];

/** Whether `one` hides `other` if both need the same place. `order` is a result of {@link inTurn} that has both. */
export const displaces = (order: readonly Delivery[], one: Delivery, other: Delivery): boolean =>
  order.indexOf(one) < order.indexOf(other) &&
  (!isChecklist(one.payload) || isChecklist(other.payload)) &&
  (isAwaited(one) || (isBanner(one) && isBanner(other) && one.priority > other.priority));

/**
 * Whether a message must be off the screen because its campaign has ended. While the server can still withdraw the
 * message, the server decides, because the end may have been postponed since the offer.
 */
export const hasEnded = (engage: Engage, { endsAt = Infinity, state }: Delivery): boolean =>
  endsAt <= Date.now() && (state === "completed" || engage.state.name !== "open");
