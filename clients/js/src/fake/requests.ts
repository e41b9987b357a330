/**
 * Decides the result of a request for a campaign on the fake server.
 */
import type { RequestResult } from "../types.ts";
import { isSettled } from "../protocol/wire.ts";
import type { FakeLedger } from "./ledger.ts";
import { withdrawOf } from "./messages.ts";
import type { Attached, Requestable, Stored } from "./records.ts";

/** Moves the campaign's open delivery to `device`, or begins a new one. The caller then calls `ledger.fill`. */
export function applyRequest(ledger: FakeLedger, device: Attached, campaign: Requestable | undefined): RequestResult {
  if (!campaign) return "unavailable";
  const latest = (): Stored | undefined => ledger.deliveries.filter((one) => one.id === campaign.id && (one.device ?? device.device) === device.device).pop();
  const state = latest()?.state;
  if (state === "withdrawn") return "unavailable";
  if (state === "completed" && campaign.on_request === "once") return "completed";
  if (!state || isSettled(state)) ledger.add({ engagement: campaign, revision: 0, window: ledger.nextWindow(campaign.id) });
  const delivery = latest() as Stored;
  delivery.requested = true;
  delivery.snoozed = false;
  for (const holder of delivery.holders) {
    if (holder === device.device && !delivery.deferrals.has(holder)) continue;
    delivery.holders.delete(holder);
    ledger.attached.get(holder)?.send(withdrawOf(delivery, "moved"));
  }
  return "offered";
}
