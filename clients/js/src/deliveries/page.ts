/**
 * The state of a client's page or app: whether it is visible, when the user last used it, and whether it has slept.
 */
import type { Found } from "../platform/environment.ts";
import { type LifeCycle, type PageState, watchLifeCycle } from "../platform/life-cycle.ts";
import type { Presence, Status } from "../protocol/hub.ts";
import type { OfferMessage } from "../protocol/wire.ts";
import type { Freshness } from "./for-views.ts";
import { createFreshnessWatch } from "./freshness.ts";
import { isOutdated, latestSequence } from "./tab-progress.ts";
import { createUsage, type Usage } from "./usage.ts";

export interface PageEvents {
  /** The device must get the page's presence now, with these fields. */
  onReport(fields: Pick<Presence, "isBeat" | "isUse">): void;
  onVisibility(hasReturned: boolean): void;
  onSleep(): void;
  onLeave(): void;
  /** `isAnswered` returns whether the user has continued a delivery on a later page of the tab. */
  onRestore(isAnswered: (offer: OfferMessage) => boolean): void;
}

export interface Page {
  readonly usage: Usage;
  /** Starts to listen to the page. Until then, it counts as hidden. */
  start(): void;
  stop(): void;
  pageState(): PageState;
  isVisible(): boolean;
  /** Unlike `isVisible`, this ignores `setVisible`. */
  isPageVisible(): boolean;
  isFrozen(): boolean;
  setVisible(visible: boolean | "page"): void;
  /** Checks the clock first. */
  freshness(): Freshness;
  sleepCount(): number;
  /** Sets whether the client needs to notice a sleep. */
  watchClock(isNeeded: boolean): void;
  noteInput(): void;
  noteAck(): void;
  presence(): Pick<Presence, "usedAt" | "deviceUsedAt" | "isReleased" | "doubt">;
  /** Returns whether the status is recent enough to confirm the page's deliveries. */
  update(status: Status): boolean;
}

/** `initial` is the app's option `visible`. */
export function createPage(environment: Found, initial: boolean | "page", events: PageEvents): Page {
  const usage = createUsage(environment);
  const freshness = createFreshnessWatch(environment, events.onSleep);
  let visible = initial;
  let lifeCycle: LifeCycle | undefined;
  let wasVisible = false;
  let isStopped = false;
  let sequenceAtUnload = 0;

  const isPageVisible = (): boolean => !!lifeCycle?.isVisible();
  const isVisible = (): boolean => (visible === "page" ? isPageVisible() : visible);

  /** `record` returns whether the use must be reported now. */
  const noteUse = (record: () => boolean): void => {
    if (!isStopped && isVisible() && record()) events.onReport({ isBeat: true, isUse: true });
  };

  const onInput = (): void => {
    // The first input after a sleep can come before the timer.
    freshness.current();
    noteUse(usage.act);
  };

  const onFocus = (): void => {
    usage.arrive();
    events.onReport({ isUse: true });
  };

  const onVisibility = (): void => {
    const hasReturned = isVisible() && !wasVisible;
    wasVisible = isVisible();
    usage.preferWindow();
    if (hasReturned) {
      usage.arrive();
      freshness.return();
    } else if (!wasVisible) freshness.hide();
    events.onVisibility(hasReturned);
  };

  const onLeave = (): void => {
    freshness.unload();
    freshness.setWatching(false);
    sequenceAtUnload = latestSequence(environment);
    events.onLeave();
  };

  const onRestore = (): void => {
    usage.act();
    wasVisible = isVisible();
    freshness.return();
    events.onRestore((offer) => isOutdated(environment, offer, sequenceAtUnload));
  };

  return {
    usage,
    start() {
      lifeCycle = watchLifeCycle(environment, { onVisibility, onFocus, onOnline: () => events.onReport({}), onInput, onLeave, onRestore });
      wasVisible = isVisible();
      usage.start(wasVisible);
    },
    stop() {
      isStopped = true;
      lifeCycle?.stop();
    },
    pageState: () => lifeCycle?.pageState() ?? "live",
    isVisible,
    isPageVisible,
    isFrozen: () => !!lifeCycle?.isFrozen(),
    setVisible(next) {
      visible = next;
      onVisibility();
    },
    freshness() {
      const current = freshness.current();
      // Another listener to the page's return can run before the client's own.
      const isReturning = !!lifeCycle && !wasVisible && isVisible();
      return current === "confirmed" && isReturning ? "returned" : current;
    },
    sleepCount: freshness.sleepCount,
    watchClock: (isNeeded) => freshness.setWatching(isNeeded && !isStopped && lifeCycle?.pageState() === "live"),
    noteInput: onInput,
    noteAck: () => noteUse(usage.ack),
    presence: () => ({ ...usage.times(), isReleased: visible === false || isStopped, doubt: freshness.doubt() }),
    update(status) {
      usage.update(status);
      return freshness.update(status);
    },
  };
}
