/**
 * The entry of `engage-picker.js`. A tour's author picks one or more elements, and uses their app in between. The
 * delivery then completes with the {@link Result}.
 */
import type { Delivery } from "../types.ts";
import { focused } from "../ui/host-page/target.ts";
import { ARROW_KEYS, CONTROLS, isPickable, parentOf, pointedAt, withWrapper } from "./elements.ts";
import { startRecorder } from "./recorder.ts";
import { chosenOf, describe, targetOf } from "./selector.ts";
import { type DerivedStop, deriveStops } from "./stops.ts";
import { createSheet, PAGE_CSS } from "./styles.ts";
import { createToolbar, type PickerState, selectedElement } from "./toolbar.ts";
import type { Pick, Walk } from "./walk.ts";

interface Result {
  /** The selector, the label and the page of the first pick. */
  readonly selector: string;
  readonly label: string | undefined;
  readonly page: string;
  readonly stops: readonly DerivedStop[];
}

/** The limits of an ack's data, and of a tour. */
const RESULT_BYTES_MAX = 4096;
const STOPS_MAX = 20;

const TOO_LONG = "The walk is too long with this element. Choose Browse and Finish, and pick the rest in another walk.";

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

/** Whether a key presses the focused control, and types nothing. */
const pressesControl = ({ key, repeat }: KeyboardEvent, control: Element): boolean =>
  !repeat && (key === "Enter" || key === " ") && control.matches(CONTROLS) && !control.matches(":read-write");

function resultOf(walk: Walk): Result {
  const { element, page } = walk.picks[0] as Pick;
  return { selector: element.target, label: element.label, page, stops: deriveStops(walk) };
}

const fits = (result: Result): boolean =>
  result.stops.length <= STOPS_MAX && new Blob([JSON.stringify(result)]).size <= RESULT_BYTES_MAX;

/** Runs the picker until the delivery ends or `stopped` aborts. `path` returns the app's current path. */
export function pick(delivery: Delivery, path: () => string, stopped: AbortSignal, user?: string): void {
  if (stopped.aborted || delivery.signal.aborted) return;
  const lifetime = new AbortController();
  const input = new AbortController();
  const pageSheet = createSheet(PAGE_CSS);
  const recorder = startRecorder({ window: delivery.window, path, user, signal: input.signal });
  const state: PickerState = { isBrowsing: !!(delivery.data as Partial<PickerState> | null)?.isBrowsing, recorder };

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
    state.selected = describe(element, recorder.author());
    state.error = undefined;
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
    Object.assign(state, { isBrowsing, hovered: undefined, selected: undefined, error: undefined });
    // The draft keeps the mode across page loads.
    void delivery.draft({ isBrowsing });
    update();
  }

  /** Returns the walk with the selected element, unless a tour cannot have that. */
  function walkWithSelected(): Walk | undefined {
    const description = state.selected && chosenOf(state.selected);
    const target = description && targetOf(description);
    if (!target) return undefined;
    const walk = recorder.walk({ element: description.element, target });
    if (fits(resultOf(walk))) return walk;
    state.error = recorder.pickCount() > 0 ? TOO_LONG : "The way to this element is too long. Cancel, and start on a closer page.";
    update();
    return undefined;
  }

  function addAndContinue(): void {
    const walk = walkWithSelected();
    if (!walk) return;
    recorder.keep(walk);
    setBrowsing(true);
  }

  function confirm(): void {
    const walk = state.selected ? walkWithSelected() : recorder.walk();
    if (!walk?.picks.length) return;
    const subject = walk.picks.length > 1 ? "Elements" : "Element";
    releasePage();
    toolbar.finish("Sending…");
    void delivery
      .complete(resultOf(walk))
      .then(() => toolbar.finish(`${subject} picked. Return to the Engage console.`))
      .catch((error: Error) => toolbar.finish(`${subject} not sent: ${error.message}`))
      .finally(() => setTimeout(close, FINAL_MESSAGE_MS));
    recorder.erase();
  }

  function cancel(): void {
    close();
    recorder.erase();
    void delivery.dismiss();
  }

  /** A single key must not discard earlier picks. */
  function leavePicking(): void {
    if (recorder.pickCount() > 0) setBrowsing(true);
    else cancel();
  }

  function record(event: Event): void {
    if (event instanceof KeyboardEvent) {
      const control = focused();
      if (control && pressesControl(event, control)) recorder.click(withWrapper(control), event);
      else recorder.interrupt();
    } else if (event instanceof PointerEvent && event.type === "pointerdown" && event.button === 0) {
      recorder.click(pointedAt(event), event);
    }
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
    } else if (key === "Escape") leavePicking();
    else if (event.altKey && event.code === "KeyR") toggleEachRow();
    else if (isInView(event)) return;
    else if (key === "Enter" && event.shiftKey) addAndContinue();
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
    if (state.isBrowsing && type !== "keyup") record(event);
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
  const actions = { setBrowsing, selectParent, toggleEachRow, addAndContinue, confirm, cancel, keydown };
  const toolbar = createToolbar(state, actions, lifetime.signal);
  document.adoptedStyleSheets = [...document.adoptedStyleSheets, pageSheet];
  update();
  for (const type of [...CANCELLED, ...STOPPED]) {
    addEventListener(type, intercept, { capture: true, signal: input.signal });
  }
  for (const signal of [stopped, delivery.signal]) signal.addEventListener("abort", close, { signal: lifetime.signal });
  const eraseIfOver = (): void => {
    if (/withdrawn|expired/.test(delivery.signal.reason)) recorder.erase();
  };
  delivery.signal.addEventListener("abort", eraseIfOver);
  // Lets the picker follow the author to another window.
  delivery.setVisible(false);
  void delivery.shown();
}
