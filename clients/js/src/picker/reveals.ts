/**
 * Finds the click that revealed an element, by remembering which elements the author could use before each click.
 */
import { isInOverlay } from "../ui/host-page/backdrop.ts";
import { topOverlay } from "../ui/host-page/overlays.ts";
import { reachOf } from "../ui/host-page/sight.ts";
import { openModal } from "../ui/host-page/target.ts";

/** The screens before the latest clicks are kept, and the first one. Each may have thousands of elements. */
const SCREENS_MAX = 20;

interface Screen {
  /** The click that followed. */
  readonly clickId: number;
  readonly usable: ReadonlySet<Element>;
}

export interface RevealWatch {
  /** Remembers the screen. Call it before the app handles the click. */
  beforeClick(clickId: number): void;
  /** Returns the ID of the click that revealed an element, unless the element was usable before the first click. */
  findOpener(element: Element): number | undefined;
  reset(): void;
}

/** Returns the elements that are displayed, and neither in a closed drawer nor behind a dialog. */
function findUsable(): Set<Element> {
  const overlay = topOverlay(openModal());
  const usable = new Set<Element>();
  const search = (element: Element, isInCollapsed: boolean): void => {
    const { width, height, left, right } = element.getBoundingClientRect();
    // `reachOf` is too slow for every element.
    const mayBeClipped = isInCollapsed || right <= 0 || left >= innerWidth;
    const isHidden = element.checkVisibility?.({ checkOpacity: true, checkVisibilityCSS: true }) === false;
    const isVisible = width > 0 && height > 0 && !isHidden;
    if (isVisible && (!mayBeClipped || reachOf(element) === 2) && (!overlay || isInOverlay(element, overlay))) usable.add(element);
    const children = [...(element.shadowRoot?.children ?? []), ...element.children];
    const isCollapsed = children.length > 0 && Math.min(width, height) < 2 && getComputedStyle(element).overflow !== "visible";
    for (const child of children) search(child, isInCollapsed || isCollapsed);
  };
  search(document.body, false);
  return usable;
}

/** Whether the app has replaced `old` with an element that looks the same, as it does when it draws a view again. */
const isReplacedBy = (old: Element, element: Element): boolean =>
  !old.isConnected &&
  old.localName === element.localName &&
  old.textContent === element.textContent &&
  ["name", "href", "title", "aria-label"].every((name) => old.getAttribute(name) === element.getAttribute(name));

export function watchReveals(): RevealWatch {
  let screens: Screen[] = [];
  return {
    beforeClick(clickId) {
      if (screens.length === SCREENS_MAX) screens.splice(1, 1);
      screens.push({ clickId, usable: findUsable() });
    },
    findOpener(element) {
      const lacksElement = ({ usable }: Screen): boolean =>
        !usable.has(element) && ![...usable].some((old) => isReplacedBy(old, element));
      const [first] = screens;
      return first && lacksElement(first) ? [...screens].reverse().find(lacksElement)?.clickId : undefined;
    },
    reset() {
      screens = [];
    },
  };
}
