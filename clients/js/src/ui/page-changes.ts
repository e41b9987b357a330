/**
 * Notices when the app may have opened or closed a dialog or a list that has no ARIA attributes. Only a hit test finds
 * those, which is too slow to repeat on an idle page.
 */
import { indexedCount } from "./page-index.ts";

const CHANGES: MutationObserverInit = { subtree: true, attributeFilter: ["class", "hidden", "open", "style"] };

/** These cover what the observer misses: shadow roots, `:hover`, and a fade that started fully transparent. */
const EVENTS = ["pointerover", "pointerup", "keyup", "transitionend", "animationend"];

let version = 0;
let elementCount = 0;
let observer: MutationObserver | undefined;

/** Disconnecting spares a busy page the cost of further mutation records. */
function recordChange(): void {
  version++;
  observer?.disconnect();
  observer = undefined;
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
  for (const type of EVENTS) addEventListener(type, recordChange, { capture: true, passive: true, signal });
}
