/**
 * Draws the picker's toolbar and highlights. The host is an `engage-view`, so `isolateViews` hides its input from the
 * app, whose menus and dialogs therefore stay open.
 */
import { make } from "../ui/frame/dom.ts";
import { isOpenPopover } from "../ui/host-page/overlays.ts";
import { findAll } from "../ui/host-page/target.ts";
import { parentOf } from "./elements.ts";
import type { Recorder } from "./recorder.ts";
import { chosenOf, type Meanings, targetOf } from "./selector.ts";
import { createSheet, TOOLBAR_CSS } from "./styles.ts";

/** No event reports that the app has opened a dialog or replaced the page's content. */
const ATTACH_EVERY_MS = 100;

const NOT_STORED = "The browser's storage is blocked or full, so your picks and clicks are lost when a page loads.";

export interface PickerState {
  isBrowsing: boolean;
  hovered?: Element;
  selected?: Meanings;
  /** Why the selected element was not added. */
  error?: string;
  readonly recorder: Recorder;
}

export const selectedElement = ({ selected }: Readonly<PickerState>): Element | undefined =>
  selected && chosenOf(selected).element;

interface Actions {
  setBrowsing(isBrowsing: boolean): void;
  selectParent(): void;
  toggleEachRow(): void;
  addAndContinue(): void;
  confirm(): void;
  cancel(): void;
  keydown(event: KeyboardEvent): void;
}

interface Toolbar {
  /** Shows the current mode and selection. */
  update(): void;
  /** Replaces the controls with a message. */
  finish(message: string): void;
}

/** Outside a modal dialog the toolbar would be inert. Outside a popover, a click on it would close the popover. */
function attach(host: Element, overlay: HTMLElement): void {
  const isOpen = (one: Element): boolean => one.matches(":modal") || isOpenPopover(one);
  const parent = findAll('dialog,[popover=""],[popover=auto]').filter(isOpen).pop() ?? document.documentElement;
  if (host.parentNode !== parent) parent.append(host);
  if (!isOpenPopover(overlay)) overlay.showPopover?.();
}

function highlight(box: HTMLElement, element: Element | undefined): void {
  const bounds = element?.getBoundingClientRect();
  box.hidden = !bounds?.width;
  if (bounds) for (const name of ["left", "top", "width", "height"] as const) box.style[name] = `${bounds[name]}px`;
}

const button = (label: string, click: () => void, look?: string): HTMLElement =>
  make("button", { type: "button", class: look, click }, label);

/** Shows the toolbar until `signal` aborts. */
export function createToolbar(state: Readonly<PickerState>, actions: Actions, signal: AbortSignal): Toolbar {
  const pick = button("Pick", () => actions.setBrowsing(false));
  const browse = button("Browse", () => actions.setBrowsing(true));
  const parent = button("Select parent", actions.selectParent);
  const eachRow = button("Each row", actions.toggleEachRow);
  const cancel = button("Cancel", actions.cancel);
  const move = button("Move bar", () => bar.classList.toggle("top"));
  const add = button("Add and continue", actions.addAndContinue);
  const confirm = button("Confirm", actions.confirm, "primary");
  const modes = make("div", { class: "modes" }, pick, browse);
  const ways = make("div", { class: "buttons" }, cancel, add, confirm);
  const buttons = make("div", { class: "buttons" }, modes, eachRow, parent, move, ways);
  const status = make("div", { role: "status" });
  const keys = make("small", {});
  // A click leaves the focus in the app, because some menus close when they lose it.
  const listeners = { mousedown: (event: Event) => event.preventDefault(), keydown: actions.keydown };
  const bar: HTMLElement = make("section", { "aria-label": "Element picker", ...listeners }, status, buttons, keys);
  const hoveredBox = make("div", { class: "hovered" });
  const selectedBox = make("div", { class: "selected" });
  const overlay = make("div", { class: "overlay", popover: "manual", lang: "en", dir: "ltr" });
  overlay.append(hoveredBox, selectedBox, bar);
  const host = document.createElement("engage-view");
  const root = host.attachShadow({ mode: "open" });
  root.adoptedStyleSheets = [createSheet(TOOLBAR_CSS)];
  root.append(overlay);

  const follow = (): void => {
    highlight(hoveredBox, state.hovered);
    highlight(selectedBox, selectedElement(state));
    if (!signal.aborted) requestAnimationFrame(follow);
  };
  follow();
  attach(host, overlay);
  const timer = setInterval(() => attach(host, overlay), ATTACH_EVERY_MS);
  signal.addEventListener("abort", () => {
    clearInterval(timer);
    host.remove();
  });

  return {
    update() {
      const { isBrowsing, recorder } = state;
      const selected = state.selected && chosenOf(state.selected);
      eachRow.hidden = !state.selected?.eachRow;
      eachRow.setAttribute("aria-pressed", `${!!state.selected?.isEachRow}`);
      pick.setAttribute("aria-pressed", `${!isBrowsing}`);
      browse.setAttribute("aria-pressed", `${isBrowsing}`);
      parent.setAttribute("aria-disabled", `${!(selected && parentOf(selected.element))}`);
      const pickCount = recorder.pickCount();
      const target = selected && targetOf(selected);
      const canFinish = pickCount > 0 && !selected;
      parent.hidden = add.hidden = isBrowsing;
      add.setAttribute("aria-disabled", `${!target}`);
      confirm.setAttribute("aria-disabled", `${!target && !canFinish}`);
      confirm.textContent = canFinish ? "Finish" : "Confirm";
      const progress = pickCount > 0 ? `${pickCount} picked. ` : "";
      const instruction = isBrowsing
        ? "Click your way to the next element, as your users will. Then choose Pick."
        : "Click the element for this stop. Choose Browse to use your app first.";
      const warning = state.error ?? selected?.warning ?? (recorder.isStored() ? undefined : NOT_STORED);
      status.replaceChildren(
        selected ? make("code", {}, target?.target) : progress + instruction,
        make("p", { class: "warning" }, warning),
      );
      const rowKey = eachRow.hidden ? "" : " · Alt+R: each row";
      keys.textContent = isBrowsing
        ? "Alt+P: pick"
        : `Alt+P: browse · Tab, arrows: select${rowKey} · Shift+Enter: add · Enter: confirm`;
    },
    finish(message) {
      for (const part of [buttons, keys, hoveredBox, selectedBox]) part.remove();
      status.replaceChildren(message);
    },
  };
}
