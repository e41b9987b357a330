/**
 * Finds what a stop of a tour is about, wherever in the page it is.
 */
import { complain } from "../../platform/complain.ts";
import { overlaysByRoot, pageRoots } from "./page-index.ts";

/**
 * Whether what says that it is modal keeps people from the page: it has the middle of the screen then, or can be seen beside what dims that. A banner in a corner doesn't, nor does
 * what an app keeps in its page while it is closed.
 */
const isCovering = (dialog: Element): boolean => {
  // Hit tests are slow on a large page, so a closed dialog is ruled out first.
  const isHidden = dialog.checkVisibility?.({ checkOpacity: true, checkVisibilityCSS: true }) === false;
  if (isHidden && getComputedStyle(dialog).display !== "contents") return false;
  // From outside, a component is one element.
  const root = dialog.getRootNode() as Document | ShadowRoot;
  /** What can be seen there and clicked, but for the views. */
  const hit = (x: number, y: number): Element | undefined =>
    root.elementsFromPoint(x, y).find((one) => one.localName !== "engage-view" && one.checkVisibility?.({ checkOpacity: true }) !== false);
  const isIn = (element: Element | undefined): boolean => !!closest(element, (one) => one === dialog);
  const { left, top, width, height } = dialog.getBoundingClientRect();
  const middle = hit(innerWidth / 2, innerHeight / 2);
  const isDimmed = !!middle && getComputedStyle(middle).position === "fixed";
  return isIn(middle) || (isDimmed && isIn(hit(left + width / 2, top + height / 2)));
};

/** Returns the app's open modal dialog, whether native or drawn by a library. */
export function openModal(): Element | undefined {
  for (const overlays of overlaysByRoot().values()) {
    const modal =
      overlays.filter((one) => one.matches("dialog:modal")).pop() ??
      overlays.filter((one) => one.matches("[aria-modal=true]") && isCovering(one)).pop();
    if (modal) return modal;
  }
  return undefined;
}

/** Whether the app keeps the pointer from something: as long as a dialog or a menu of Radix is open, all else is like that, and nothing says that it is modal. */
export const isBarred = (element: Element = document.body): boolean => document.body.style.pointerEvents === "none" && getComputedStyle(element).pointerEvents === "none";

/** What has the focus, also inside of components. */
export function focused({ activeElement }: DocumentOrShadowRoot = document): Element | null {
  return (activeElement?.shadowRoot && focused(activeElement.shadowRoot)) ?? activeElement;
}

/** Whether an element has a box of its own. Text for screen readers is kept in a box of one pixel. */
export const isDisplayed = (element: Element): boolean => {
  const { width, height } = element.getBoundingClientRect();
  if (!width || !height || (width <= 1 && height <= 1) || element.checkVisibility?.() === false) return false;
  return getComputedStyle(element).visibility === "visible";
};

/** Whether an element is displayed and not inert. A modal dialog escapes the inertness of its ancestors. */
export const isRendered = (element: Element): boolean =>
  isDisplayed(element) && !closest(element, (one) => one.matches("[inert],:modal"))?.matches("[inert]");

/** Whether an element is outside the page's flow, as a list or a menu is. */
export const isFloating = (element: Element): boolean => /absolute|fixed/.test(getComputedStyle(element).position);

/** Returns the elements that match a selector: first those of the page, then those in open shadow roots. */
export function findAll(selector: string): Element[] {
  const found: Element[] = [];
  try {
    for (const root of pageRoots()) for (const element of root.querySelectorAll(selector)) found.push(element);
  } catch {
    complain(`the tour target ${selector} is not a valid CSS selector`);
  }
  return found;
}

/** The first of an element and all around it that fits, also through the borders of components, and through the slot in which it is shown. */
export function closest(element: Element | undefined, fits: (one: Element) => boolean): Element | undefined {
  for (let at = element; at; at = at.assignedSlot ?? at.parentElement ?? (at.getRootNode() as ShadowRoot).host) if (fits(at)) return at;
  return undefined;
}
