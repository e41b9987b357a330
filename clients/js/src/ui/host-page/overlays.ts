/**
 * Decides how views relate to the app's own overlays: dialogs, popovers and fullscreen elements.
 */
import { findBackdrop, isInOverlay } from "./backdrop.ts";
import { findOverlays } from "./page-index.ts";
import { closest, isBarred } from "./target.ts";

/** Older browsers reject the selector. */
export const isOpenPopover = (element: Element): boolean => "showPopover" in element && element.matches(":popover-open");

const isFullscreen = (element: Element): boolean => !!document.fullscreenElement && element.matches(":fullscreen");

const isRendered = (element: Element): boolean => element.getClientRects().length > 0;

const rendersChildren = (element: Element): boolean => !element.matches("video,iframe,canvas,img");

/**
 * Returns the parent for a view that belongs in `spot` and points at `target`. Inside a popover or a fullscreen element,
 * the view must be a descendant. Otherwise a click on the view closes the popover, or the view is inert.
 */
export function containerFor(spot: Element, target: Element | undefined): Element {
  const container = closest(target, (one) => one === spot || isOpenPopover(one) || isFullscreen(one));
  return container && rendersChildren(container) ? container : spot;
}

/** The browser closes these on any outside click, and no script can prevent that. */
const lightDismissForm = (): Element | undefined =>
  findOverlays("[popover]:not([popover=manual]),dialog[closedby=any]").find(
    (popup) => isRendered(popup) && popup.querySelector("input,textarea,select"),
  );

/**
 * Returns whether the app has taken the screen from a view in `parent`. `modal` is the app's open modal dialog.
 * `ignored` is a backdrop that does not count.
 */
export function mustYield(parent: Element, target: Element | undefined, modal: Element | undefined, ignored?: Element): boolean {
  if (document.pointerLockElement) return true;
  if (modal) return !closest(parent, (one) => one === modal);
  if (document.fullscreenElement && !closest(parent, isFullscreen)) return true;
  const backdrop = findBackdrop();
  if (backdrop && backdrop !== ignored && !(target && isInOverlay(target, backdrop))) return true;
  if (target) return isBarred(target);
  // Radix bars the page for menus too. Hiding a banner for every menu would make it flicker.
  return (isBarred() && findOverlays("[role$=dialog]").some(isRendered)) || !!lightDismissForm();
}

/** Radix marks neither its dialogs nor its menus as modal. It bars everything except the topmost one. */
const barringPopup = (): Element | undefined =>
  findOverlays(":is([role$=dialog],[role=menu]):not([data-state=closed])")
    .filter((popup) => isRendered(popup) && !isBarred(popup))
    .pop();

/** Returns the overlay that an urgent view must be inside to be operable. Over a mere backdrop it is operable anyway. */
export function overlayForUrgent(top: Element | undefined): Element | undefined {
  return top && top !== findBackdrop() ? top : undefined;
}

/** Ends what would keep the pointer from an urgent view: a pointer lock, or a fullscreen video, which renders no children. */
export function freePointer(isOperable: boolean): void {
  if (document.pointerLockElement) document.exitPointerLock();
  // The request fails only if the page has left fullscreen meanwhile.
  if (!isOperable && document.fullscreenElement) document.exitFullscreen().catch(() => {});
}

/** Returns the overlay that other views wait for. A view that the user requests there opens inside it. */
export function topOverlay(modal: Element | undefined): Element | undefined {
  const overlay = modal ?? (isBarred() ? barringPopup() : lightDismissForm()) ?? document.fullscreenElement ?? findBackdrop();
  return overlay && overlay !== document.documentElement && rendersChildren(overlay) ? overlay : undefined;
}
