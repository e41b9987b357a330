/**
 * A page's requests to defer or resume deliveries. The page reports them to the device, which sends them.
 */
import { type DeferMessage, type GrantMessage, keyOf, type OfferMessage } from "../protocol/wire.ts";

export interface Requests {
  /** Deferrals, and requests to resume that have no grant yet, by key. */
  readonly requests: Map<string, DeferMessage>;
  /** Defers a delivery or asks to resume it, unless that is already its state. */
  setDeferred(offer: OfferMessage, deferred: boolean, missing?: number): void;
  /** Asks to resume a delivery if it was deferred. Returns false if it must wait for a grant. */
  resume(offer: OfferMessage, missing?: number): boolean;
  /** Returns whether the grant completes this page's current request to resume. */
  granted(grant: GrantMessage): boolean;
}

/** `report` is called when a request was added or granted. */
export function createRequests(random: () => number, report: () => void): Requests {
  const requests = new Map<string, DeferMessage>();

  const setDeferred = (offer: OfferMessage, deferred: boolean, missing?: number): void => {
    const key = keyOf(offer);
    const known = requests.get(key);
    if (!offer.resume || (!!known?.deferred === deferred && (!missing || known?.missing === missing))) return;
    // The number is random because every tab of the device receives every grant.
    const request = Math.floor(random() * 2 ** 32);
    requests.set(key, { type: "defer", id: offer.id, window: offer.window, deferred, request, missing });
    report();
  };

  return {
    requests,
    setDeferred,
    resume(offer, missing) {
      setDeferred(offer, false, missing);
      return offer.resume !== "after_grant" || !requests.has(keyOf(offer));
    },
    granted(grant) {
      const key = keyOf(grant);
      const pending = requests.get(key);
      if (pending?.request !== grant.request || pending.deferred) return false;
      requests.delete(key);
      report();
      return true;
    },
  };
}
