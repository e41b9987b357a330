/**
 * The entry of `engage-picker.js`. A tour's author selects an element, and the delivery completes with
 * `{selector, page}`. If a label can replace the selector's position, the result also has `label` and its `target`.
 * `records` lists the segments of `page` that probably name the author's records.
 */
import type { Delivery } from "../types.ts";
import { focused } from "../ui/host-page/target.ts";
import { barePath, isHashRoute } from "../ui/content/where.ts";
import { recogniseAuthor } from "./author.ts";
import {
  ARROW_KEYS,
  isPickable,
  parentOf,
  pathOf,
  pointedAt,
  readLinks,
  readNavigations,
  withWrapper,
} from "./elements.ts";
import { segmentsBelowNavigation } from "./navigation.ts";
import { chosenOf, describe } from "./selector.ts";
import { createSheet, PAGE_CSS } from "./styles.ts";
import { createToolbar, type PickerState, selectedElement } from "./toolbar.ts";

/** While picking, these events neither reach the app nor have their default action. */
const CANCELLED = ["pointerdown", "pointerup", "mousedown", "mouseup", "click", "dblclick", "auxclick"];

/** These keep their default action. The app would open or close its menus on them. */
const STOPPED = [
  ...["move", "over", "out", "enter", "leave"].flatMap((name) => [`pointer${name}`, `mouse${name}`]),
  ...["touchstart", "touchend", "contextmenu", "keydown", "keyup", "focusin", "focusout"],
];

const FINAL_MESSAGE_MS = 4000;

/** Closes the latest picker, which may still show its final message. */
let closeLatest: (() => void) | undefined;

const isInView = (event: Event): boolean =>
  event.composedPath().some((target) => (target as Element).localName === "engage-view");

/**
 * Returns a `where` pattern for this page, without queries, which may hold private values. Unlike `$page`, it keeps the
 * rest of a hash route, because a shortened pattern would not match.
 */
const wherePatternOf = (path: string): string => barePath(path) + (isHashRoute(path) ? "" : (/^#!?\/[^?]*/.exec(location.hash)?.[0] ?? ""));

/** Runs the picker until the delivery ends or `stopped` aborts. `path` returns the app's current path. */
export function pick(delivery: Delivery, path: () => string, stopped: AbortSignal, user?: string): void {
  if (stopped.aborted || delivery.signal.aborted) return;
  const lifetime = new AbortController();
  const input = new AbortController();
  const pageSheet = createSheet(PAGE_CSS);
  const state: PickerState = { isBrowsing: !!(delivery.data as Partial<PickerState> | null)?.isBrowsing };

  function releasePage(): void {
    input.abort();
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter((sheet) => sheet !== pageSheet);
  }

  function close(): void {
    releasePage();
    lifetime.abort();
  }

  function update(): void {
    pageSheet.disabled = state.isBrowsing;
    toolbar.update();
  }

  function select(element: Element | null | undefined): void {
    if (!element || !isPickable(element)) return;
    const page = wherePatternOf(path());
    const author = recogniseAuthor({ user, path: page, links: readLinks() });
    // Links have the browser's address, which the app's `path` may shorten.
    const names = new Set([...author.records, ...segmentsBelowNavigation(pathOf(location), readNavigations())]);
    const records = [...names].filter((name) => author.segments.includes(name));
    state.selected = { page, records, ...describe(element, author) };
    update();
  }

  function toggleEachRow(): void {
    if (state.selected) state.selected = { ...state.selected, isEachRow: !state.selected.isEachRow };
    update();
  }

  function selectFocused(): void {
    const element = focused();
    select(element && withWrapper(element));
  }

  function setBrowsing(isBrowsing: boolean): void {
    Object.assign(state, { isBrowsing, hovered: undefined, selected: undefined });
    // The draft keeps the mode across page loads.
    void delivery.draft({ isBrowsing });
    update();
  }

  function confirm(): void {
    if (!state.selected) return;
    const { page, records } = state.selected;
    const { selector, labelled } = chosenOf(state.selected);
    if (!selector) return;
    releasePage();
    toolbar.finish("Sending…");
    void delivery
      .complete({ selector, page, ...labelled, ...(records.length > 0 && { records }) })
      .then(() => toolbar.finish("Element picked. Return to the Engage console."))
      .catch((error: Error) => toolbar.finish(`The element was not sent: ${error.message}`))
      .finally(() => setTimeout(close, FINAL_MESSAGE_MS));
  }

  function cancel(): void {
    close();
    void delivery.dismiss();
  }

  function keydown(event: KeyboardEvent): void {
    const { key } = event;
    const move = ARROW_KEYS[key];
    const isForBrowser = event.ctrlKey || event.metaKey || /^(Tab|Page.+|F\d+)$/.test(key);
    if (event.altKey && event.code === "KeyP") {
      setBrowsing(!state.isBrowsing);
      if (!state.isBrowsing) selectFocused();
    } else if (state.isBrowsing || isForBrowser) return;
    else if (move) {
      const next = move(selectedElement(state) ?? document.body);
      next?.scrollIntoView({ block: "nearest", behavior: "instant" });
      select(next);
    } else if (key === "Escape") cancel();
    else if (event.altKey && event.code === "KeyR") toggleEachRow();
    else if (isInView(event)) return;
    else if (key === "Enter") confirm();
    event.preventDefault();
    event.stopImmediatePropagation();
  }

  function intercept(event: Event): void {
    const { type } = event;
    if (isInView(event)) {
      state.hovered = undefined;
      return;
    }
    if (type === "keydown") keydown(event as KeyboardEvent);
    if (state.isBrowsing) return;
    event.stopImmediatePropagation();
    if (CANCELLED.includes(type)) event.preventDefault();
    if (type === "pointermove") state.hovered = pointedAt(event as PointerEvent);
    // A disabled control gets no click event.
    if (type === "pointerup") select(pointedAt(event as PointerEvent));
    if (type === "keyup" && (event as KeyboardEvent).key === "Tab") selectFocused();
  }

  closeLatest?.();
  closeLatest = close;
  const selectParent = (): void => select(state.selected && parentOf(chosenOf(state.selected).element));
  const actions = { setBrowsing, selectParent, toggleEachRow, confirm, cancel, keydown };
  const toolbar = createToolbar(state, actions, lifetime.signal);
  document.adoptedStyleSheets = [...document.adoptedStyleSheets, pageSheet];
  update();
  for (const type of [...CANCELLED, ...STOPPED]) {
    addEventListener(type, intercept, { capture: true, signal: input.signal });
  }
  for (const signal of [stopped, delivery.signal]) signal.addEventListener("abort", close, { signal: lifetime.signal });
  // Lets the picker follow the author to another window.
  delivery.setVisible(false);
  void delivery.shown();
}
