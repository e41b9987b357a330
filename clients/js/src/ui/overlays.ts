/**
 * Decides how views relate to the app's own overlays: dialogs, popovers and fullscreen elements.
 */
import { closest, isBarred } from "./target.ts";

/** Older browsers reject the selector. */
export const isOpenPopover = (element: Element): boolean => "showPopover" in element && element.matches(":popover-open");

const isFullscreen = (element: Element): boolean => !!document.fullscreenElement && element.matches(":fullscreen");

const isRendered = (element: Element): boolean => element.getClientRects().length > 0;

/**
 * Returns the parent for a view that belongs in `spot` and points at `target`. Inside a popover or a fullscreen element,
 * the view must be a descendant. Otherwise a click on the view closes the popover, or the view is inert.
 */
export function containerFor(spot: Element, target: Element | undefined): Element {
  const container = closest(target, (one) => one === spot || isOpenPopover(one) || isFullscreen(one));
  // These elements do not render their children.
  return container && !container.matches("video,iframe,canvas,img") ? container : spot;
}

/** The browser closes these on any outside click, and no script can prevent that. */
const hasLightDismissForm = (): boolean =>
  [...document.querySelectorAll("[popover]:not([popover=manual]),dialog[closedby=any]")].some(
    (popup) => isRendered(popup) && popup.querySelector("input,textarea,select"),
  );

/** Returns whether the app has taken the screen from a view in `parent`. `modal` is the app's open modal dialog. */
export function mustYield(parent: Element, target: Element | undefined, modal: Element | undefined): boolean {
  if (document.pointerLockElement) return true;
  if (modal) return !closest(parent, (one) => one === modal);
  if (document.fullscreenElement && !closest(parent, isFullscreen)) return true;
  if (target) return isBarred(target);
  // Radix bars the page for menus too. Hiding a banner for every menu would make it flicker.
  return (isBarred() && [...document.querySelectorAll("[role$=dialog]")].some(isRendered)) || hasLightDismissForm();
}
