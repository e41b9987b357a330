/**
 * Rules about two views: which one goes first, whether both fit on the screen, and which one makes room.
 */
import type { Facts } from "./facts.ts";
import { isUsedUp, type View } from "./memory.ts";
import { isAwaited, isRequested } from "./readiness.ts";

/** The groups in which views take turns, first to last. */
const GROUPS = ["urgent", "requested", "urgent_before_request", "test", "urgent_and_read", "ordinary"] as const;

type Group = (typeof GROUPS)[number];

/** A message that has settled stays until the user closes it, so it must not hold its slot against everything. */
const isSettledAndRead = (view: View): boolean => isUsedUp(view) && !!view.wasRead;

/** Whether the user has seen the view, and has then asked for another one. */
function wasPassedOver({ firstVisibleAt = Infinity }: View, views: readonly View[]): boolean {
  return views.some(({ source, requestedAt = -Infinity }) => source === "delivery" && requestedAt > firstVisibleAt);
}

function groupOf(view: View, views: readonly View[]): Group {
  if (view.isUrgent && isSettledAndRead(view)) return "urgent_and_read";
  if (view.isUrgent) return wasPassedOver(view, views) ? "urgent_before_request" : "urgent";
  if (isRequested(view)) return "requested";
  return view.isTest ? "test" : "ordinary";
}

function sortGroup(group: Group, views: View[]): View[] {
  if (group === "requested") return views.sort((one, other) => (other.requestRank ?? 0) - (one.requestRank ?? 0));
  if (group === "test") return views.reverse();
  return views.sort((one, other) => other.priority - one.priority);
}

/** Sorts views that are in offer order. Of the requests and tests the latest goes first, and of the others the earliest. */
export function inTurn(views: readonly View[]): View[] {
  const groups = views.map((view) => groupOf(view, views));
  return GROUPS.flatMap((group) => {
    const members = views.filter((_, index) => groups[index] === group);
    return sortGroup(group, members);
  });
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
  // On a phone, a thank-you message stays until the user closes it.
  if (facts.layout === "single" && other.isFinished) return isRequested(view) || view.isUrgent;
  if (order.indexOf(view) > order.indexOf(other)) return false;
  if (view.isUrgent && other.isUrgent) return isSettledAndRead(other) && !isSettledAndRead(view);
  if (view.isUrgent) return true;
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
