/**
 * Moves an urgent message out of the way of the survey in which the user is typing. It moves as rarely as possible,
 * because the user may be about to click it.
 */

const GAP_PX = 12;

/** A distance from the panel's own place. */
interface Shift {
  readonly x: number;
  readonly y: number;
}

const NO_SHIFT: Shift = { x: 0, y: 0 };

export interface Mover {
  /** Keeps the panel on the screen and clear of `obstacle`. Returns false if there is no such place. */
  avoid(obstacle: Element | undefined): boolean;
  /** Returns the panel to its own place. */
  reset(): void;
}

/** The part of the window that a phone's keyboard leaves. */
function visibleArea(): DOMRect {
  const { offsetLeft = 0, offsetTop = 0, width = innerWidth, height = innerHeight } = window.visualViewport ?? {};
  return new DOMRect(offsetLeft, offsetTop, width, height);
}

const shifted = (box: DOMRect, { x, y }: Shift): DOMRect => new DOMRect(box.x + x, box.y + y, box.width, box.height);

const overlaps = (one: DOMRect, other: DOMRect): boolean =>
  one.left < other.right && other.left < one.right && one.top < other.bottom && other.top < one.bottom;

const isInside = (box: DOMRect, area: DOMRect): boolean =>
  box.left > area.left - 1 && box.right < area.right + 1 && box.top > area.top - 1 && box.bottom < area.bottom + 1;

/** The places at either side of the obstacle, and at the top and the bottom of the screen. */
function shiftsAround(own: DOMRect, obstacle: DOMRect, area: DOMRect): Shift[] {
  const isFullWidth = own.left < area.left + 1;
  const marginPx = isFullWidth ? 0 : GAP_PX;
  return [
    { x: obstacle.left - GAP_PX - own.right, y: 0 },
    { x: obstacle.right + GAP_PX - own.left, y: 0 },
    { x: 0, y: area.top + marginPx - own.top },
    { x: 0, y: area.bottom - marginPx - own.bottom },
  ];
}

export function createMover(panel: HTMLElement): Mover {
  let current = NO_SHIFT;

  const moveTo = (shift: Shift): void => {
    current = shift;
    panel.style.translate = shift === NO_SHIFT ? "" : `${shift.x}px ${shift.y}px`;
  };

  /** Returns the panel's box without its shift, and without the animation of its arrival. */
  const measureOwnPlace = (): DOMRect => {
    const animation = new DOMMatrix(getComputedStyle(panel).transform);
    return shifted(panel.getBoundingClientRect(), { x: -current.x, y: -current.y - animation.f });
  };

  return {
    reset: () => moveTo(NO_SHIFT),
    avoid(obstacle) {
      if (!obstacle && current === NO_SHIFT) return true;
      const own = measureOwnPlace();
      const area = visibleArea();
      const taken = obstacle?.getBoundingClientRect();
      const isFree = (shift: Shift): boolean => {
        const box = shifted(own, shift);
        return (shift === NO_SHIFT || isInside(box, area)) && !(taken && overlaps(box, taken));
      };
      const shift = [current, NO_SHIFT, ...(taken ? shiftsAround(own, taken, area) : [])].find(isFree);
      moveTo(shift ?? NO_SHIFT);
      return !!shift;
    },
  };
}
