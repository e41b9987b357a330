/**
 * Decides where a tour's card goes. All lengths are viewport pixels.
 */
import type { Side } from "../content/payload.ts";

export interface Area {
  readonly left: number;
  readonly top: number;
  readonly right: number;
  readonly bottom: number;
}

interface Point {
  readonly left: number;
  readonly top: number;
}

export interface Control {
  readonly area: Area;
  readonly isButton: boolean;
}

export interface Layout {
  readonly width: number;
  readonly height: number;
  /** The card stays inside this area. */
  readonly bounds: Area;
  readonly target?: Area | undefined;
  readonly side?: Side | undefined;
  /** The target's open list. */
  readonly popup?: Area | undefined;
  /** The controls of the app's dialog, if the card is in one and has no target. */
  readonly controls?: readonly Control[] | undefined;
}

/** The distance from the card to the target. */
const GAP = 14;

const SIDES: readonly Side[] = ["bottom", "top", "right", "left"];

export const overlaps = (one: Area, other: Area): boolean =>
  one.left < other.right && other.left < one.right && one.top < other.bottom && other.top < one.bottom;

const union = (one: Area, other: Area): Area => ({
  left: Math.min(one.left, other.left),
  top: Math.min(one.top, other.top),
  right: Math.max(one.right, other.right),
  bottom: Math.max(one.bottom, other.bottom),
});

const areaAt = ({ left, top }: Point, width: number, height: number): Area => ({ left, top, right: left + width, bottom: top + height });

/** Returns the place that covers the fewest of a dialog's buttons, and then of its fields. The edges come first. */
function besideControls({ width, height, bounds }: Layout, centered: Point, controls: readonly Control[]): Point {
  const lefts = [centered.left, Math.max(bounds.right - width, bounds.left), bounds.left];
  const tops = [Math.max(bounds.bottom - height, bounds.top), bounds.top, centered.top];
  const places = tops.flatMap((top) => lefts.map((left) => ({ left, top })));
  const rated = places.map((point) => {
    const covered = controls.filter(({ area }) => overlaps(area, areaAt(point, width, height)));
    return { point, buttonCount: covered.filter(({ isButton }) => isButton).length, controlCount: covered.length };
  });
  rated.sort((one, other) => one.buttonCount - other.buttonCount || one.controlCount - other.controlCount);
  return rated[0]?.point ?? centered;
}

/**
 * Returns the card's position: on the first side where it fits and leaves the target's list free, or else at an edge of
 * the window. Without a target, the card is centered, unless it is in a dialog.
 */
export function positionCard(layout: Layout): Point {
  const { width, height, bounds, target, side, popup, controls } = layout;
  const [maxLeft, maxTop] = [bounds.right - width, bounds.bottom - height];
  const { left, top, right, bottom } = target ?? bounds;
  const centered = {
    left: Math.max(bounds.left, Math.min((left + right - width) / 2, maxLeft)),
    top: Math.max(bounds.top, Math.min((top + bottom - height) / 2, maxTop)),
  };
  if (!target) return controls?.length ? besideControls(layout, centered, controls) : centered;

  const beside = (area: Area): Point[] => {
    const places: Record<Side, [fits: boolean, Point]> = {
      bottom: [area.bottom + GAP <= maxTop, { ...centered, top: Math.max(area.bottom + GAP, bounds.top) }],
      top: [area.top - GAP - height >= bounds.top, { ...centered, top: Math.min(area.top - GAP - height, maxTop) }],
      right: [area.right + GAP <= maxLeft, { ...centered, left: Math.max(area.right + GAP, bounds.left) }],
      left: [area.left - GAP - width >= bounds.left, { ...centered, left: Math.min(area.left - GAP - width, maxLeft) }],
    };
    const order = [...SIDES.filter((one) => one === side), ...SIDES];
    return order.map((one) => places[one]).flatMap(([fits, point]) => (fits ? point : []));
  };
  const atBottom = { ...centered, top: Math.max(maxTop, bounds.top) };
  const usual = beside(target);
  const isFree = (point: Point): boolean => {
    const card = areaAt(point, width, height);
    return !!popup && !overlaps(card, popup) && !overlaps(card, target);
  };
  const free = popup && [...usual, ...beside(union(target, popup)), atBottom, { ...centered, top: bounds.top }].find(isFree);
  return free ?? usual[0] ?? atBottom;
}
