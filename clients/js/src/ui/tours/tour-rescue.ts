/**
 * The rules for a tour whose current stop cannot appear, unless it has `"if_missing": "wait"`.
 *
 * Such a tour would have no card, so its user could not continue. Instead it shows a substitute card, which this code
 * calls a rescue. For example, stop 1 is a menu's button and stop 2 is an item in that menu. If the user closes the
 * menu, the tour repeats stop 1. If the user then presses Next, it shows the card of stop 2 without a target.
 *
 * These functions are pure. `stuck-stop.ts` measures the page for them.
 */
import type { Tour } from "../content/payload.ts";

/** `repeat` shows the previous stop again, and `detach` shows the current stop without a target. */
export type Rescue = "repeat" | "detach";

export const showsIfMissing = (tour: Tour, index: number): boolean => (tour.stops[index]?.if_missing ?? tour.if_missing) !== "wait";

/** Whether the stop at `index` gets a rescue, once the user has finished this many stops. */
export const allowsRescue = (tour: Tour, index: number, finished: number): boolean => finished > 0 && showsIfMissing(tour, index);

export interface PageFacts {
  readonly isNamedByStop: boolean;
  /** Whether the previous stop was finished on the page, or opened it. Unknown if another tab or device finished it. */
  readonly isOnTrail: boolean | undefined;
  readonly isNamedByPreviousStop: boolean;
}

/** Whether a rescue belongs on a page. The tour must not follow its user through the app. */
export const isRescuePage = ({ isNamedByStop, isOnTrail, isNamedByPreviousStop }: PageFacts): boolean =>
  isNamedByStop || (isOnTrail ?? isNamedByPreviousStop);

export interface ScreenFacts {
  /** Whether one of the app's overlays has the screen. */
  readonly isBlocked: boolean;
  readonly wasPreviousStopInOverlay: boolean;
  /** Whether the previous stop advances on a click, and the user can click its target. */
  readonly canClickAgain: boolean;
  /** Whether the user has pressed Next on the repeated stop. */
  readonly hasDeclined: boolean;
}

export function chooseRescue({ isBlocked, wasPreviousStopInOverlay, canClickAgain, hasDeclined }: ScreenFacts): Rescue | undefined {
  if (isBlocked && !wasPreviousStopInOverlay) return undefined;
  return canClickAgain && !hasDeclined ? "repeat" : "detach";
}
