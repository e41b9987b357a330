/**
 * Moves the page down to make room for a banner, including fixed and sticky headers and full-height layouts.
 *
 * Offsets are applied as finished animations. These add to the app's own values, change no attribute that a framework
 * manages, and are allowed by any Content Security Policy.
 */

/** The number of points across the window at which the page is probed for headers and sidebars. */
const COLUMNS = 12;

export interface Push {
  /** Makes room for the banner's current height, and moves headers that appeared since the last call. */
  update(): void;
  /** Restores the page. */
  release(): void;
}

const parentOf = (element: Element): Element | undefined =>
  element.assignedSlot ?? element.parentElement ?? (element.getRootNode() as ShadowRoot).host;

/** The elements at a point, including those in open shadow roots. */
const elementsAt = (x: number, y: number, root: Document | ShadowRoot = document): Element[] =>
  root
    .elementsFromPoint(x, y)
    .filter((element) => element.getRootNode() === root && element.localName !== "engage-view")
    .flatMap((element) => [element, ...(element.shadowRoot ? elementsAt(x, y, element.shadowRoot) : [])]);

export function createPush(banner: HTMLElement): Push {
  const page = document.documentElement;
  const offsets = new Map<Element, Animation[]>();
  let height = 0;
  /** The lower edge of the banner and of the fixed headers below it. */
  let edge = 0;
  /** The banner's height at the end of the last update. */
  let lastHeight = 0;
  /** Whether the current update has moved or shortened a full-height layout. */
  let hasChangedLayout = false;

  const apply = (element: Element, styles: Keyframe, composite: CompositeOperation): void => {
    const animation = element.animate([styles, styles], { fill: "forwards", composite });
    animation.persist();
    offsets.set(element, [...(offsets.get(element) ?? []), animation]);
  };

  const restore = (element: Element): void => {
    for (const animation of offsets.get(element) ?? []) animation.cancel();
    offsets.delete(element);
  };

  const reset = (): void => {
    for (const element of [...offsets.keys()]) restore(element);
    height = edge = 0;
  };

  /** `isScrolled`: an ancestor scrolls the element. `isStretched`: an ancestor's `min-height` may set its height. */
  const move = (element: Element, isScrolled: boolean, isStretched: boolean): void => {
    const { position, top } = getComputedStyle(element);
    const box = element.getBoundingClientRect();
    const isTall = box.height > innerHeight / 2;
    const isPageAbsolute = position === "absolute" && (element as HTMLElement).offsetParent === document.body;
    const y = box.top + (isPageAbsolute ? scrollY : 0);
    if (position === "sticky" && !isScrolled && Number.parseFloat(top) < height) {
      apply(element, { top: `${height}px` }, "add");
    } else if ((position === "fixed" || isPageAbsolute) && y > -1 && y < (isTall ? edge : height) - 1) {
      apply(element, { marginTop: `${height}px` }, "add");
      hasChangedLayout ||= isTall;
      if (!isTall && box.width > innerWidth / 2) edge = Math.max(edge, y + box.height + height);
    }
    if (Math.abs(box.height - innerHeight) < 1 && (!isStretched || offsets.has(element))) {
      apply(element, { maxHeight: `calc(100dvh - ${height}px)` }, "replace");
      hasChangedLayout = true;
    }
  };

  /**
   * Some apps lay out their panels by script, whenever the window is resized. Others close their menus or redraw then,
   * so only a change of the banner fires the event, and never an element that the page adds later.
   */
  const notifyApp = (): void => {
    const isDue = height !== lastHeight && (lastHeight > 0 || hasChangedLayout);
    lastHeight = height;
    hasChangedLayout = false;
    if (isDue) dispatchEvent(new Event("resize"));
  };

  const probe = (y: number, visited: Set<Element>): void => {
    for (let column = 0; column <= COLUMNS; column++) {
      for (const found of elementsAt(1 + ((page.clientWidth - 2) * column) / COLUMNS, y)) {
        if (visited.has(found)) continue;
        const chain: Element[] = [];
        for (let at: Element | undefined = found; at && at !== page; at = parentOf(at)) chain.unshift(at);
        let [isScrolled, isStretched] = [false, false];
        // Outermost first: moving an element also moves its descendants.
        for (const element of chain) {
          const { overflowY, minHeight } = getComputedStyle(element);
          isStretched ||= Number.parseFloat(minHeight) >= innerHeight - 1;
          if (!visited.has(element) && !offsets.has(element)) move(element, isScrolled, isStretched);
          visited.add(element);
          isScrolled ||= element !== document.body && /auto|scroll|hidden/.test(overflowY);
        }
      }
    }
  };

  const update = (): void => {
    if (banner.offsetHeight !== height) {
      reset();
      height = edge = banner.offsetHeight;
      if (!height) return;
      apply(page, { paddingTop: `${height}px`, scrollPaddingTop: `${height}px` }, "add");
      apply(page, { boxSizing: "border-box", "--engage-banner-height": `${height}px` }, "replace");
    }
    for (const element of [...offsets.keys()]) if (!element.isConnected) restore(element);
    // Under an overlay the page is not hit, and the overlay itself must stay where it is.
    if (!height || getComputedStyle(banner).visibility !== "visible") return;
    const visited = new Set<Element>();
    for (const y of [1, height - 1, height + 1]) probe(y, visited);
    if (edge > height) probe(edge + 1, visited);
  };

  addEventListener("beforeprint", reset);
  return {
    update() {
      update();
      notifyApp();
    },
    release() {
      removeEventListener("beforeprint", reset);
      reset();
      notifyApp();
    },
  };
}
