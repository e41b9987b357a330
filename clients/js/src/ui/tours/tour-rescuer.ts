/**
 * Examines the page while a tour's stop cannot appear, and times its rescue. The rules are in `tour-rescue.ts`.
 */
import { isInOverlay } from "../host-page/backdrop.ts";
import { containerFor, mustYield, topOverlay } from "../host-page/overlays.ts";
import type { Stop } from "../content/payload.ts";
import { isBarred, openModal } from "../host-page/target.ts";
import { isOwnPage } from "./tour-pages.ts";
import { chooseRescue, isRescuePage, type Rescue } from "./tour-rescue.ts";
import type { Trail } from "./tour-trail.ts";

/** A stop may take this long to appear, because the app may still be loading. */
const RESCUE_AFTER_MS = 2000;

/** The parent of a card, and its target or overlay. Empty if the card cannot appear. */
export type Placement = readonly [spot?: Element, anchor?: Element];

interface StuckStop {
  readonly stop: Stop;
  readonly previous: Stop | undefined;
  /** The result of the app's `path` option. */
  readonly path: string;
  /** The page, as the trail names it. */
  readonly page: string;
  placePrevious(): Placement;
}

export interface Rescuer {
  /** Returns the rescue that is due, with its placement. */
  find(stuck: StuckStop): readonly [Rescue, ...Placement] | undefined;
  /** Records the target or overlay at which a stop was finished. */
  finishAt(anchor: Element | undefined): void;
  /** Restarts the wait. */
  reset(): void;
}

/** Whether a card has a spot, and none of the app's overlays keeps it from there. */
export const isFree = ([spot, anchor]: Placement): boolean =>
  !!spot && !isBarred(anchor) && !mustYield(containerFor(spot, anchor), anchor, openModal());

/** A pattern such as `/*` matches every page, and so names none. */
const namesPage = (stop: Stop | undefined, path: string): boolean =>
  !!stop && !/^[/*]*\*\/?$/.test(`${stop.where}`) && isOwnPage(stop, path);

export function createRescuer(trail: Trail): Rescuer {
  let waiting: { readonly page: string; readonly since: number } | undefined;
  let finishedIn: Element | undefined;

  function choose({ stop, previous, path, page, placePrevious }: StuckStop): ReturnType<Rescuer["find"]> {
    const facts = { isNamedByStop: namesPage(stop, path), isOnTrail: trail.has(page), isNamedByPreviousStop: namesPage(previous, path) };
    const isOpenedByTarget = trail.isOpenedByTarget(page);
    if (!isOpenedByTarget && !isRescuePage(facts)) return undefined;
    const overlay = topOverlay(openModal());
    const placement: Placement = previous ? placePrevious() : [];
    const [, target] = placement;
    const rescue = chooseRescue({
      isBlocked: !!overlay || !isFree([document.documentElement]),
      wasPreviousStopInOverlay: !!overlay && (overlay === finishedIn || (!!target && isInOverlay(target, overlay))),
      canClickAgain: previous?.advance === "click" && !!target && !target.matches(":disabled,[aria-disabled=true]") && isFree(placement),
      // A user who has clicked the awaited target is not sent back to the previous stop.
      hasDeclined: isOpenedByTarget || trail.hasDeclined(),
    });
    return rescue === "repeat" ? [rescue, ...placement] : rescue && [rescue, overlay ?? document.documentElement, overlay];
  }

  return {
    find(stuck) {
      const found = choose(stuck);
      const since = waiting?.page === stuck.page ? waiting.since : performance.now();
      waiting = found && { page: stuck.page, since };
      return performance.now() - since >= RESCUE_AFTER_MS ? found : undefined;
    },
    finishAt(anchor) {
      const overlay = anchor && topOverlay(openModal());
      finishedIn = anchor && overlay && isInOverlay(anchor, overlay) ? overlay : undefined;
    },
    reset() {
      waiting = undefined;
    },
  };
}
