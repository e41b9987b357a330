/**
 * On a phone, a page that is wider than the screen enlarges the window, to which fixed elements are positioned. With a
 * table of 900 px on a screen of 390 px, a toast in the right corner would be 510 px off the screen. Views therefore
 * keep a margin for each part of the window that the user cannot see.
 */
import type { Side } from "../content/payload.ts";
import { make } from "./dom.ts";

/** Returns the position of a fixed element with `left: 0`. On a right-to-left page, Chromium makes it negative. */
function measureLeftEdge(root: ShadowRoot): number {
  // A popover is positioned to the window even inside the app's transformed dialog.
  const probe = make("div", { class: "left-edge", popover: "manual" });
  root.append(probe);
  if (probe.isConnected) probe.showPopover?.();
  const { left } = probe.getBoundingClientRect();
  probe.remove();
  return left;
}

/** Returns how far the window extends beyond each edge of the screen, for the view in `root`. */
export function measureOffScreen({ offsetLeft, offsetTop, width, height }: VisualViewport, root: ShadowRoot): Record<Side, number> {
  // Media queries still get the screen's width.
  const isEnlarged = matchMedia(`(max-width: ${innerWidth - 2}px)`).matches;
  if (!isEnlarged) return { top: 0, right: 0, bottom: 0, left: 0 };
  const left = offsetLeft - measureLeftEdge(root);
  return { top: offsetTop, right: innerWidth - width - left, bottom: innerHeight - height - offsetTop, left };
}
