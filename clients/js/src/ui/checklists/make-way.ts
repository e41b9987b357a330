/**
 * Keeps a checklist clear of the other views and the app's menus. It fits between banners, and hides for a tour and for
 * a view or menu that it would overlap.
 */
import { overlaps } from "../tours/card-position.ts";
import { findOverlays } from "../host-page/page-index.ts";

/** The checklists that were last placed without any other view or open menu on the page. */
const alone = new WeakSet<HTMLElement>();

/** Call it regularly while `element` is open. */
export function makeWay(element: HTMLElement, menus: readonly Element[]): void {
  const others: HTMLElement[] = [];
  for (const host of findOverlays("engage-view:not([inline])")) {
    const other = host.shadowRoot?.firstElementChild;
    if (other !== element && other?.matches(":is(.layer,.panel):not(.checklist)")) others.push(other as HTMLElement);
  }
  if (others.length || menus.length) alone.delete(element);
  else if (alone.has(element)) return;
  else alone.add(element);
  for (const slot of ["top", "bottom"]) {
    const banner = others.find((other) => other.classList.contains(slot));
    element.style.setProperty(`--${slot}-banner`, `${banner?.offsetHeight ?? 0}px`);
  }
  const box = element.getBoundingClientRect();
  // A tour's layer covers the whole window.
  const obstacles = [...others.filter((other) => !other.matches(".top,.bottom")), ...menus];
  const isInTheWay = obstacles.some((obstacle) => overlaps(box, obstacle.getBoundingClientRect()));
  element.classList.toggle("aside", isInTheWay);
}
