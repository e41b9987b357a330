/**
 * Recognises a modal dialog without ARIA attributes by its backdrop: a translucent layer that fills the window and
 * covers the page's content.
 */
import { pageVersion } from "./page-changes.ts";
import { isWithin, stackAt } from "./sight.ts";
import { closest } from "./target.ts";

/** A backdrop covers at least one of these. A tinted wallpaper or a translucent app shell does not. */
const CONTENT = "a,button,input,h1,h2,p,li,td";
const CONTENT_CHECKS_MAX = 20;

/** The part of the window that a backdrop fills at least. It may leave out a header or a scrollbar. */
const COVERAGE_MIN = 0.8;

let backdrop: Element | undefined;
let searchedVersion: number | undefined;

/** Whether an element with these computed styles dims or blurs what is below it, and does not hide it. */
export function isTranslucent({ backgroundColor, opacity, backdropFilter }: Pick<CSSStyleDeclaration, "backgroundColor" | "opacity" | "backdropFilter">): boolean {
  const alpha = Number(/(?:^rgba\(.*,|\/) ([\d.]+)\)$/.exec(backgroundColor)?.[1] ?? 1) * Number(opacity);
  return alpha < 1 && (alpha > 0 || (Number(opacity) > 0 && (backdropFilter || "none") !== "none"));
}

function dimsWindow(element: Element): boolean {
  const style = getComputedStyle(element);
  if (!/fixed|absolute/.test(style.position) || style.visibility !== "visible" || !isTranslucent(style)) return false;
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
    if (orderOf(element, layer) < 0) return true;
    if (++checks === CONTENT_CHECKS_MAX) break;
  }
  return false;
}

/** Returns the topmost backdrop. */
export function findBackdrop(): Element | undefined {
  if (searchedVersion !== pageVersion() || (backdrop && !dimsWindow(backdrop))) {
    searchedVersion = pageVersion();
    const layer = stackAt(innerWidth / 2, innerHeight / 2).find(dimsWindow);
    backdrop = layer && (layer === backdrop || coversContent(layer)) ? layer : undefined;
  }
  return backdrop;
}

/** Whether an element is part of an overlay. The box of a dialog is often a sibling of its backdrop. */
export function isInOverlay(element: Element, overlay: Element): boolean {
  const isAbove = (one: Element): boolean => (one === element || getComputedStyle(one).position !== "static") && orderOf(one, overlay) > 0;
  return isWithin(element, overlay) || (overlay === backdrop && !!closest(element, isAbove));
}
