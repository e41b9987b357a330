/**
 * Runs the scheduler for a screen: measures, plans and applies, until the screen is as planned.
 */
import { complain } from "../../platform/complain.ts";
import type { Facts, ViewId } from "../../scheduler/facts.ts";
import { NO_MEMORY } from "../../scheduler/memory.ts";
import type { Action } from "../../scheduler/plan.ts";
import { schedule } from "../../scheduler/schedule.ts";

/** A long timer overflows, and stops during sleep. */
const WAIT_MAX_MS = 30_000;

/** A plan that asks for the next one immediately must not keep the thread busy. */
const WAIT_MIN_MS = 20;

/** A run ends after this many plans, so that neither an app's listener nor a bug can keep it going. */
const PLANS_MAX = 50;

/** After such a run, no view opens for this long. The user can answer the views that are open. */
const REST_MS = 5000;

/** The views of one run that could not open. */
export interface Setbacks {
  /** The server has not granted their turn. */
  readonly awaitingGrant: Set<ViewId>;
  /** They got their slot. If they are closed now, the page was in their way. */
  readonly opened: Set<ViewId>;
}

export interface Screen {
  /** Keeps the open views in their places, which the app may have changed. It opens no view. */
  arrange?(): void;
  measure(setbacks: Setbacks): Facts;
  /** Returns whether the view may open now, and otherwise asks the server for its turn. */
  resume(id: ViewId): boolean;
  apply(action: Action): void;
}

export interface Runner {
  /** Call this whenever a fact may have changed. A call during a run takes effect at the end of that run. */
  run(): void;
  stop(): void;
}

export function createRunner(screen: Screen, makePlan = schedule): Runner {
  let memory = NO_MEMORY;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isRunning = false;
  let isOutdated = false;
  let isStopped = false;
  let restEndsAt = -Infinity;

  /** Returns when to ask again. */
  const applyOnePlan = (setbacks: Setbacks, isResting: boolean): number => {
    screen.arrange?.();
    const plan = makePlan(screen.measure(setbacks), memory);
    memory = plan.memory;
    for (const action of plan.actions) {
      if (isStopped) break;
      if (action.type === "open") {
        if (isResting) break;
        isOutdated = true;
        if (!screen.resume(action.id)) {
          setbacks.awaitingGrant.add(action.id);
          break;
        }
        setbacks.opened.add(action.id);
      }
      screen.apply(action);
    }
    return plan.askAgainInMs;
  };

  const run = (): void => {
    isOutdated = true;
    if (isRunning) return;
    isRunning = true;
    clearTimeout(timer);
    const setbacks: Setbacks = { awaitingGrant: new Set(), opened: new Set() };
    const isResting = performance.now() < restEndsAt;
    const plansMax = isResting ? 1 : PLANS_MAX;
    let waitMs = Infinity;
    try {
      for (let count = 0; isOutdated && !isStopped && count < plansMax + setbacks.awaitingGrant.size; count++) {
        isOutdated = false;
        waitMs = applyOnePlan(setbacks, isResting);
      }
    } finally {
      isRunning = false;
    }
    if (isStopped) return;
    if (isOutdated && !isResting) {
      restEndsAt = performance.now() + REST_MS;
      complain(`the views did not settle in ${PLANS_MAX} passes; hint: do not change deliveries in a listener for every change`);
    }
    if (isOutdated || isResting) waitMs = Math.min(waitMs, restEndsAt - performance.now());
    if (waitMs < Infinity) timer = setTimeout(run, Math.min(Math.max(waitMs, WAIT_MIN_MS), WAIT_MAX_MS));
  };

  return {
    run,
    stop() {
      isStopped = true;
      clearTimeout(timer);
    },
  };
}
