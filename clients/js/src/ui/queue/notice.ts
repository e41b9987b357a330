/**
 * Presents a notice as a delivery, for the views and for the app's `when`.
 */
import { NOTICE_WAIT_MS, type ViewDelivery, type ViewNotice } from "../../deliveries/for-views.ts";
import type { Confirmed } from "../../types.ts";
import type { Payload } from "../content/payload.ts";
import { delayMs } from "./delay.ts";

/** Only `shown` reaches the server, and nothing is confirmed. `close` is called when the user or the view ends it. */
export function asDelivery({ id, payload, seen, ageMs }: ViewNotice, close: () => void): ViewDelivery {
  const createdAt = Date.now();
  const waitMs = NOTICE_WAIT_MS + delayMs(payload as Payload);
  const ignore = (): void => {};
  const unconfirmed = (action: () => void) => (): Promise<never> => {
    action();
    return new Promise(ignore);
  };
  const end: () => Promise<Confirmed> = unconfirmed(close);
  return {
    ...{ id, payload, window: "", scope: "device", offer: 1, priority: 0, data: null, resumed: false, saved: true },
    ...{ nextStep: 1, confirmed: 0, steps: 1, settleOn: "shown", state: "completed", expiresInMs: NOTICE_WAIT_MS },
    signal: new AbortController().signal,
    on: () => ignore,
    shown: unconfirmed(seen),
    claim: unconfirmed(seen),
    step: unconfirmed(ignore),
    draft: unconfirmed(ignore),
    complete: end,
    dismiss: end,
    close,
    release: close,
    markStarted: ignore,
    defer: ignore,
    resume: () => true,
    setVisible: ignore,
    deadlines: () => ({ ttlLeftMs: Infinity, opensWithinMs: waitMs - (ageMs?.() ?? Date.now() - createdAt) }),
  };
}
