/**
 * The element in which a view stands: out of reach of the page's styles, above all that the page shows, and in its slot.
 */
import { createMover, type Mover } from "./beside.ts";
import { readCaret, restoreCaret, type Caret } from "./caret.ts";
import { heading, listen, make, STEP_EVENT } from "./dom.ts";
import { createLock, type Lock } from "./lock.ts";
import { measureOffScreen } from "./off-screen.ts";
import { isOpenPopover } from "../host-page/overlays.ts";
import type { Slot, Theme } from "../content/payload.ts";
import { createPush, type Push } from "../host-page/push.ts";
import { focused } from "../host-page/target.ts";
import { createGuard, isComposing } from "./slips.ts";
import type { Speech } from "../content/speech.ts";
import { sheet } from "./styles.ts";
import { applyTheme } from "./theme.ts";
import { focusTargetOf, interruptTyping, noteLostFocus, resumeTyping } from "./typing.ts";

export interface Panel {
  /** The views draw into it. */
  readonly element: HTMLElement;
  readonly isOpen: boolean;
  readonly lock: Lock;
  readonly mover: Mover;
  /** Returns the parent for a view that must be usable beside this one, if this one makes the page inert. */
  parentForNeighbour(): Element | undefined;
  /** Makes a modal an `alertdialog`. */
  markUrgent(): void;
  /** Puts it on the screen, or back on it, in `parent`; does nothing where it stands there. */
  open(parent: Element): void;
  close(): void;
  setTheme(theme: Theme | undefined): void;
  /** Hides an open panel while the app needs the screen. Its content and the room made for it are kept. */
  setHidden(isHidden: boolean): void;
  /** Sets whether an open panel pushes the page down. Call it regularly, because the page's headers change. */
  setPushing(isPushing: boolean): void;
  /** Whether the panel is on screen, uncovered and not inert. */
  isOperable(): boolean;
  /** Ignores clicks briefly, because the content changed without the user's doing. */
  guard(): void;
}

/** Keys and what is typed are for whoever has the focus, not for the app's shortcuts, and no focus trap of the app is to take the focus back. */
const OURS = ["keydown", "keypress", "keyup", "input", "focusin"];

/** The app's scroll lock would cancel these. */
const SCROLLING = ["wheel", "touchmove"];

const VIEWPORT_EVENTS = ["resize", "scroll"];

/** An element with a shadow root of its own, in which the page's styles have no say. */
export function createHost(): readonly [HTMLElement, ShadowRoot] {
  const host = document.createElement("engage-view");
  const root = host.attachShadow({ mode: "open" });
  root.adoptedStyleSheets = [sheet()];
  for (const name of [...OURS, ...SCROLLING]) host.addEventListener(name, (event) => event.stopPropagation(), { passive: true });
  return [host, root];
}

/** Only what stands in the center blocks the page; a tour goes around in it. `isInline`: it stands where it is put, and is on top of nothing. `drawn` is called when it becomes visible. */
export function createPanel(slot: Slot | "tour" | "checklist", { lang, dir }: Speech, isInline: boolean, escaped: () => void, drawn = (): void => {}): Panel {
  const [host, root] = createHost();
  const isModal = slot === "center" && !isInline;
  const names = slot === "tour" ? { class: "layer", role: "dialog" } : { class: `panel ${slot}`, part: `panel ${slot}` };
  const element: HTMLElement = make(isModal ? "dialog" : "section", { ...names, lang, dir, "aria-labelledby": "title", popover: !isModal && !isInline && "manual" });
  const lock = createLock(element);
  const mover = createMover(element);
  const sight = window.visualViewport;
  let isOpen = false;
  /** Where the focus was before it came in here. */
  let outside: HTMLElement | null = null;
  let caret: Caret | undefined;
  let theme: Theme | undefined;
  let push: Push | undefined;
  let fittedWidth = 0;
  /** The visible part: a tour's card, or else the element itself. */
  const surface = (): Element => element.querySelector(".card") ?? element;
  const guard = isInline ? undefined : createGuard(element, () => getComputedStyle(surface()).visibility === "visible", drawn);

  const setPushing = (isPushing: boolean): void => {
    if (!isPushing) push?.release();
    push = isPushing ? (push ?? createPush(element)) : undefined;
    push?.update();
  };

  host.toggleAttribute("inline", isInline);
  root.append(element);
  element.addEventListener(STEP_EVENT, () => isOpen && guard?.step());
  listen<FocusEvent>(element, "focusin", ({ relatedTarget }) => {
    if (relatedTarget && !element.contains(relatedTarget as Node)) outside = relatedTarget as HTMLElement;
  });
  listen<KeyboardEvent>(element, "keydown", (event) => {
    // A locked view has no control for the focus, so the next keys would reach the app.
    if (event.key === "Tab" && lock.isLocked()) event.preventDefault();
    if (event.key !== "Escape" || event.isComposing || isInline) return;
    event.preventDefault();
    if (lock.isLocked()) return;
    // The view has just taken the focus, so the key was meant for the app.
    if (!guard?.isArriving() || root.activeElement !== heading(element)) escaped();
  });
  // The gesture of a phone that closes things. A browser may close it whatever is said here: then it comes back, if it is to stay.
  element.addEventListener("cancel", (event) => {
    event.preventDefault();
    if (!isComposing() && !lock.isLocked()) escaped();
  });
  element.addEventListener("close", () => isOpen && host.isConnected && (element as HTMLDialogElement).showModal());

  /** A phone's keyboard covers the page, and not every browser makes the page smaller by it. Who has zoomed in sees a part of the page: that is no keyboard. */
  const fit = (): void => {
    fittedWidth = innerWidth;
    if (!sight || sight.scale > 1.01) return;
    element.style.setProperty("--height", `${sight.height}px`);
    element.style.setProperty("--keyboard", `${Math.max(0, innerHeight - sight.height - sight.offsetTop)}px`);
    for (const [side, length] of Object.entries(measureOffScreen(sight, root))) element.style.setProperty(`--off-${side}`, `${length}px`);
  };

  return {
    element,
    lock,
    mover,
    parentForNeighbour() {
      if (!isModal) return undefined;
      if (!element.querySelector("slot")) element.append(make("slot", {}));
      return host;
    },
    markUrgent: () => void (isModal && element.setAttribute("role", "alertdialog")),
    get isOpen() {
      return isOpen;
    },
    open(parent) {
      // No event reports that the page's content has enlarged the window.
      if (isOpen && innerWidth !== fittedWidth) fit();
      // The browser closes a popover when the app moves one of its ancestors.
      const wasClosed = !!element.popover && !isOpenPopover(element);
      if (isOpen && host.parentNode === parent && !wasClosed) return;
      // After an interruption, the focus is nowhere, and the earlier place still holds.
      if (isModal && !isOpen && focused() !== document.body) {
        outside = focused() as HTMLElement | null;
        caret = readCaret(outside);
      }
      // What is moved has left the top of the page by that.
      if (host.parentNode !== parent) parent.append(host);
      isOpen = true;
      // The page's properties can be read only now.
      applyTheme(element, theme);
      fit();
      for (const type of VIEWPORT_EVENTS) sight?.addEventListener(type, fit);
      if (isModal) {
        // Where something has taken it off the page, it is no longer modal, and yet open.
        element.removeAttribute("open");
        (element as HTMLDialogElement).showModal();
        heading(element)?.focus({ preventScroll: true });
      } else if (!isInline) element.showPopover?.();
      resumeTyping(element);
      guard?.arrive();
    },
    setHidden(isHidden) {
      if (element.classList.contains("yielding") === isHidden) return;
      element.classList.toggle("yielding", isHidden);
      if (!isHidden) guard?.arrive();
    },
    setPushing,
    setTheme: (next) => applyTheme(element, (theme = next)),
    isOperable() {
      const { left, right, top, bottom } = surface().getBoundingClientRect();
      const middle = (from: number, to: number, most: number): number => (Math.max(from, 0) + Math.min(to, most)) / 2;
      return surface().contains(root.elementFromPoint(middle(left, right, innerWidth), middle(top, bottom, innerHeight)));
    },
    guard() {
      lock.refresh();
      if (isOpen) guard?.arrive();
    },
    close() {
      isOpen = false;
      guard?.leave();
      setPushing(false);
      element.classList.remove("yielding");
      for (const type of VIEWPORT_EVENTS) sight?.removeEventListener(type, fit);
      mover.reset();
      const hadFocus = !!root.activeElement;
      const isInterrupted = !isInline && interruptTyping(root.activeElement);
      if (isModal) (element as HTMLDialogElement).close();
      host.remove();
      if (isInterrupted) {
        (focused() as HTMLElement | null)?.blur();
        return;
      }
      // The browser gives a dialog's focus back, but not after the dialog has moved.
      const hasLostFocus = isModal && document.activeElement === document.body;
      if ((hadFocus && !isModal) || hasLostFocus) focusTargetOf(outside)?.focus({ preventScroll: true });
      if (hadFocus && document.activeElement === document.body) noteLostFocus();
      if (caret) restoreCaret(caret);
    },
  };
}
