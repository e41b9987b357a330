/**
 * Positions a tour's card and ring.
 */
import { type Layout, positionCard } from "./card-position.ts";
import { type Box, paintableArea, viewport } from "../host-page/sight.ts";

/** Distances in pixels: from the card to the viewport edge, and from ring to target. */
const [EDGE, RING] = [12, 6];

/** In a lower area, the card's buttons would leave no room for its text, so the whole card scrolls. */
const CRAMPED_HEIGHT = 200;

/** Puts the card where {@link positionCard} decides, and the ring around `highlight` or out of sight. */
export function place(card: HTMLElement, ring: HTMLElement, layout: Pick<Layout, "target" | "side" | "popup" | "controls">, highlight?: Box): void {
  const layer = card.parentElement as HTMLElement;
  const origin = layer.getBoundingClientRect();
  // Boxes are measured in viewport pixels, but the page's CSS `zoom` scales the lengths that are set here.
  const scale = origin.width / layer.offsetWidth || 1;
  const px = (length: number): string => `${length / scale}px`;
  // Without the Popover API, the layer cannot escape a transformed dialog, so the card must fit into that dialog.
  const view = paintableArea(layer) ?? viewport();
  card.classList.toggle("cramped", view.height < CRAMPED_HEIGHT);
  card.style.maxWidth = px(view.width - 2 * EDGE);
  card.style.maxHeight = px(view.height - 2 * EDGE);

  const [width, height] = [card.offsetWidth * scale, card.offsetHeight * scale];
  const bounds = { left: view.left + EDGE, top: view.top + EDGE, right: view.right - EDGE, bottom: view.bottom - EDGE };
  const { left, top } = positionCard({ ...layout, width, height, bounds });
  card.style.left = px(left - origin.left);
  card.style.top = px(top - origin.top);

  // The ring's shadow dims the page, so the ring is moved away instead of being hidden.
  const box = highlight ?? new DOMRect(-99, -99, 0, 0);
  ring.style.left = px(box.left - RING - origin.left);
  ring.style.top = px(box.top - RING - origin.top);
  ring.style.width = px(box.width + 2 * RING);
  ring.style.height = px(box.height + 2 * RING);
}
