/**
 * Decides whether the fake server stores the data of an ack or a dismissal.
 */
import { isSettled } from "../protocol/wire.ts";
import type { Stored } from "./records.ts";

/** The fields of an ack or a dismissal that concern its data. */
export interface AnswerFields {
  readonly step?: number;
  readonly data?: unknown;
  readonly revision?: number;
}

/** Stores the data unless it is stale, and returns whether the delivery now has it. Call it before the state changes. */
export function storeAnswer(delivery: Stored, device: string, { step = 0, data, revision }: AnswerFields, isDismissal: boolean): boolean {
  if (data === undefined) return false;
  const isLate = isSettled(delivery.state);
  const isNewer = delivery.data === null || step > (delivery.lateStep ?? delivery.step);
  const mayCorrect = delivery.holders.has(device) || delivery.steppedBy === device;
  const isAccepted = isLate
    ? isNewer && delivery.state !== "completed"
    : (isDismissal || step >= delivery.step) && (isNewer || mayCorrect);
  if (isAccepted) {
    delivery.data = data;
    delivery.answeredRevision = revision ?? delivery.revision;
    if (isLate) delivery.lateStep = step;
  }
  return JSON.stringify(delivery.data) === JSON.stringify(data);
}
