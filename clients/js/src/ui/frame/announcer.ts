/**
 * Tells screen readers about a view that appears without taking the focus.
 */
import { make } from "./dom.ts";
import { createHost, type Panel } from "./panel.ts";

/** A screen reader misses text that is added together with its live region, and finds text twice if it stays there. */
const INSERT_AFTER_MS = 100;
const REMOVE_AFTER_MS = 10_000;

/** Returns the live region's host, which the caller adds to the page, and a function that announces a panel. */
export function createAnnouncer(): readonly [host: HTMLElement, announce: (panel: Panel) => void] {
  const [host, root] = createHost();
  const status = make("div", { class: "status", role: "status", "aria-atomic": "false" });
  root.append(status);
  const announce = ({ element }: Panel): void => {
    // Nothing outside a modal dialog is announced.
    const place = (element.getRootNode() as ShadowRoot).host.parentNode;
    if (place && place !== host.parentNode) place.append(host);
    const words = [...element.querySelectorAll("h2, .head p, .body p")].map((part) => part.textContent).filter(Boolean);
    const announcement = make("p", {}, words.join(". "));
    setTimeout(() => status.append(announcement), INSERT_AFTER_MS);
    setTimeout(() => announcement.remove(), REMOVE_AFTER_MS);
  };
  return [host, announce];
}
