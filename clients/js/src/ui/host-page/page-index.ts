/**
 * Caches the page's open shadow roots and its possible overlays, so that an unchanged page is walked only once.
 * Closed overlays are included, because CSS or `showPopover()` can reveal them without a mutation.
 */

const OVERLAYS = "dialog,engage-view,[aria-modal=true],[popover],[role$=dialog],[role=menu]";
const CHANGES: MutationObserverInit = { subtree: true, childList: true, attributeFilter: ["aria-modal", "popover", "role"] };

/** `attachShadow()` causes no mutation either. Likely hosts are checked on every use, others at this interval. */
const CHECK_ALL_EVERY_MS = 10_000;

type Root = Document | ShadowRoot;

interface PageIndex {
  readonly observer: MutationObserver;
  readonly roots: Set<Root>;
  /** Has no entry for a shadow root without overlays. */
  readonly overlays: Map<Root, Element[]>;
  /** The elements without an open shadow root. */
  readonly rootless: Element[];
  /** One rootless custom element per tag name. A definition upgrades all elements of its name together. */
  readonly samples: Map<string, Element>;
  checkedAt: number;
}

let cached: PageIndex | undefined;
let lastCount = 0;
let onDiscard: (() => void) | undefined;

/** Disconnecting at the first change spares a busy page the cost of further mutation records. */
function discard(): void {
  cached?.observer.disconnect();
  cached = undefined;
  onDiscard?.();
}

function addRoot(index: PageIndex, root: Root): void {
  index.roots.add(root);
  index.observer.observe(root, CHANGES);
  // Creating and iterating NodeLists is slow, and most shadow roots have no overlay.
  if (root === document || root.querySelector(OVERLAYS)) index.overlays.set(root, [...root.querySelectorAll(OVERLAYS)]);
  const walker = document.createTreeWalker(root, NodeFilter.SHOW_ELEMENT);
  for (let node = walker.nextNode(); node; node = walker.nextNode()) {
    const element = node as Element;
    const { localName, shadowRoot } = element;
    if (!shadowRoot) {
      index.rootless.push(element);
      // A form's `localName` is not a string if one of its fields has that name.
      if (`${localName}`.includes("-")) index.samples.set(localName, element);
    } else if (localName !== "engage-view") addRoot(index, shadowRoot);
  }
}

function hasNewRoot(index: PageIndex, checkAllEveryMs: number): boolean {
  // A dialog usually takes the focus when it opens.
  for (let host = document.activeElement; host?.shadowRoot && host.localName !== "engage-view"; host = host.shadowRoot.activeElement) {
    if (!index.roots.has(host.shadowRoot)) return true;
  }
  const now = performance.now();
  const checksAll = now - index.checkedAt >= checkAllEveryMs;
  if (checksAll) index.checkedAt = now;
  return (checksAll ? index.rootless : [...index.samples.values()]).some((element) => element.shadowRoot);
}

function currentIndex(checkAllEveryMs: number): PageIndex {
  if (cached && !cached.observer.takeRecords().length && !hasNewRoot(cached, checkAllEveryMs)) return cached;
  discard();
  const observer = new MutationObserver(discard);
  cached = { observer, roots: new Set(), overlays: new Map(), rootless: [], samples: new Map(), checkedAt: performance.now() };
  addRoot(cached, document);
  lastCount = cached.rootless.length + cached.roots.size;
  return cached;
}

/** Returns the document and then all open shadow roots, except those of views. The result is never out of date. */
export const pageRoots = (): Iterable<Root> => currentIndex(0).roots;

/** Returns the number of elements that the latest walk found. */
export const indexedCount = (): number => lastCount;

/** Sets the function to call when the page's content changes. */
export function watchContent(listener: () => void): void {
  onDiscard = listener;
}

/** Returns the dialogs, popovers, menus and views of each root, open or closed, in the order of `pageRoots`. */
export const overlaysByRoot = (): ReadonlyMap<Root, readonly Element[]> => currentIndex(CHECK_ALL_EVERY_MS).overlays;

/** Returns the overlays outside shadow roots that match `selector`, which must select a subset of `OVERLAYS`. */
export const findOverlays = (selector: string): Element[] =>
  (overlaysByRoot().get(document) ?? []).filter((overlay) => overlay.matches(selector));
