/**
 * Finds the element that the author means with the pointer or an arrow key, and reads the page's links.
 */
import { closest, findAll, isRendered } from "../ui/host-page/target.ts";
import { pageOf } from "../ui/content/where.ts";
import type { Link } from "./author.ts";

export const FRAMES = "iframe,embed,object";

/** These get no pointer events, so they are found by their position. */
const UNCLICKABLE = `${FRAMES},:disabled,.disabled,[data-disabled]`;

const ROLES = "button checkbox combobox link option radio searchbox slider spinbutton switch tab textbox treeitem";

const CONTROLS = `a[href],button,summary,select,input,textarea,label,[contenteditable=""],[contenteditable=true],
  [role^=menuitem],${ROLES.split(" ").map((role) => `[role=${role}]`)}`;

/** A taller element that takes the focus or a click is a region, such as a scrolling panel. */
const CONTROL_HEIGHT_MAX = 120;

export const isPickable = (element: Element): boolean =>
  !element.matches("html,body") && !closest(element, (one) => one.localName === "engage-view") && isRendered(element);

export const parentOf = (element: Element): Element | undefined =>
  closest(element, (one) => one !== element && isPickable(one));

function covers(element: Element, x: number, y: number): boolean {
  const { left, right, top, bottom } = element.getBoundingClientRect();
  return x >= left && x <= right && y >= top && y <= bottom && isPickable(element);
}

const hasHand = (element: Element | undefined): boolean => !!element && getComputedStyle(element).cursor === "pointer";

/** Whether an element behaves like a control, although neither its tag nor its role says so. */
function isImprovisedControl(element: Element): boolean {
  // The cursor is inherited, so the control is the element that sets it, or an item of the list that sets it.
  if (hasHand(element) && (!hasHand(parentOf(element)) || element.matches("li,tr"))) return true;
  const isSmall = element.getBoundingClientRect().height <= CONTROL_HEIGHT_MAX;
  return element.matches("[tabindex],[onclick]") && isSmall && !element.querySelector(`${CONTROLS},[tabindex]`);
}

/** Returns the component that only wraps a control, because the app names the component and not its inside. */
export function withWrapper(control: Element): Element {
  const root = control.getRootNode();
  if (!(root instanceof ShadowRoot) || !isPickable(root.host)) return control;
  const areaOf = (element: Element): number =>
    element.getBoundingClientRect().width * element.getBoundingClientRect().height;
  const isAlone = [...root.querySelectorAll(CONTROLS)].every((other) => control.contains(other) || !isRendered(other));
  return isAlone && areaOf(control) * 2 > areaOf(root.host) ? withWrapper(root.host) : control;
}

/** Returns the element under the pointer. An icon or a text stands for the control around it. */
export function pointedAt(event: MouseEvent): Element | undefined {
  const [target] = event.composedPath();
  if (!(target instanceof Element)) return undefined;
  // The control that opens a menu may contain that menu, but is not under the pointer.
  const isUnderPointer = (element: Element): boolean => covers(element, event.x, event.y);
  const hit = [...target.querySelectorAll(UNCLICKABLE)].find(isUnderPointer) ?? target;
  const inner = hit.closest("svg") ?? hit;
  const control =
    closest(hit, (one) => one.matches(CONTROLS) && isUnderPointer(one)) ??
    closest(inner, (one) => isUnderPointer(one) && isImprovisedControl(one));
  return control ? withWrapper(control) : closest(inner, isPickable);
}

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

function placeOf(link: Element, text: string): Link["place"] {
  const row = link.closest("td,tbody th,[role$=cell]")?.parentElement;
  if (row?.textContent.trim().startsWith(text)) return "row";
  if (link.closest("[aria-label*=breadcrumb i],[class*=breadcrumb i]")) return "breadcrumb";
  return link.closest("nav,[role=navigation],[role=tablist],[role^=menu]") ? "navigation" : "content";
}

export const readLinks = (): Link[] =>
  findAll("a[href]:not([href='#'])")
    .filter((link): link is HTMLAnchorElement => link instanceof HTMLAnchorElement && link.origin === location.origin)
    .map((link) => {
      const text = link.textContent.trim();
      return { path: pageOf(link.pathname + link.hash), text, place: placeOf(link, text) };
    });
