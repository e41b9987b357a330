/**
 * Watches a tour's stop that cannot appear, and returns its substitute card once that is due.
 *
 * A stop's target is often absent for a moment while the app loads. So a substitute is due only after the same page has
 * needed it for two seconds. `tour-rescue.ts` has the rules that choose it.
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

/** The position of a card in the page. */
export interface Placement {
  /** The page or dialog that contains the card. Absent if the card cannot appear. */
  readonly parent?: Element | undefined;
  /** The card's target, or the overlay that a card without a target explains. */
  readonly anchor?: Element | undefined;
}

export interface Substitute extends Placement {
  readonly rescue: Rescue;
}

interface StuckStop {
  readonly stop: Stop;
  readonly previous: Stop | undefined;
  /** The result of the app's `path` option. */
  readonly path: string;
  /** The page, as the trail names it. */
  readonly page: string;
  placePrevious(): Placement;
}

export interface StuckStopWatch {
  /** Returns the substitute that is due. Call it regularly while the stop cannot appear. */
  findSubstitute(stuck: StuckStop): Substitute | undefined;
  /** Records the target or overlay at which a stop was finished. */
  finishAt(anchor: Element | undefined): void;
  /** Restarts the wait. */
  reset(): void;
}

interface Wait {
  readonly page: string;
  readonly since: number;
}

/** Whether a card has a parent, and none of the app's overlays keeps it from there. */
export function isFree({ parent, anchor }: Placement): boolean {
  if (!parent || isBarred(anchor)) return false;
  return !mustYield(containerFor(parent, anchor), anchor, openModal());
}

/** A pattern such as `/*` matches every page, and so names none. */
const ANY_PAGE = /^[/*]*\*\/?$/;

const namesPage = (stop: Stop | undefined, path: string): boolean =>
  !!stop && !ANY_PAGE.test(`${stop.where}`) && isOwnPage(stop, path);

function canClickTarget(placement: Placement): boolean {
  const target = placement.anchor;
  return !!target && !target.matches(":disabled,[aria-disabled=true]") && isFree(placement);
}

export function watchStuckStop(trail: Trail): StuckStopWatch {
  let wait: Wait | undefined;
  /** The app's overlay in which the user finished the previous stop. */
  let finishedIn: Element | undefined;

  function wasPreviousStopIn(overlay: Element | undefined, previousTarget: Element | undefined): boolean {
    if (!overlay) return false;
    return overlay === finishedIn || (!!previousTarget && isInOverlay(previousTarget, overlay));
  }

  function chooseSubstitute({ stop, previous, path, page, placePrevious }: StuckStop): Substitute | undefined {
    const pageFacts = {
      isNamedByStop: namesPage(stop, path),
      isOnTrail: trail.has(page),
      isNamedByPreviousStop: namesPage(previous, path),
    };
    const isOpenedByTarget = trail.isOpenedByTarget(page);
    if (!isOpenedByTarget && !isRescuePage(pageFacts)) return undefined;

    const overlay = topOverlay(openModal());
    const previousPlacement = previous ? placePrevious() : {};
    const rescue = chooseRescue({
      isBlocked: !!overlay || !isFree({ parent: document.documentElement }),
      wasPreviousStopInOverlay: wasPreviousStopIn(overlay, previousPlacement.anchor),
      canClickAgain: previous?.advance === "click" && canClickTarget(previousPlacement),
      // A user who has clicked the awaited target is not sent back to the previous stop.
      hasDeclined: isOpenedByTarget || trail.hasDeclined(),
    });
    if (!rescue) return undefined;
    if (rescue === "repeat") return { rescue, ...previousPlacement };
    return { rescue, parent: overlay ?? document.documentElement, anchor: overlay };
  }

  return {
    findSubstitute(stuck) {
      const substitute = chooseSubstitute(stuck);
      if (!substitute) {
        wait = undefined;
        return undefined;
      }
      if (wait?.page !== stuck.page) wait = { page: stuck.page, since: performance.now() };
      return performance.now() - wait.since >= RESCUE_AFTER_MS ? substitute : undefined;
    },
    finishAt(anchor) {
      const overlay = anchor && topOverlay(openModal());
      finishedIn = anchor && overlay && isInOverlay(anchor, overlay) ? overlay : undefined;
    },
    reset() {
      wait = undefined;
    },
  };
}
