/**
 * Makes elements. Texts become text nodes and nothing else; no attribute here is ever one that runs code, and none is `style`, which a strict policy forbids.
 */
import { offerToRouter } from "../host-page/navigation.ts";

type Attribute = string | number | boolean | undefined | ((event: never) => void);

const RELAYED = "engage-relay-";

/** Passes an event that was stopped at the window to the listeners that `listen` added at or above `target`. */
export function relay(target: Element, event: Event): void {
  target.dispatchEvent(new CustomEvent(RELAYED + event.type, { bubbles: true, detail: event }));
}

/** Listens for an event, whether it arrives directly or through `relay`. */
export function listen<Type extends Event>(element: Element, type: string, listener: (event: Type) => void): void {
  element.addEventListener(type, (event) => listener(event as Type));
  element.addEventListener(RELAYED + type, (event) => listener((event as CustomEvent<Type>).detail));
}

/** Bubbles inside a view when `redraw` shows another step. */
export const STEP_EVENT = "engage-step";

/** An element. A function listens for the event of that name; `true` is an attribute without a value, `false` and `undefined` are none. */
export function make<Name extends keyof HTMLElementTagNameMap>(name: Name, attributes: Readonly<Record<string, Attribute>>, ...children: readonly (Node | string | false | undefined)[]): HTMLElementTagNameMap[Name] {
  const element = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === "function") listen(element, key, value as (event: Event) => void);
    else if (value !== undefined && value !== false) element.setAttribute(key, value === true ? "" : String(value));
  }
  element.append(...children.filter((child): child is Node | string => !!child));
  return element;
}

/** A drawing of 24 by 24, as one line. */
export function icon(path: string): SVGSVGElement {
  const [svg, line] = (["svg", "path"] as const).map((name) => document.createElementNS("http://www.w3.org/2000/svg", name)) as [SVGSVGElement, SVGPathElement];
  svg.setAttribute("viewBox", "0 0 24 24");
  svg.setAttribute("aria-hidden", "true");
  line.setAttribute("d", path);
  svg.append(line);
  return svg;
}

/** The URL schemes that links may have. The server's `views.link_schemes` are added to them. */
export const linkSchemes = new Set(["https", "http", "mailto", "tel"]);

/** Returns `href` if it is relative or has an allowed scheme. */
export function safe(href: unknown): string | undefined {
  try {
    const { protocol } = new URL(href as string, document.baseURI);
    // A relative link inherits the page's scheme, which may be `file` or an app shell's. `//host` then means HTTPS.
    const onWeb = new URL(href as string, "https://page.invalid");
    if (typeof href !== "string" || !linkSchemes.has(onWeb.protocol.slice(0, -1))) return undefined;
    return onWeb.host === "page.invalid" || linkSchemes.has(protocol.slice(0, -1)) ? href : onWeb.href;
  } catch {
    return undefined;
  }
}

/** Returns a link, if its address is safe. A page on another origin opens in a new tab, and with `isApart` any page does. */
export function link(given: string | undefined, attributes: Readonly<Record<string, Attribute>>, content: Node | string, isApart?: boolean): HTMLElement | undefined {
  const href = safe(given);
  if (!href) return undefined;
  const { origin, protocol } = new URL(href, document.baseURI);
  const isNewTab = (isApart || origin !== location.origin) && /^https?:/.test(protocol);
  const anchor = make("a", { href, ...attributes, target: isNewTab && "_blank", rel: isNewTab && "noopener" }, content);
  // This listener comes after the view's own, so that the view acks before the page changes.
  anchor.addEventListener("click", (click) => offerToRouter(click, anchor));
  return anchor;
}

/** Opens `href` by a click on a link, which a client-side router can take over. */
export function followLink(href: string | undefined): void {
  const anchor = link(href, {}, "");
  if (!anchor) return;
  document.body.append(anchor);
  anchor.click();
  anchor.remove();
}

type Field = HTMLInputElement;

/**
 * Draws the content of an element anew. Where the focus was inside, it is afterwards on the same control, or, where there is none or something else is shown now, on the heading.
 */
export function redraw(element: HTMLElement, isNew: boolean, ...children: readonly Node[]): void {
  const before = (element.getRootNode() as ShadowRoot).activeElement as Field | null;
  const hadFocus = before && before !== element && element.contains(before);
  const caret = hadFocus && !isNew ? before.selectionStart : null;
  const scrollTop = isNew ? 0 : element.querySelector(".body")?.scrollTop;
  // A slot shows an urgent message beside a modal view.
  element.replaceChildren(...children, ...element.querySelectorAll("slot"));
  if (scrollTop) element.querySelector(".body")?.scrollTo(0, scrollTop);
  // On a low screen all of it scrolls.
  if (isNew) element.scrollTop = 0;
  if (isNew) element.dispatchEvent(new Event(STEP_EVENT, { bubbles: true }));
  if (!hadFocus) return;
  const isSame = (field: Field): boolean => field.name === before.name && (field.value === before.value || field.matches(".field"));
  const same = isNew ? undefined : [...element.querySelectorAll<Field>("input,textarea,button,a")].find(isSame);
  (same ?? heading(element))?.focus({ preventScroll: true });
  if (caret !== null && same) same.setSelectionRange?.(caret, caret);
}

export const heading = (element: ParentNode): HTMLElement | null => element.querySelector("[tabindex]");
