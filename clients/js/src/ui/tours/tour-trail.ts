/**
 * Remembers, for this tab, the page on which a tour's previous stop was finished and the page that this opened.
 *
 * A navigation counts as caused by the stop if it starts before the next card appears and before any further input. If
 * the app takes longer to navigate, only a page that the next stop names gets a rescue.
 */

interface State {
  /** Identifies the delivery and its number of finished stops. */
  readonly position: string;
  readonly pages: readonly [finishedOn: string, opened?: string];
  readonly isOpening: boolean;
  readonly hasDeclined: boolean;
}

export interface Trail {
  /** Returns whether the trail has the page, or `undefined` if this tab did not reach the current stop. */
  has(page: string): boolean | undefined;
  /** Whether the user has pressed Next on the repeated stop. */
  hasDeclined(): boolean;
  /** Starts a new trail on a page. */
  start(page: string, options: Partial<Pick<State, "isOpening" | "hasDeclined">>): void;
  /** Adds the page if the previous stop has opened it. */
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

  const current = (): State | undefined => (state?.position === position() ? state : undefined);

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

  function watchOpening(): void {
    listening?.abort();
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
    has: (page) => current()?.pages.includes(page),
    hasDeclined: () => !!current()?.hasDeclined,
    start(page, { isOpening = false, hasDeclined = false }) {
      save({ position: position(), pages: [page], isOpening, hasDeclined });
      watchOpening();
    },
    visit(page) {
      const known = current();
      if (known?.isOpening && !known.pages.includes(page)) save({ ...known, pages: [known.pages[0], page] });
    },
    arrive: () => isUnloading || endOpening(),
    clear: () => state && save(undefined),
  };
}
