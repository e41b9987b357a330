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

export const CONTROLS = `a[href],button,summary,select,input,textarea,label,[contenteditable=""],[contenteditable=true],
  [role^=menuitem],${ROLES.split(" ").map((role) => `[role=${role}]`)}`;

/** A taller element that takes the focus or a click is a region, such as a scrolling panel. */
const CONTROL_HEIGHT_MAX = 120;

/** A wider or taller SVG is a diagram, whose parts can be picked, unless it is inside a control. */
const ICON_SIZE_MAX = 120;

/** A group that covers more of a diagram is a layer, and not a node. */
const NODE_SHARE_MAX = 0.25;

const BREADCRUMBS = "[aria-label*=breadcrumb i],[class*=breadcrumb i]";

export const isPickable = (element: Element): boolean =>
  !element.matches("html,body") && !closest(element, (one) => one.localName === "engage-view") && isRendered(element);

export const parentOf = (element: Element): Element | undefined =>
  closest(element, (one) => one !== element && isPickable(one));

const areaOf = (element: Element): number =>
  element.getBoundingClientRect().width * element.getBoundingClientRect().height;

function covers(element: Element, x: number, y: number): boolean {
  const { left, right, top, bottom } = element.getBoundingClientRect();
  return x >= left && x <= right && y >= top && y <= bottom && isPickable(element);
}

export const hasHand = (element: Element | undefined): boolean =>
  !!element && getComputedStyle(element).cursor === "pointer";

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
  const isAlone = [...root.querySelectorAll(CONTROLS)].every((other) => control.contains(other) || !isRendered(other));
  return isAlone && areaOf(control) * 2 > areaOf(root.host) ? withWrapper(root.host) : control;
}

function iconAround(element: Element): Element | undefined {
  const svg = element.closest("svg");
  if (!svg) return undefined;
  const { width, height } = svg.getBoundingClientRect();
  return Math.max(width, height) <= ICON_SIZE_MAX || svg.closest(CONTROLS) ? svg : undefined;
}

/** Returns the group that a shape or a text of a diagram belongs to. Groups without a name often only position it. */
function diagramNodeAround(element: Element): Element | undefined {
  const canvas = element.parentElement?.closest("svg");
  if (!canvas) return undefined;
  const isNode = (group: Element | null): group is Element =>
    !!group && areaOf(group) <= areaOf(canvas) * NODE_SHARE_MAX;
  return [element.closest("g[class],g[id]"), element.closest("g")].find(isNode);
}

/** Returns the element under the pointer. An icon or a text stands for the control or diagram node around it. */
export function pointedAt(event: MouseEvent): Element | undefined {
  const [target] = event.composedPath();
  if (!(target instanceof Element)) return undefined;
  // The control that opens a menu may contain that menu, but is not under the pointer.
  const isUnderPointer = (element: Element): boolean => covers(element, event.x, event.y);
  const hit = [...target.querySelectorAll(UNCLICKABLE)].find(isUnderPointer) ?? target;
  const inner = iconAround(hit) ?? hit;
  const control =
    closest(hit, (one) => one.matches(CONTROLS) && isUnderPointer(one)) ??
    closest(inner, (one) => isUnderPointer(one) && isImprovisedControl(one));
  const node = diagramNodeAround(inner);
  // A diagram often handles the clicks of all its nodes in one place.
  const isCanvas = node && control?.contains(node.closest("svg"));
  return control && !isCanvas ? withWrapper(control) : closest(node ?? inner, isPickable);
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
  if (link.closest(BREADCRUMBS)) return "breadcrumb";
  return link.closest("nav,[role=navigation],[role=tablist],[role^=menu]") ? "navigation" : "content";
}

export const findAppLinks = (): HTMLAnchorElement[] =>
  findAll("a[href]:not([href='#'])").filter(
    (link): link is HTMLAnchorElement => link instanceof HTMLAnchorElement && link.origin === location.origin,
  );

export const pathOf = ({ pathname, hash }: HTMLAnchorElement | Location | URL): string => pageOf(pathname + hash);

export const readLinks = (): Link[] =>
  findAppLinks().map((link) => {
    const text = link.textContent.trim();
    return { path: pathOf(link), text, place: placeOf(link, text) };
  });
