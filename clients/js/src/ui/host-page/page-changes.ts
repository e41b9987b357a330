/**
 * Notices when the app may have opened or closed a dialog or a list that has no ARIA attributes. Only a hit test finds
 * those, which is too slow to repeat on an idle page.
 */
import { indexedCount, watchContent } from "./page-index.ts";

const CHANGES: MutationObserverInit = { subtree: true, attributeFilter: ["class", "hidden", "open", "style"] };

/** These cover what the observer misses: its pauses, shadow roots, `:hover`, and a fade from full transparency. */
const EVENTS = ["pointerover", "pointerup", "keyup", "transitionend", "animationend"];

let version = 0;
let elementCount = 0;
let observer: MutationObserver | undefined;

/** Any observer slows down the removal of nodes, so a busy page is not observed until the next check. */
function pause(): void {
  if (observer?.takeRecords().length) version++;
  observer?.disconnect();
  observer = undefined;
}

function recordChange(): void {
  version++;
  pause();
}

/** Returns a number that differs from the previous result if the page may have changed. */
export function pageVersion(): number {
  if (elementCount !== indexedCount()) recordChange();
  elementCount = indexedCount();
  if (!observer) {
    observer = new MutationObserver(recordChange);
    observer.observe(document, CHANGES);
  }
  return version;
}

/** Listens to the page until `signal` aborts. */
export function watchPageChanges(signal: AbortSignal): void {
  watchContent(pause);
  for (const type of EVENTS) addEventListener(type, recordChange, { capture: true, passive: true, signal });
}
