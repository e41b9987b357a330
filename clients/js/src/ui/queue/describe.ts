/**
 * Turns the client and its deliveries into the scheduler's facts, for the web and React Native.
 */
import type { ViewClient, ViewDelivery } from "../../deliveries/for-views.ts";
import { usesCap } from "../../deliveries/view-gate.ts";
import type { ClientFacts, DeliveryFacts, Kind, Source } from "../../scheduler/facts.ts";
import type { Delivery } from "../../types.ts";
import { isChecklist, type Payload, placeOf } from "../content/payload.ts";
import { hasLeft } from "../drafts/draft-list.ts";
import { delayLeftMs } from "./delay.ts";
import { isRequestNotice } from "./request-notice.ts";

function sourceOf(delivery: Delivery): Source {
  if (isRequestNotice(delivery)) return "request_result";
  return delivery.window ? "delivery" : "notice";
}

function isBegun(delivery: ViewDelivery): boolean {
  const { kind } = delivery.payload as Payload;
  // A tour with `record_stops` has data from its first showing on, and a tour with one step acks no stop.
  if (kind === "tour") return delivery.nextStep > 1 || !!delivery.isStarted?.();
  return kind === "survey" && (delivery.hasInput?.() ?? delivery.nextStep > 1);
}

/** Call this first, because it checks the clock. */
export function describeClient(engage: ViewClient): ClientFacts {
  return {
    freshness: engage.freshness?.() ?? "confirmed",
    sleepCount: engage.sleepCount?.() ?? 0,
    isConnected: engage.state.name === "open",
    isSignedOut: engage.state.name === "closed" || hasLeft(engage.state),
    isVisible: engage.isVisible(),
  };
}

/** The views must be able to draw the delivery's payload. `recheck` is called when a token check that it awaits ends. */
export function describeDelivery(engage: ViewClient, delivery: ViewDelivery, recheck?: () => void): DeliveryFacts {
  const payload = delivery.payload as Payload;
  return {
    source: sourceOf(delivery),
    kind: isChecklist(payload) ? "checklist" : (payload.kind as Kind),
    slot: placeOf(payload),
    priority: delivery.priority,
    isUrgent: !!delivery.urgent,
    requestOrder: delivery.requested ? engage.deliveries.indexOf(delivery) : undefined,
    repeatedRequests: delivery.repeatedRequests ?? 0,
    isTest: !!delivery.test,
    usesCap: usesCap(delivery),
    settlesWhenShown: delivery.settleOn === "shown",
    // A notice has the state `completed` from the start.
    isSettled: delivery.state === "completed" && sourceOf(delivery) !== "notice",
    isResumed: delivery.resumed,
    isBegun: isBegun(delivery),
    awaitsToken: !!engage.awaitsToken?.(delivery, recheck),
    delayLeftMs: delayLeftMs(delivery),
    endsInMs: (delivery.endsAt ?? Infinity) - Date.now(),
    ttlLeftMs: Infinity,
    opensWithinMs: Infinity,
    ...delivery.deadlines?.(),
  };
}
