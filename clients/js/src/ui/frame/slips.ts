/**
 * Detects input that was not meant for the control that it reaches: the second half of a double click, a held key, a
 * click just as a view appears, and keys that belong to an input method.
 *
 * Timed guards work through hit testing (see `.arriving` and `.shielded` in the styles), so they never block the
 * keyboard or assistive technology.
 */
import { startTimer } from "./timer.ts";

/** A user cannot react to a new view sooner than this. */
const ARRIVAL_MS = 400;

/** The usual double-click interval. Longer system settings are recognized by the event's click count. */
const DOUBLE_CLICK_MS = 500;

/** How far the second tap of a double tap can land from the first. Must match `.shielded` in the styles. */
const DOUBLE_CLICK_PX = 24;

/** Some input methods end the composition first and deliver the key that ended it afterwards. */
const COMPOSITION_MS = 50;

/** Counts every time that a view opens, closes or changes its step. */
let changes = 0;
/** The click in a view that is being handled now. */
let click: MouseEvent | undefined;
/** The recent click that changed a view. */
let spent: MouseEvent | undefined;
/** The state at the first press of a multiple click, and at the first `keydown` of a held key. */
let firstPress = { changes, isInView: false };
let firstKey: { changes: number; target?: EventTarget } = { changes };
let composedAt = -Infinity;
let isInputMethodKey = false;

function isStrayKey(event: KeyboardEvent, isInView: boolean): boolean {
  const target = event.composedPath()[0] as Element;
  if (!event.repeat) firstKey = { changes, target };
  if (!event.repeat || !["Enter", " ", "Escape"].includes(event.key)) return false;
  if (changes !== firstKey.changes && target !== firstKey.target) return true;
  const isTyping = event.key === " " ? target.matches(".field") : event.key === "Enter" && target.matches("textarea");
  return isInView && !isTyping && !event.isComposing;
}

function isStrayPress(event: MouseEvent, isInView: boolean): boolean {
  const { type, detail, clientX, clientY } = event;
  if (type === "mousedown" && detail < 2) firstPress = { changes, isInView };
  // Clicks from the keyboard or from a script have no click count.
  if (type === "click" && !detail) return false;
  if (detail > 1 && changes !== firstPress.changes && (isInView || firstPress.isInView)) return true;
  // The view that was clicked may be gone, so its shield cannot protect the app below it.
  return !isInView && !!spent && Math.max(Math.abs(clientX - spent.clientX), Math.abs(clientY - spent.clientY)) < DOUBLE_CLICK_PX;
}

/** Returns whether the event must be discarded. Call it once for every input event of the page, in order. */
export function isSlip(event: Event, isInView: boolean): boolean {
  const { type, timeStamp } = event;
  if (type === "compositionend") composedAt = timeStamp;
  if (type === "keyup") [composedAt, isInputMethodKey] = [-Infinity, false];
  if (event instanceof KeyboardEvent) {
    // `keypress` submits the form. Cancelling `keydown` instead could disturb the input method.
    if (type === "keypress") return isInView && isInputMethodKey && event.key === "Enter";
    if (type !== "keydown") return false;
    // Safari clears `isComposing` before the last key, but still reports the key code 229.
    isInputMethodKey = event.isComposing || event.keyCode === 229 || timeStamp - composedAt < COMPOSITION_MS;
    if (isInView && isInputMethodKey && !event.isComposing && event.key === "Escape") return true;
    return isStrayKey(event, isInView);
  }
  if (!(event instanceof MouseEvent)) return false;
  if (isStrayPress(event, isInView)) return true;
  if (type === "click" && isInView) {
    click = event;
    startTimer(0, () => {
      if (click === event) click = undefined;
    });
  }
  return false;
}

/** Returns whether the key that is down belongs to an input method. */
export const isComposing = (): boolean => isInputMethodKey;

/** Protects one view while its content changes. */
export interface Guard {
  /** Whether the view appeared too recently for the user to have reacted to it. */
  isArriving(): boolean;
  /** The view appeared, or changed without the user's doing. */
  arrive(): void;
  /** The view shows another step. */
  step(): void;
  /** The view left the screen. */
  leave(): void;
}

/** `isDrawn` is false while a tour positions its card. `drawn` is called once the card is visible. */
export function createGuard(element: HTMLElement, isDrawn: () => boolean, drawn: () => void): Guard {
  const { classList, style } = element;
  let cancelTimer: (() => void) | undefined;
  let frame = 0;
  let shieldedBy: MouseEvent | undefined;

  const cancel = (): void => {
    cancelTimer?.();
    cancelAnimationFrame(frame);
  };

  /** Blocks the position of the click that caused a change. All other controls stay usable. */
  const shield = (): void => {
    changes++;
    const cause = click;
    if (!cause?.detail) return;
    spent = cause;
    style.setProperty("--click-x", `${cause.clientX}px`);
    style.setProperty("--click-y", `${cause.clientY}px`);
    style.setProperty("--click-bottom", `${innerHeight - cause.clientY}px`);
    classList.add("shielded");
    shieldedBy = cause;
    startTimer(DOUBLE_CLICK_MS, () => {
      if (spent === cause) spent = undefined;
      if (shieldedBy === cause) classList.remove("shielded");
    });
  };

  const awaitDrawing = (): void => {
    if (!isDrawn()) {
      frame = requestAnimationFrame(awaitDrawing);
      return;
    }
    cancelTimer = startTimer(ARRIVAL_MS, () => classList.remove("arriving"));
    drawn();
  };

  const arrive = (): void => {
    shield();
    cancel();
    classList.add("arriving");
    frame = requestAnimationFrame(awaitDrawing);
  };

  return {
    isArriving: () => classList.contains("arriving"),
    arrive,
    step() {
      if (!click) return arrive();
      // The user has operated the view, so it is no longer a surprise.
      cancel();
      classList.remove("arriving");
      shield();
    },
    leave() {
      shield();
      cancel();
    },
  };
}
