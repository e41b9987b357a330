/**
 * Applies offers, updates and progress to a page's deliveries, both those on screen and those in its queue.
 */
import type { Shown } from "./delivery.ts";
import type { Delivery } from "../types.ts";
import { changed, keyOf, type OfferMessage, type ProgressMessage, type UpdateMessage } from "../protocol/wire.ts";

export interface OfferHandlers {
  offered(message: OfferMessage): void;
  change(message: ProgressMessage | UpdateMessage): void;
}

/** `show` shows the waiting offers, and `refresh` publishes the list of deliveries. */
export function createOfferHandlers(
  screen: Map<string, Shown>,
  queue: Map<string, OfferMessage>,
  released: Set<string>,
  setDeferred: (offer: OfferMessage, deferred: boolean) => void,
  show: () => void,
  refresh: () => void,
  emit: (name: "progress" | "update", delivery: Delivery) => void,
): OfferHandlers {
  const change = (message: ProgressMessage | UpdateMessage): void => {
    const key = keyOf(message);
    const shown = screen.get(key);
    const queued = queue.get(key);
    if (queued) {
      queue.set(key, changed(queued, message));
      show();
    }
    if (!shown?.changed(message)) return;
    emit(message.type, shown.delivery);
    refresh();
  };

  const offered = (message: OfferMessage): void => {
    const key = keyOf(message);
    // An offer for a delivery that is on screen counts as an update and as progress.
    const shown = screen.get(key);
    if (shown) {
      if (message.requested) {
        // The latest request comes last in the page's deliveries.
        screen.delete(key);
        screen.set(key, shown);
        shown.markRequested();
        refresh();
      }
      change({ ...message, type: "update" });
      change({ ...message, type: "progress", step: message.step - 1 });
      return;
    }
    queue.set(key, message);
    released.delete(key);
    if (message.deferred) setDeferred(message, true);
    show();
  };

  return { offered, change };
}
