/**
 * Recognises a modal dialog without ARIA attributes by its backdrop: a translucent layer that fills the window and
 * covers the page's content. Two more conditions rule out layers that only look like one:
 *
 * - The layer is fixed, is inside a fixed element, or is as tall as the page and has a high `z-index`. The tint over a
 *   slideshow belongs to one section, and scrolls with it.
 * - A control or a frame is in or above the layer. A "Please wait" layer has none, and may be waiting for a view.
 */
import { pageVersion } from "./page-changes.ts";
import { isWithin, stackAt } from "./sight.ts";
import { closest, findAll, isRendered } from "./target.ts";

/** A backdrop covers at least one of these. A tinted wallpaper or a translucent app shell does not. */
const CONTENT = "a,button,input,h1,h2,p,li,td";
const CONTENT_CHECKS_MAX = 20;

const CONTROLS = `:is(a[href],button,input,select,textarea,summary,iframe,[contenteditable],[onclick],[role=button],
  [tabindex]:not([tabindex^="-"])):not(:disabled)`;
const CONTROL_CHECKS_MAX = 200;

/** Elements that apps use as buttons by adding a click listener. They count as controls with `cursor: pointer`. */
const PLAIN_ELEMENTS = "div,span,li,img";

/** Dialog libraries put their backdrops at this `z-index` or above. A tint only has to be above its picture. */
const OVERLAY_Z_INDEX_MIN = 1000;

/** The part of the window that a backdrop fills at least. It may leave out a header or a scrollbar. */
const COVERAGE_MIN = 0.8;

let backdrop: Element | undefined;
let searchedVersion: number | undefined;

/** Whether an element with these computed styles dims or blurs what is below it, and does not hide it. */
export function isTranslucent({ backgroundColor, opacity, backdropFilter }: Pick<CSSStyleDeclaration, "backgroundColor" | "opacity" | "backdropFilter">): boolean {
  const alpha = Number(/(?:^rgba\(.*,|\/) ([\d.]+)\)$/.exec(backgroundColor)?.[1] ?? 1) * Number(opacity);
  return alpha < 1 && (alpha > 0 || (Number(opacity) > 0 && (backdropFilter || "none") !== "none"));
}

const isFixed = (element: Element): boolean => getComputedStyle(element).position === "fixed";

/** Framework7 and Magnific Popup stretch a backdrop over the page instead of fixing it. */
function liesAbovePage(layer: Element, { zIndex }: CSSStyleDeclaration): boolean {
  if (zIndex === "auto" || Number(zIndex) < OVERLAY_Z_INDEX_MIN) return false;
  return layer.getBoundingClientRect().height > document.documentElement.scrollHeight * COVERAGE_MIN;
}

function dimsWindow(element: Element): boolean {
  const style = getComputedStyle(element);
  if (!/fixed|absolute/.test(style.position) || style.visibility !== "visible" || !isTranslucent(style)) return false;
  if (!closest(element, isFixed) && !liesAbovePage(element, style)) return false;
  const { left, top, right, bottom } = element.getBoundingClientRect();
  const width = Math.min(right, innerWidth) - Math.max(left, 0);
  const height = Math.min(bottom, innerHeight) - Math.max(top, 0);
  return width > innerWidth * COVERAGE_MIN && height > innerHeight * COVERAGE_MIN;
}

/** Returns the middle of the part of an element that is in the window. */
function middleOf(element: Element): [x: number, y: number] | undefined {
  const box = element.getBoundingClientRect();
  const [left, right] = [Math.max(box.left, 0), Math.min(box.right, innerWidth)];
  const [top, bottom] = [Math.max(box.top, 0), Math.min(box.bottom, innerHeight)];
  return left < right && top < bottom ? [(left + right) / 2, (top + bottom) / 2] : undefined;
}

/** Returns a positive number if `element` is painted above `layer`, a negative one if below, and 0 if either is not hit. */
function orderOf(element: Element, layer: Element): number {
  const middle = middleOf(element);
  const stack = middle ? stackAt(...middle) : [];
  return stack.includes(element) && stack.includes(layer) ? stack.indexOf(layer) - stack.indexOf(element) : 0;
}

function coversContent(layer: Element): boolean {
  let checks = 0;
  for (const element of document.querySelectorAll(CONTENT)) {
    if (layer.contains(element) || !middleOf(element)) continue;
    // The other slides of a slideshow and a closed menu are transparent.
    if (element.checkVisibility?.({ checkOpacity: true }) === false) continue;
    if (orderOf(element, layer) < 0) return true;
    if (++checks === CONTENT_CHECKS_MAX) break;
  }
  return false;
}

/** `stack` has the elements in the middle of the window, topmost first. */
function hasControl(layer: Element, stack: readonly Element[]): boolean {
  const controls = findAll(CONTROLS);
  // The controls of a long dialog may be scrolled out of sight.
  const boxes = stack.slice(0, stack.indexOf(layer) + 1);
  if (controls.some((control) => closest(control, (one) => boxes.includes(one)) && isRendered(control))) return true;
  // A dialog is usually at the end of the document.
  const inWindow = controls.filter(middleOf).slice(-CONTROL_CHECKS_MAX).reverse();
  if (inWindow.some((control) => orderOf(control, layer) > 0 && isRendered(control))) return true;
  const lastElements = [...document.querySelectorAll(PLAIN_ELEMENTS)].slice(-CONTROL_CHECKS_MAX);
  return lastElements.some((element) => getComputedStyle(element).cursor === "pointer" && orderOf(element, layer) > 0);
}

/** Returns the topmost backdrop. */
export function findBackdrop(): Element | undefined {
  if (searchedVersion !== pageVersion() || (backdrop && !dimsWindow(backdrop))) {
    searchedVersion = pageVersion();
    const stack = stackAt(innerWidth / 2, innerHeight / 2);
    const layer = stack.find(dimsWindow);
    const isBackdrop = layer && (layer === backdrop || coversContent(layer)) && hasControl(layer, stack);
    backdrop = isBackdrop ? layer : undefined;
  }
  return backdrop;
}

/** Returns the controls of an overlay that are in the window. */
export function findControlsOf(overlay: Element): Element[] {
  const inWindow = findAll(CONTROLS).filter(middleOf);
  const inside = inWindow.filter((control) => isWithin(control, overlay));
  if (inside.length > 0 || overlay !== backdrop) return inside.filter(isRendered);
  return inWindow.slice(-CONTROL_CHECKS_MAX).filter((control) => orderOf(control, overlay) > 0);
}

/** Whether an element is part of an overlay. The box of a dialog is often a sibling of its backdrop. */
export function isInOverlay(element: Element, overlay: Element): boolean {
  const isAbove = (one: Element): boolean => (one === element || getComputedStyle(one).position !== "static") && orderOf(one, overlay) > 0;
  return isWithin(element, overlay) || (overlay === backdrop && !!closest(element, isAbove));
}
