/**
 * Records the author's walk while the picker is open: their picks, their clicks, and the pages that those opened.
 *
 * The recording is in `localStorage`, so that it survives page loads and follows the picker to another tab. The picker
 * removes it when it ends. If no page is open at that time, the next picker replaces it.
 */
import { complain } from "../platform/complain.ts";
import { barePath, isHashRoute } from "../ui/content/where.ts";
import { findMatches } from "../ui/tours/choose.ts";
import { type Author, recogniseAuthor } from "./author.ts";
import { CONTROLS, pathOf, readLinks } from "./elements.ts";
import { findLinksTo, findNamesIn } from "./evidence.ts";
import { watchReveals } from "./reveals.ts";
import { chosenOf, describe, targetOf } from "./selector.ts";
import type { Pick, SeenLink, Step, Target, Walk } from "./walk.ts";

const STORAGE_KEY = "engage:walk";

/** A pick keeps this many of the steps before it. The way to a pick is found from its end. */
const STEPS_MAX = 100;

/** Further links are not recorded, so their addresses get wildcards. */
const LINKS_MAX = 500;

/** A navigation that starts later is not caused by the click. */
const CLICK_OPENS_WITHIN_MS = 10_000;

/** A clicked element that covers more of the viewport is a backdrop or a blank area. */
const CONTROL_SHARE_MAX = 0.25;

interface Recording {
  /** Identifies the picker's delivery. */
  readonly window: string;
  picks: Pick[];
  links: SeenLink[];
  names: string[];
  /** The steps since the latest pick. */
  steps: Step[];
  /** The page of the latest step. */
  page?: string;
  clickCount: number;
  /** The navigation that a click has started, until its page is recorded. */
  opening?: { readonly openedBy: number; readonly hasQuery: boolean };
}

export interface Recorder {
  /** Recognises the author's data on the current page. */
  author(): Author;
  /** Records that the author presses an element of the app. Call it before the app handles the event. */
  click(element: Element | undefined, event: Event): void;
  /** Records other input, after which a navigation is no longer caused by the latest click. */
  interrupt(): void;
  /** Returns the walk so far, with `picked` as its last pick. */
  walk(picked?: { element: Element; target: Target }): Walk;
  /** Continues from a walk that `walk` has returned. */
  keep(walk: Walk): void;
  pickCount(): number;
  /** Whether the recording will survive a page load. */
  isStored(): boolean;
  erase(): void;
}

interface RecorderOptions {
  readonly window: string;
  /** Returns the app's current path. */
  readonly path: () => string;
  readonly user: string | undefined;
  readonly signal: AbortSignal;
}

/** Returns the page in the form of a `where`. Unlike `$page`, it keeps all of a hash route, or it would not match. */
const pageAt = (path: string): string =>
  barePath(path) + (isHashRoute(path) ? "" : (/^#!?\/[^?]*/.exec(location.hash)?.[0] ?? ""));

/** Whether a click in the app can have caused a navigation, unlike Back or a reload. */
const isForward = (type: NavigationType | undefined): boolean => type === "push" || type === "replace";

function load(window: string): Recording {
  try {
    const stored: Recording | null = JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "null");
    if (stored?.window === window) return stored;
  } catch (error) {
    complain(`the picker cannot read its recording: ${error}`);
  }
  return { window, picks: [], links: [], names: [], steps: [], clickCount: 0 };
}

function isBackdrop(element: Element): boolean {
  const { width, height } = element.getBoundingClientRect();
  return !element.matches(CONTROLS) && width * height > innerWidth * innerHeight * CONTROL_SHARE_MAX;
}

/** Whether a click on a pick's element does what this click does. One on a panel with several controls may not. */
function isOnPick(pick: Pick, control: Element, event: Event): boolean {
  const picked = findMatches(pick.element).find((match) => event.composedPath().includes(match));
  if (!picked) return false;
  return control.contains(picked) || [...picked.querySelectorAll(CONTROLS)].every((one) => control.contains(one));
}

export function startRecorder({ window, path, user, signal }: RecorderOptions): Recorder {
  const reveals = watchReveals();
  let recording = load(window);
  let isStored = true;
  /** When the author clicked, if that was their latest input. */
  let clickedAt: number | undefined;
  /** Whether the page has had no input since it loaded, so that a change of its address is a redirect. */
  let isLoading = false;

  const author = (): Author => recogniseAuthor({ user, path: pageAt(path()), links: readLinks() });

  function save(): void {
    recording.steps = recording.steps.slice(-STEPS_MAX);
    try {
      localStorage.setItem(STORAGE_KEY, JSON.stringify(recording));
      isStored = true;
    } catch {
      // The toolbar reports this.
      isStored = false;
    }
  }

  function addVisit(): void {
    const redirected = isLoading ? recording.steps.pop() : undefined;
    recording.page = pageAt(path());
    recording.steps.push({ ...(redirected ?? recording.opening), kind: "visit", page: recording.page });
    recording.opening = undefined;
    reveals.reset();
    save();
  }

  /** The app's `path` may lag behind a navigation, so the page is read only when something else happens. */
  function addVisitIfMoved(): void {
    if (pageAt(path()) !== recording.page) addVisit();
  }

  function interrupt(): void {
    addVisitIfMoved();
    clickedAt = undefined;
    isLoading = false;
  }

  function navigate({ navigationType, destination, downloadRequest }: NavigateEvent): void {
    if (!isForward(navigationType)) interrupt();
    const url = new URL(destination.url);
    const staysOnPage = downloadRequest !== null || (destination.sameDocument && pathOf(url) === pathOf(location));
    if (staysOnPage || clickedAt === undefined || performance.now() - clickedAt > CLICK_OPENS_WITHIN_MS) return;
    recording.opening ??= { openedBy: recording.clickCount, hasQuery: url.href.includes("?") };
    save();
  }

  /** Adds the page's evidence about the pages so far, and about the one that `element` links to. */
  function addEvidence(element: Element, pageAuthor: Author): void {
    const page = pageAt(path());
    const link = element.closest("a[href]");
    const steps = [...recording.picks.flatMap((pick) => [...pick.steps, pick]), ...recording.steps];
    // The app's `path` may leave out a base path or the part before a hash route, which its links have.
    const base = pathOf(location).endsWith(page) ? pathOf(location).slice(0, -page.length) : "";
    const pages = [...new Set([page, ...steps.map((step) => step.page)])].map((one) => base + one);
    if (link instanceof HTMLAnchorElement) pages.push(pathOf(link));

    for (const seen of findLinksTo(pages, page, pageAuthor)) {
      const to = seen.to.slice(base.length);
      const isKnown = recording.links.some((one) => one.to === to && one.on === page && one.place === seen.place);
      if (!isKnown && recording.links.length < LINKS_MAX) recording.links.push({ ...seen, to });
    }
    recording.names = [...new Set([...recording.names, ...findNamesIn(pages, pageAuthor)])];
  }

  function begin(): void {
    // The author may have gone back before the picker could start on the page that the click opened.
    if (!isForward(globalThis.navigation?.activation?.navigationType)) recording.opening = undefined;
    isLoading = false;
    addVisit();
    isLoading = true;
  }

  function resumeFromCache({ persisted }: PageTransitionEvent): void {
    if (!persisted) return;
    recording = load(window);
    begin();
  }

  begin();
  // Without the Navigation API, no page counts as opened by a click.
  globalThis.navigation?.addEventListener("navigate", navigate, { signal });
  addEventListener("pagehide", addVisitIfMoved, { signal });
  addEventListener("pageshow", resumeFromCache, { signal });

  return {
    author,
    interrupt,
    click(element, event) {
      interrupt();
      const id = ++recording.clickCount;
      const click = { kind: "click", id, page: pageAt(path()) } as const;
      if (element && !isBackdrop(element)) {
        const pageAuthor = author();
        const previous = recording.picks[recording.picks.length - 1];
        recording.steps.push({
          ...click,
          element: targetOf(chosenOf(describe(element, pageAuthor))),
          revealedBy: reveals.findOpener(element),
          isOnPreviousPick: previous?.page === click.page && isOnPick(previous, element, event),
        });
        addEvidence(element, pageAuthor);
      } else {
        recording.steps.push(click);
      }
      reveals.beforeClick(id);
      recording.opening = undefined;
      clickedAt = performance.now();
      save();
    },
    walk(picked) {
      interrupt();
      if (!picked) return recording;
      addEvidence(picked.element, author());
      const { picks, links, names, steps } = recording;
      const pick = { element: picked.target, page: pageAt(path()), revealedBy: reveals.findOpener(picked.element), steps };
      return { picks: [...picks, pick], links, names };
    },
    keep({ picks }) {
      recording.picks = [...picks];
      recording.steps = [];
      reveals.reset();
      save();
    },
    pickCount: () => recording.picks.length,
    isStored: () => isStored,
    erase() {
      if (isStored) localStorage.removeItem(STORAGE_KEY);
    },
  };
}
