/**
 * Rules about two views: whether both fit on the screen, and which one makes room.
 */
import type { Facts } from "./facts.ts";
import { isSettledAndRead, type View } from "./memory.ts";
import { compareRanks, isOrdinary, type RankedView } from "./rank.ts";
import { covers } from "./readiness.ts";

/** Whether `view` takes the screen from `other` if both need it. A higher rank is necessary, but not always enough. */
function displaces(view: RankedView, other: RankedView): boolean {
  if (compareRanks(view, other) <= 0) return false;
  if (view.kind === "checklist" && other.kind !== "checklist") return false;
  if (!isOrdinary(view)) return true;
  if (other.kind === "toast") return isSettledAndRead(other) && !other.hasFocus && !other.hasPointer;
  return view.kind === "banner" && other.kind === "banner";
}

/** The toast about a late view must not hold that view back. */
const makesObsolete = (view: View, other: View): boolean => view.isExpected && other.source === "request_result";

/** Whether the user's keys go to the view, and must not reach the app if it leaves. */
export const isBeingAnswered = (view: View): boolean => view.kind === "survey" && view.hasFocus && !view.isFinished;

/** Whether `view` moves aside for `other`, so that the user can keep typing there. */
function opensBeside(view: View, other: View, facts: Facts): boolean {
  const isUrgentMessage = view.isUrgent && view.slot !== "center" && view.kind !== "survey" && view.kind !== "checklist";
  return facts.layout === "slots" && isUrgentMessage && !view.isCramped && isBeingAnswered(other);
}

/** The open views that must go so that another can open. */
export interface Room {
  readonly hidden: readonly View[];
  readonly closed: readonly View[];
  /** The survey that stays, and beside which the view opens. */
  readonly beside: View | undefined;
}

/** Returns the views that make room for `view`, or nothing if it must wait for one of those that are `open`. */
export function findRoom(view: RankedView, open: readonly RankedView[], facts: Facts): Room | undefined {
  const hidden: View[] = [];
  const closed: View[] = [];
  let beside: View | undefined;
  for (const other of open) {
    const isInTheWay = covers(other, view, facts);
    const mustStayUsable = covers(view, other, facts) && displaces(other, view);
    const isContested = isInTheWay || mustStayUsable;
    if (isContested && makesObsolete(view, other)) closed.push(other);
    else if (isContested && !displaces(view, other)) return undefined;
    else if (opensBeside(view, other, facts)) beside = other;
    // A phone's renderer cannot bring a thank-you message back.
    else if (other.isFinished && facts.layout === "single") closed.push(other);
    else if (isInTheWay) hidden.push(other);
  }
  return { hidden, closed, beside };
}
