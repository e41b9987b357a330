/**
 * Finds the menus that the pointer has opened beneath a box, such as a list that `li:hover > ul` displays.
 *
 * Such a menu has no role, and opens without a change to the DOM, so only a hit test finds it. It differs from the rest
 * of the page in three ways: it has just appeared, it has controls, and it floats beside the element that is hovered.
 */
import { closest, isFloating } from "./target.ts";

/** Where the box is tested, as shares of its width and height. */
const SAMPLES = [0.02, 0.34, 0.66, 0.98];

const CONTROL = ":is(a,button,input,[tabindex]):not([role=tooltip],[role=tooltip] *)";

/** Returns the floating elements at some points of a box, also those that the box covers. */
export function findFloatingAt({ x, y, width, height }: DOMRect): Set<Element> {
  const elements = SAMPLES.flatMap((across) =>
    SAMPLES.flatMap((down) => document.elementsFromPoint(x + across * width, y + down * height)),
  );
  return new Set([...new Set(elements)].filter(isFloating));
}

/** Whether a floating element that has just appeared is a menu of its nearest hovered ancestor. */
export function isHoverMenu(element: Element): boolean {
  const opener = closest(element.parentElement ?? undefined, (ancestor) => ancestor.matches(":hover"));
  if (!opener || opener.contains(document.body) || !element.querySelector(CONTROL)) return false;
  // A row of a virtual list, or its buttons, are within the hovered element.
  const { x, y, width, height } = element.getBoundingClientRect();
  const { left, right, top, bottom } = opener.getBoundingClientRect();
  return x + width / 2 < left || x + width / 2 > right || y + height / 2 < top || y + height / 2 > bottom;
}
