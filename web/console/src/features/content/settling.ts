import type { Schemas } from "@/api/types";
import { isMessage, type Payload, stepsOf } from "./payload";

export type SettleOn = Schemas["SettleOn"];

/** Returns the node's default for `steps`. `payload` is null if it is custom. */
export const defaultSteps = (payload: Payload | null): number => stepsOf(payload).length || 1;

/** Returns the node's default for `settle_on`. */
export function defaultSettleOn(payload: Payload | null, steps = 1): SettleOn {
  if (!payload) return steps === 1 ? "shown" : "completed";
  return isMessage(payload) && !payload.buttons?.length ? "shown" : "completed";
}
