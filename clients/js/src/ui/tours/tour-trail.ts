/**
 * Remembers, for this tab, the page on which a tour's previous stop was finished and the page that this opened.
 * It also remembers whether the current stop was seen, and the page that a click on its target opened.
 *
 * A navigation counts as caused by the stop if it starts before the next card appears and before any further input. If
 * the app takes longer to navigate, only a page that the next stop names gets a rescue.
 */

/** A click on a target that has opened no page within this time does not cause a later navigation. */
const CLICK_OPENS_WITHIN_MS = 5000;

interface State {
  /** Identifies the delivery and its number of finished stops. */
  readonly position: string;
  /** Empty if the trail has not started in this tab. */
  readonly pages: readonly [finishedOn?: string, opened?: string];
  readonly isOpening: boolean;
  readonly hasDeclined: boolean;
  /** The position of the furthest stop that has appeared at its target. */
  readonly seenStop?: number | undefined;
  /** The page on which the current stop's target was last clicked. */
  readonly clickedOn?: string;
  readonly openedByTarget?: string;
}

export interface Trail {
  /** Returns whether the trail has the page, or `undefined` if this tab did not reach the current stop. */
  has(page: string): boolean | undefined;
  /** Whether the user has pressed Next on the repeated stop. */
  hasDeclined(): boolean;
  /** Starts a new trail on a page. */
  start(page: string, options: Partial<Pick<State, "isOpening" | "hasDeclined">>): void;
  /** Records a click on a target that does not advance the tour. */
  followClick(page: string): void;
  isOpenedByTarget(page: string): boolean;
  markSeen(stop: number): void;
  hasSeen(stop: number): boolean;
  /** Adds the page if the previous stop or a click on the target has opened it. */
  visit(page: string): void;
  /** Records that a card has appeared. */
  arrive(): void;
  clear(): void;
}

/** `position` identifies the delivery and its number of finished stops. */
export function createTrail(id: string, position: () => string): Trail {
  const key = `engage:tour:${id}`;
  let state: State | undefined;
  let listening: AbortController | undefined;
  /** A slow page load may outlast the wait for the next card. */
  let isUnloading = false;
  let clickTimer: ReturnType<typeof setTimeout> | undefined;

  const current = (): State | undefined => (state?.position === position() ? state : undefined);

  const currentOrEmpty = (): State => current() ?? { position: position(), pages: [], isOpening: false, hasDeclined: false };

  function save(next: State | undefined): void {
    state = next;
    if (!next?.isOpening) listening?.abort();
    try {
      if (next) sessionStorage.setItem(key, JSON.stringify(next));
      else sessionStorage.removeItem(key);
    } catch {
      // If storage is blocked or full, the trail lasts until the next page load.
    }
  }

  function endOpening(): void {
    if (state?.isOpening) save({ ...state, isOpening: false });
  }

  function arrive(): void {
    if (!isUnloading) endOpening();
  }

  function watchOpening(): void {
    listening?.abort();
    clearTimeout(clickTimer);
    isUnloading = false;
    if (!state?.isOpening) return;
    listening = new AbortController();
    const options = { capture: true, signal: listening.signal };
    const unload = (): void => {
      isUnloading = true;
    };
    addEventListener("beforeunload", unload, options);
    addEventListener("mousedown", ({ detail }) => detail < 2 && endOpening(), options);
    addEventListener("keydown", ({ repeat }) => repeat || endOpening(), options);
  }

  try {
    const stored: State | null = JSON.parse(sessionStorage.getItem(key) ?? "null");
    if (Array.isArray(stored?.pages)) state = stored;
  } catch {
    // Blocked storage has no trail.
  }
  watchOpening();

  return {
    has(page) {
      const { pages } = currentOrEmpty();
      return pages.length > 0 ? pages.includes(page) : undefined;
    },
    hasDeclined: () => !!current()?.hasDeclined,
    start(page, { isOpening = false, hasDeclined = false }) {
      save({ position: position(), pages: [page], isOpening, hasDeclined, seenStop: current()?.seenStop });
      watchOpening();
    },
    followClick(page) {
      save({ ...currentOrEmpty(), isOpening: true, clickedOn: page });
      watchOpening();
      clickTimer = setTimeout(arrive, CLICK_OPENS_WITHIN_MS);
    },
    isOpenedByTarget: (page) => current()?.openedByTarget === page,
    markSeen(stop) {
      const known = currentOrEmpty();
      if (stop > (known.seenStop ?? -1)) save({ ...known, seenStop: stop });
    },
    hasSeen: (stop) => current()?.seenStop === stop,
    visit(page) {
      const known = current();
      if (!known?.isOpening) return;
      if (known.clickedOn === undefined) {
        if (!known.pages.includes(page)) save({ ...known, pages: [known.pages[0] ?? page, page] });
      } else if (page !== known.clickedOn && page !== known.openedByTarget) {
        save({ ...known, openedByTarget: page });
      }
    },
    arrive,
    clear: () => state && save(undefined),
  };
}
