/**
 * The scheduler's state between calls: the times at which facts became true, and the actions that it has already planned.
 */
import type { Facts, ViewFacts, ViewId } from "./facts.ts";
import { belongs, isReady } from "./readiness.ts";

/** After this time on the screen, the user has read a message. */
export const READ_MS = 5000;

export interface Turn {
  /** A later turn has a higher number. */
  readonly number: number;
  /** The event that gave the view its turn. A new one gives it the next turn. */
  readonly cause: "arrival" | "appearance" | "result" | `request ${number}`;
}

export interface ViewMemory {
  /** Since when the closed view has lacked its page, its target or the app's permission. */
  readonly notReadySince?: number | undefined;
  /** Since when the view has been on a visible screen without a break. */
  readonly visibleSince?: number | undefined;
  readonly sleepCount?: number | undefined;
  readonly finishedAt?: number | undefined;
  /** The view has been visible for {@link READ_MS} without a break. */
  readonly wasRead?: boolean | undefined;
  /** Set for an urgent view, a requested view and the toast about a request. See `rank.ts`. */
  readonly turn?: Turn | undefined;
  /** Since when the closed urgent view has waited for a pause in the user's typing. */
  readonly awaitsPauseSince?: number | undefined;
  readonly isAcked?: boolean | undefined;
  /** When the open urgent view was unlocked. */
  readonly unlockedAt?: number | undefined;
}

/** Has an entry only for the views of the latest call. */
export type Memory = ReadonlyMap<ViewId, ViewMemory>;

export const NO_MEMORY: Memory = new Map();

/** A view's facts, together with the scheduler's memory of it. */
export interface View extends ViewFacts, ViewMemory {}

/** Whether the delivery has settled, or will once its ack arrives. */
const isUsedUp = (view: View): boolean => view.isSettled || (view.settlesWhenShown && !!view.isAcked);

/** A message that has settled stays until the user closes it, so it must not hold its slot against everything. */
export const isSettledAndRead = (view: View): boolean => isUsedUp(view) && !!view.wasRead;

/** Returns the time since which a condition has been true without a break. */
const since = (isTrue: boolean, before: number | undefined, now: number): number | undefined =>
  isTrue ? (before ?? now) : undefined;

/** Brings the memory of a view up to date. */
export function observe(view: ViewFacts, before: ViewMemory, facts: Facts): ViewMemory {
  const isWaiting = view.presence === "closed" ? !isReady(view, facts) : !belongs(view, facts);
  // A sleep is a break, although the page stays visible and `now` may have stopped.
  const unbrokenSince = facts.sleepCount === before.sleepCount ? before.visibleSince : undefined;
  const visibleSince = since(view.presence === "visible" && facts.isVisible, unbrokenSince, facts.now);
  return {
    notReadySince: since(isWaiting, before.notReadySince, facts.now),
    visibleSince,
    sleepCount: facts.sleepCount,
    finishedAt: since(view.isFinished, before.finishedAt, facts.now),
    wasRead: before.wasRead || (visibleSince !== undefined && facts.now - visibleSince >= READ_MS),
    turn: before.turn,
    awaitsPauseSince: view.presence === "closed" ? before.awaitsPauseSince : undefined,
    isAcked: before.isAcked,
    unlockedAt: view.presence === "visible" ? before.unlockedAt : undefined,
  };
}
