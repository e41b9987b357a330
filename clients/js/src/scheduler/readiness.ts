/**
 * Rules about a single view: whether it belongs on the screen, and whether now is a good moment to open it.
 */
import type { Facts, ViewFacts } from "./facts.ts";

/** While the server can still withdraw a message, the server decides, because an edit may have postponed the end. */
const hasEnded = (view: ViewFacts, facts: Facts): boolean => view.endsInMs <= 0 && (view.isSettled || !facts.isConnected);

/** Whether the view belongs on the current page. */
export const belongs = (view: ViewFacts, facts: Facts): boolean => view.hasPlace && !hasEnded(view, facts);

/** Whether a closed view waits only for its turn and for a good moment. */
export const isReady = (view: ViewFacts, facts: Facts): boolean => view.isAllowed && view.delayLeftMs <= 0 && belongs(view, facts);

export const isRequested = (view: ViewFacts): boolean => view.requestOrder !== undefined;

/** Whether `other` cannot be used while `view` is open. */
export function covers(view: ViewFacts, other: ViewFacts, facts: Facts): boolean {
  return facts.layout === "single" || view.slot === "center" || view.slot === other.slot;
}

/** Whether the view may still be due. The user may have finished it on another device, or it may have expired. */
function isCurrent(view: ViewFacts, facts: Facts): boolean {
  if (view.source === "request_result" || view.isFinished) return true;
  if (view.wasSeen && view.isBegun) return true;
  if (facts.freshness !== "confirmed" || facts.restore || view.awaitsToken) return false;
  return facts.isConnected || view.wasSeen;
}

/** Whether the view would take the screen from under the user's hands. */
function interrupts(view: ViewFacts, facts: Facts, open: readonly ViewFacts[]): boolean {
  if (isRequested(view) || view.isUrgent) return false;
  if (facts.layout === "single") return facts.isTyping;
  if (view.slot !== "center") return false;
  if (facts.isTyping && !view.wasSeen) return true;
  const isAnswering = open.some((other) => other !== view && other.hasFocus && !other.isFinished && other.kind !== "checklist");
  return isAnswering && !view.isTest;
}

/** Whether a view that is ready and has its turn may open now. `open` has the views that are on the screen. */
export function isGoodMoment(view: ViewFacts, facts: Facts, open: readonly ViewFacts[]): boolean {
  return facts.isVisible && isCurrent(view, facts) && !view.isBlocked && !interrupts(view, facts, open);
}
