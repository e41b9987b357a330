/**
 * Runs the scheduler for a screen: measures, plans and applies, until the screen is as planned.
 */
import type { Facts, ViewId } from "../../scheduler/facts.ts";
import { NO_MEMORY } from "../../scheduler/memory.ts";
import type { Action } from "../../scheduler/plan.ts";
import { schedule } from "../../scheduler/schedule.ts";

/** A long timer overflows, and stops during sleep. */
const WAIT_MAX_MS = 30_000;

/** A run ends after this many plans, so that an app's listener cannot keep it going. A timer starts the next run. */
const PLANS_MAX = 50;

/** The views of one run that could not open. */
export interface Setbacks {
  /** The server has not granted their turn. */
  readonly awaitingGrant: Set<ViewId>;
  /** They got their slot. If they are closed now, the page was in their way. */
  readonly opened: Set<ViewId>;
}

export interface Screen {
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

export function createRunner(screen: Screen): Runner {
  let memory = NO_MEMORY;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isRunning = false;
  let isOutdated = false;
  let isStopped = false;

  /** Returns when to ask again. */
  const applyOnePlan = (setbacks: Setbacks): number => {
    const plan = schedule(screen.measure(setbacks), memory);
    memory = plan.memory;
    for (const action of plan.actions) {
      if (isStopped) break;
      if (action.type === "open") {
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
    let waitMs = Infinity;
    try {
      for (let count = 0; isOutdated && !isStopped && count < PLANS_MAX + setbacks.awaitingGrant.size; count++) {
        isOutdated = false;
        waitMs = applyOnePlan(setbacks);
      }
    } finally {
      isRunning = false;
    }
    if (isOutdated) waitMs = 0;
    if (waitMs < Infinity && !isStopped) timer = setTimeout(run, Math.min(waitMs, WAIT_MAX_MS));
  };

  return {
    run,
    stop() {
      isStopped = true;
      clearTimeout(timer);
    },
  };
}
