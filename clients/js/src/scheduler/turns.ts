/**
 * Rules about two views: which one goes first, whether both fit on the screen, and which one makes room.
 */
import type { Facts } from "./facts.ts";
import type { View } from "./memory.ts";
import { isAwaited, isRequested } from "./readiness.ts";

/** Sorts views that are in offer order: the latest request first, then the latest test, then the others by priority. */
export function inTurn(views: readonly View[]): View[] {
  const requested = views.filter(isRequested).sort((one, other) => (other.requestRank ?? 0) - (one.requestRank ?? 0));
  const tests = views.filter((view) => view.isTest && !isRequested(view)).reverse();
  const others = views.filter((view) => !isAwaited(view)).sort((one, other) => other.priority - one.priority);
  return [...requested, ...tests, ...others];
}

/** The views in the result of {@link inTurn}, and the facts about the screen. */
export interface Turns {
  readonly order: readonly View[];
  readonly facts: Facts;
}

/** Whether `other` cannot be used while `view` is open. */
function covers(view: View, other: View, { facts }: Turns): boolean {
  return facts.layout === "single" || view.slot === "center" || view.slot === other.slot;
}

/** Whether `view` takes the screen from `other` if both need it. */
function outranks(view: View, other: View, { order, facts }: Turns): boolean {
  // On a phone, the user closes a thank-you message, or asks for another view.
  if (facts.layout === "single" && other.isFinished) return isRequested(view);
  if (order.indexOf(view) > order.indexOf(other)) return false;
  if (view.kind === "checklist" && other.kind !== "checklist") return false;
  if (isAwaited(view)) return true;
  return view.kind === "banner" && other.kind === "banner" && view.priority > other.priority;
}

/** The toast about a late view must not hold that view back. */
const makesObsolete = (view: View, other: View): boolean => view.isExpected && other.source === "request_result";

/** The open views that must go so that another can open. */
export interface Room {
  readonly hidden: readonly View[];
  readonly closed: readonly View[];
}

/** Returns the views that make room for `view`, or nothing if it must wait for one of those that are `open`. */
export function findRoom(view: View, open: readonly View[], turns: Turns): Room | undefined {
  const hidden: View[] = [];
  const closed: View[] = [];
  for (const other of open) {
    const isInTheWay = covers(other, view, turns);
    const mustStayUsable = covers(view, other, turns) && outranks(other, view, turns);
    if (!isInTheWay && !mustStayUsable) continue;
    if (makesObsolete(view, other)) closed.push(other);
    else if (!isInTheWay || !outranks(view, other, turns)) return undefined;
    // A phone's renderer cannot bring a thank-you message back.
    else if (other.isFinished && turns.facts.layout === "single") closed.push(other);
    else hidden.push(other);
  }
  return { hidden, closed };
}
