/**
 * Measures which part of an element the user can see, and scrolls the element into sight.
 */
import { closest } from "./target.ts";

/** A rectangle in viewport pixels. */
export type Box = DOMRect;

/** Space between a revealed element and the header or footer that covered it. */
const CLEARANCE = 16;

/** The most covers that are handled for one element, such as a header, a toolbar, a column and a footer. */
const COVERS_MAX = 4;

const styleOf = (element: Element, pseudo?: string): CSSStyleDeclaration => getComputedStyle(element, pseudo);
const boxOf = (element: Element): Box => element.getBoundingClientRect();
const areaOf = (box: Box | undefined): number => (box ? box.width * box.height : 0);
const scaleOf = (element: Element): number => boxOf(element).width / (element as HTMLElement).offsetWidth || 1;
export const isWithin = (inner: Element, outer: Element): boolean => !!closest(inner, (one) => one === outer);
const isOpaque = (element: Element): boolean => element.checkVisibility?.({ checkOpacity: true }) !== false;

const between = (left: number, top: number, right: number, bottom: number): Box | undefined =>
  right - left >= 1 && bottom - top >= 1 ? new DOMRect(left, top, right - left, bottom - top) : undefined;

const intersect = (a: Box | undefined, b: Box): Box | undefined =>
  a && between(Math.max(a.left, b.left), Math.max(a.top, b.top), Math.min(a.right, b.right), Math.min(a.bottom, b.bottom));

/** The viewport without scrollbars and the on-screen keyboard. Pinch zoom is ignored, since the user pans freely. */
export function viewport(): Box {
  const view = window.visualViewport;
  if (!view || view.scale > 1.01) return new DOMRect(0, 0, innerWidth, innerHeight);
  return new DOMRect(view.offsetLeft, view.offsetTop, view.width, view.height);
}

/** Returns the ancestors that clip an element, innermost first, and whether the element ignores page scrolling. */
function clippersOf(element: Element): [clippers: Element[], isFixed: boolean] {
  const { body, documentElement } = document;
  const clippers: Element[] = [];
  let position = "static";
  closest(element, (one) => {
    if (one === documentElement) return true;
    const style = styleOf(one);
    if (style.display === "contents") return false;
    if (one !== element) {
      // A positioned element escapes all ancestors below its containing block.
      const holdsFixed =
        [style.transform, style.translate, style.scale, style.filter, style.perspective].some((value) => value && value !== "none") ||
        /paint|layout|strict|content|transform/.test(style.contain + style.willChange);
      if (!holdsFixed && (position === "fixed" || (position === "absolute" && style.position === "static"))) return false;
      // The body's `overflow` applies to the viewport, unless the root has its own.
      const isViewport = one === body && styleOf(documentElement).overflow === "visible";
      if (style.overflow !== "visible" && style.display !== "inline" && !isViewport) clippers.push(one);
    }
    position = style.position;
    // The top layer escapes all ancestors.
    return one.matches(":is(:modal, :popover-open)");
  });
  return [clippers, position === "fixed"];
}

/** Returns the box to which an ancestor clips, grown by the given distances in the ancestor's own pixels. */
function clipOf(clipper: Element, growX = 0, growY = 0): Box {
  const { overflowX, overflowY } = styleOf(clipper);
  const { left, top, width, height } = boxOf(clipper);
  const scale = scaleOf(clipper);
  const [x, y] = [overflowX === "visible" ? 1e7 : growX * scale, overflowY === "visible" ? 1e7 : growY * scale];
  return new DOMRect(left - x, top - y, width + 2 * x, height + 2 * y);
}

/** Returns the part of the viewport in which an element's ancestors let it paint. */
export const paintableArea = (element: Element): Box | undefined =>
  clippersOf(element)[0].reduce<Box | undefined>((box, clipper) => intersect(box, clipOf(clipper)), viewport());

const clippedBox = (element: Element): Box | undefined => intersect(paintableArea(element), boxOf(element));

const hasFill = ({ backgroundColor, backgroundImage, backdropFilter }: CSSStyleDeclaration): boolean =>
  !/^rgba\(.*, 0\)$|\/ 0\)$/.test(backgroundColor) || backgroundImage !== "none" || (backdropFilter || "none") !== "none";

/** Lists the elements at a point, topmost first, including those inside open shadow roots. */
export const stackAt = (x: number, y: number, root: Document | ShadowRoot = document): Element[] =>
  root
    .elementsFromPoint(x, y)
    .filter((one) => one.getRootNode() === root)
    .flatMap((one) => (one.shadowRoot ? [...stackAt(x, y, one.shadowRoot), one] : [one]));

/** Returns the boxes of the elements that are painted over `target` at a point. */
function coversAt(target: Element, x: number, y: number): Box[] {
  const stack = stackAt(x, y);
  const depth = stack.findIndex((one) => isWithin(one, target));
  // Hit testing skips a target that has `pointer-events: none`. Then only bars that stay on screen count as covers.
  const isBar = (one: Element): boolean =>
    !!closest(one, (bar) => /fixed|sticky/.test(styleOf(bar).position) && !isWithin(target, bar));
  const above = depth < 0 ? stack.slice(0, Math.max(0, stack.findIndex((one) => isWithin(target, one)))).filter(isBar) : stack.slice(0, depth);
  const isPainted = (one: Element): boolean =>
    one.matches("img,video,canvas,iframe") ||
    (hasFill(styleOf(one)) && !isWithin(target, one)) ||
    ["::before", "::after"].some((name) => {
      const style = styleOf(one, name);
      return style.content !== "none" && /absolute|fixed/.test(style.position) && hasFill(style);
    });
  const isTour = (one: Element): boolean => !!one.closest(".layer") && (one.getRootNode() as ShadowRoot).host?.localName === "engage-view";
  return above.filter((one) => !isTour(one) && isOpaque(one) && isPainted(one)).map(boxOf);
}

/** Finds an element that covers `box` from side to side. Smaller ones, such as badges and icons, hide too little. */
function findCover(target: Element, box: Box | undefined): Box | undefined {
  if (!box) return undefined;
  const { left, top, right, bottom, width, height } = box;
  const [x, y] = [left + width / 2, top + height / 2];
  const points: [number, number][] = [[x, top + 1], [x, bottom - 1], [left + 1, y], [right - 1, y], [x, y]];
  const spans = (cover: Box): boolean => {
    const part = intersect(box, cover);
    return !!part && (part.width > width * 0.9 || part.height > height * 0.9);
  };
  return points.flatMap((point) => coversAt(target, ...point)).find(spans);
}

/** Returns the largest part of an element that is on screen, unclipped and uncovered. */
export function visibleBox(element: Element): Box | undefined {
  // A styled checkbox or file picker is a transparent input over its drawing.
  if (!isOpaque(element) && !(element.matches("input,select") && isOpaque(element.parentElement ?? element))) return undefined;
  let box = clippedBox(element);
  for (let count = 0; box && count < COVERS_MAX; count++) {
    const cover = findCover(element, box);
    if (!cover) break;
    const { left, top, right, bottom } = box;
    const rests = [
      between(left, cover.bottom, right, bottom),
      between(left, top, right, cover.top),
      between(cover.right, top, right, bottom),
      between(left, top, cover.left, bottom),
    ];
    box = rests.sort((a, b) => areaOf(b) - areaOf(a))[0];
  }
  return box;
}

/**
 * Rates whether scrolling can bring an element on screen:
 * - 0: no, as in a closed drawer or a collapsed section;
 * - 1: perhaps, because it is transparent or only a script can scroll to it;
 * - 2: yes.
 */
export function reachOf(element: Element): number {
  const [clippers, isFixed] = clippersOf(element);
  let box: Box | undefined = boxOf(element);
  let reach = isOpaque(element) ? 2 : 1;
  for (const clipper of clippers) {
    const clip = clipOf(clipper);
    const range = clipOf(clipper, clipper.scrollWidth - clipper.clientWidth, clipper.scrollHeight - clipper.clientHeight);
    if (!areaOf(clip) || !intersect(box, range)) return 0;
    const part = intersect(box, clip);
    if (!part && !/auto|scroll/.test(styleOf(clipper).overflow)) reach = 1;
    box = part ?? clip;
  }
  if (intersect(box, viewport())) return reach;
  const { scrollWidth, scrollHeight, clientWidth } = document.scrollingElement ?? document.documentElement;
  const start = styleOf(document.body).direction === "rtl" ? clientWidth - scrollWidth : 0;
  if (isFixed || !intersect(box, new DOMRect(start - scrollX, -scrollY, scrollWidth, scrollHeight))) return 0;
  // A page that hides its horizontal overflow usually keeps a closed drawer there.
  return box.left >= innerWidth || box.right <= 0 ? 1 : reach;
}

/** Scrolls to an element that is partly off screen or clipped. An element in full view never moves the page. */
export function scrollToward(element: Element, behavior: ScrollBehavior): void {
  const box = boxOf(element);
  const isWhole = (part: Box | undefined): boolean => !!part && part.width > box.width - 2 && part.height > box.height - 2;
  if (isWhole(clippedBox(element))) return;
  const view = viewport();
  const isInView = box.top >= view.top - 1 && box.bottom <= view.bottom + 1;
  element.scrollIntoView({ block: isInView ? "nearest" : box.height > view.height ? "start" : "center", inline: "nearest", behavior });
}

/** Scrolls an element out from under sticky headers, footers and columns. A scroll that does not help is undone. */
export function uncover(element: Element): void {
  const page = document.scrollingElement ?? document.documentElement;
  const currentCover = (): Box | undefined => findCover(element, clippedBox(element));
  // The top counts extra, so that an element taller than the viewport starts below the header.
  const score = (): number => {
    const part = visibleBox(element);
    return areaOf(part) * (part && part.top < boxOf(element).top + 1 ? 1.5 : 1);
  };
  const escapes: ((box: Box, cover: Box) => [x: number, y: number])[] = [
    (box, cover) => [0, box.top - cover.bottom - CLEARANCE],
    (box, cover) => [0, box.bottom - cover.top + CLEARANCE],
    (box, cover) => [box.left - cover.right - CLEARANCE, 0],
    (box, cover) => [box.right - cover.left + CLEARANCE, 0],
  ];
  const helps = (scroller: Element, escapeFrom: (typeof escapes)[number]): boolean => {
    const [before, left, top] = [score(), scroller.scrollLeft, scroller.scrollTop];
    const scale = scroller === page ? 1 : scaleOf(scroller);
    // Bars may be stacked, so the element can pass under several before it appears.
    for (let count = 0; count < COVERS_MAX; count++) {
      const cover = currentCover();
      if (!cover) break;
      const [x, y] = escapeFrom(boxOf(element), cover);
      scroller.scrollBy({ left: x / scale, top: y / scale, behavior: "instant" });
      if (score() > before * 1.01) return true;
    }
    scroller.scrollTo({ left, top, behavior: "instant" });
    return false;
  };
  const scrollers = [...clippersOf(element)[0], page];
  for (let count = 0; count < COVERS_MAX && currentCover(); count++) {
    if (!scrollers.some((scroller) => escapes.some((escapeFrom) => helps(scroller, escapeFrom)))) return;
  }
}
