/**
 * Finds the element that the author means with the pointer or an arrow key.
 */
import { closest, isRendered } from "../ui/target.ts";

export const FRAMES = "iframe,embed,object";

/** These get no pointer events, so they are found by their position. */
const UNCLICKABLE = `${FRAMES},:disabled,.disabled,[data-disabled]`;

const CONTROLS = "a[href],button,summary,select,input,[role=button],[role=tab],[role=option],[role^=menuitem]";

export const isPickable = (element: Element): boolean =>
  !element.matches("html,body") && !closest(element, (one) => one.localName === "engage-view") && isRendered(element);

/** Returns the element under the pointer. An icon or a label stands for the control around it. */
export function pointedAt(event: MouseEvent): Element | undefined {
  const [target] = event.composedPath();
  if (!(target instanceof Element)) return undefined;
  const isUnderPointer = (element: Element): boolean => {
    const { left, right, top, bottom } = element.getBoundingClientRect();
    return event.x >= left && event.x <= right && event.y >= top && event.y <= bottom && isRendered(element);
  };
  const hit = [...target.querySelectorAll(UNCLICKABLE)].find(isUnderPointer) ?? target;
  return closest(closest(hit, (one) => one.matches(CONTROLS)) ?? hit.closest("svg") ?? hit, isPickable);
}

export const parentOf = (element: Element): Element | undefined =>
  closest(element, (one) => one !== element && isPickable(one));

function siblingOf(element: Element, offset: number): Element | undefined {
  const siblings = [...(element.parentNode?.children ?? [])].filter(isPickable);
  return siblings[siblings.indexOf(element) + offset];
}

export const ARROW_KEYS: Readonly<Record<string, (from: Element) => Element | undefined>> = {
  ArrowUp: parentOf,
  ArrowDown: (from) => [...(from.shadowRoot ?? from).querySelectorAll("*")].find(isPickable),
  ArrowLeft: (from) => siblingOf(from, -1),
  ArrowRight: (from) => siblingOf(from, 1),
};
