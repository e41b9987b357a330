/**
 * Rules about two views: which one goes first, whether both fit on the screen, and which one makes room.
 */
import type { Facts } from "./facts.ts";
import { isUsedUp, type View } from "./memory.ts";
import { isAwaited, isRequested } from "./readiness.ts";

/** A message that has settled stays until the user closes it, so it must not hold its slot against everything. */
const isSettledAndRead = (view: View): boolean => isUsedUp(view) && !!view.wasRead;

/** Sorts views that are in offer order: urgent ones, the latest request, the latest test, and the others by priority. */
export function inTurn(views: readonly View[]): View[] {
  const urgent = views.filter((view) => view.isUrgent);
  const others = views.filter((view) => !view.isUrgent);
  return [
    ...urgent.filter((view) => !isSettledAndRead(view)),
    ...urgent.filter(isSettledAndRead),
    ...others.filter(isRequested).sort((one, other) => (other.requestRank ?? 0) - (one.requestRank ?? 0)),
    ...others.filter((view) => view.isTest && !isRequested(view)).reverse(),
    ...others.filter((view) => !isAwaited(view)).sort((one, other) => other.priority - one.priority),
  ];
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

/** Whether `view`, which is not urgent, was asked for after the user had seen `urgent`. It then goes first. */
function overtakes(view: View, urgent: View): boolean {
  const isLater = (view.awaitedAt ?? -Infinity) > (urgent.firstVisibleAt ?? Infinity);
  return isLater && view.source === "delivery" && (isRequested(view) || isSettledAndRead(urgent));
}

/** Whether `view` takes the screen from `other` if both need it. */
function outranks(view: View, other: View, { order, facts }: Turns): boolean {
  // On a phone, a thank-you message stays until the user closes it.
  if (facts.layout === "single" && other.isFinished) return isRequested(view) || view.isUrgent;
  if (view.isUrgent && other.isUrgent) return isSettledAndRead(other) && !isSettledAndRead(view);
  if (view.isUrgent) return !overtakes(other, view);
  if (other.isUrgent) return overtakes(view, other);
  if (order.indexOf(view) > order.indexOf(other)) return false;
  if (view.kind === "checklist" && other.kind !== "checklist") return false;
  if (isAwaited(view)) return true;
  if (view.priority <= other.priority) return false;
  if (other.kind === "toast") return isSettledAndRead(other) && !other.hasFocus && !other.hasPointer;
  return view.kind === "banner" && other.kind === "banner";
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
