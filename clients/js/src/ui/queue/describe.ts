/**
 * Turns a delivery into the scheduler's facts, for the web and React Native.
 */
import type { ViewDelivery } from "../../deliveries/for-views.ts";
import { usesCap } from "../../deliveries/view-gate.ts";
import type { DeliveryFacts, Kind, Source } from "../../scheduler/facts.ts";
import type { Delivery, Engage } from "../../types.ts";
import { isChecklist, type Payload, placeOf } from "../content/payload.ts";
import { delayLeftMs } from "./delay.ts";
import { isRequestNotice } from "./request-notice.ts";

function sourceOf(delivery: Delivery): Source {
  if (isRequestNotice(delivery)) return "request_result";
  return delivery.window ? "delivery" : "notice";
}

/** A repeated request moves its delivery to the end of the client's list. The toast about a request is the latest. */
function requestRankOf({ deliveries }: Engage, delivery: Delivery): number | undefined {
  if (!delivery.requested) return undefined;
  return isRequestNotice(delivery) ? deliveries.length : deliveries.indexOf(delivery);
}

/** The views must be able to draw the delivery's payload. */
export function describeDelivery(engage: Engage, delivery: ViewDelivery): DeliveryFacts {
  const payload = delivery.payload as Payload;
  return {
    source: sourceOf(delivery),
    kind: isChecklist(payload) ? "checklist" : (payload.kind as Kind),
    slot: placeOf(payload),
    priority: delivery.priority,
    requestRank: requestRankOf(engage, delivery),
    isTest: !!delivery.test,
    usesCap: usesCap(delivery),
    settlesWhenShown: delivery.settleOn === "shown",
    isSettled: delivery.state === "completed",
    isResumed: delivery.resumed,
    delayLeftMs: delayLeftMs(delivery),
    endsInMs: (delivery.endsAt ?? Infinity) - Date.now(),
    opensWithinMs: Infinity,
    ...delivery.deadlines?.(),
  };
}
