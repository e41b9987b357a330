/**
 * Keeps the input of the views from the app, whose menus, dialogs and focus traps would treat it as an outside click or
 * as lost focus. Libraries listen in the capture phase too, so events are stopped at the window. Default actions still
 * run, and the few events that the views handle are relayed inside the shadow root.
 */
import { relay } from "./dom.ts";
import { isSlip } from "./slips.ts";
import { isLostKey } from "./typing.ts";
import { closest, focused } from "../host-page/target.ts";

const POINTER = ["pointerdown", "pointerup", "mousedown", "mouseup", "click", "dblclick", "auxclick", "contextmenu"];
const TOUCH = ["touchstart", "touchend"];
const KEYBOARD = ["keydown", "keypress", "keyup", "compositionend"];
const FOCUS = ["focus", "focusin", "blur", "focusout"];

/** Parts of the app that commonly close, or take the focus back, when they lose it. */
const POPUP = "dialog,[popover],[aria-modal=true],[role$=dialog],[role=menu],[role=listbox]";

/** A preview is ordinary page content. */
const isHost = (target: EventTarget | undefined): boolean => target instanceof Element && target.matches("engage-view:not([inline])");

const isTour = (host: Element): boolean => !!host.shadowRoot?.querySelector(".layer");

/** Returns whether the app must not learn that `source` loses the focus to a view. Fields that save on blur still do. */
function hidesBlur({ type, relatedTarget }: FocusEvent, source: Element): boolean {
  if (!/^(blur|focusout)$/.test(type) || !isHost(relatedTarget ?? undefined)) return false;
  if (closest(source, (one) => one.matches(POPUP))) return true;
  return isTour(relatedTarget as Element) && !source.matches("input,textarea,select,[contenteditable]");
}

/** Returns whether a press on `target` must leave the focus where it is. */
function keepsFocus(host: Element, target: Element): boolean {
  const active = focused();
  if (!active || !target.closest("button")) return false;
  // A combobox closes its list when it loses the focus.
  if (isTour(host)) return !!active.closest("[aria-expanded=true]");
  // The user types on in a survey after answering the message beside it.
  return !!target.closest(".line") && active.matches(".field") && isHost((active.getRootNode() as ShadowRoot).host);
}

function intercept(event: Event): void {
  const path = event.composedPath();
  const [target] = path;
  if (!(target instanceof Element)) return;
  const host = path.find(isHost) as Element | undefined;
  if (isLostKey(event, target, !!host) || isSlip(event, !!host)) {
    event.preventDefault();
    event.stopImmediatePropagation();
  } else if (host) {
    // Client-side routers need the clicks on links that navigate this tab.
    if (event.type === "click" && target.closest("a[href]:not([target])")) return;
    event.stopImmediatePropagation();
    if (event.type === "mousedown" && keepsFocus(host, target)) event.preventDefault();
    relay(target, event);
  } else if (hidesBlur(event as FocusEvent, target)) event.stopImmediatePropagation();
}

/** Intercepts the input of all views until `signal` aborts. */
export function isolateViews(signal: AbortSignal): void {
  for (const type of [...POINTER, ...TOUCH, ...KEYBOARD, ...FOCUS]) {
    addEventListener(type, intercept, { capture: true, passive: TOUCH.includes(type), signal });
  }
}
