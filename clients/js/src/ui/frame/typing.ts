/**
 * Keeps the user's typing out of the app when the view that has the caret leaves the screen without their doing (S4).
 *
 * The focus does not return to the app then, and the app's shortcuts get no keys until the user has had time to notice.
 * If the view returns before the user has done anything in the app, its field gets the focus back.
 */
import { heading } from "./dom.ts";

/** After this time without text, the user has noticed that the field is gone. */
const NOTICE_MS = 3000;

/** Keys that type or delete text, but have a name. Input methods and phones report the last two. */
const NAMED_TEXT_KEYS = ["Backspace", "Dead", "Process", "Unidentified"];

/** Whether the user's latest input can have closed a view. */
let mayHaveClosed = false;
/** Whether the user's latest text went to a view, and they have not clicked since. */
let isTypingInView = false;
/** The view's field that got the latest key. */
let lastField: HTMLElement | undefined;
/** The field that has left the screen with the caret in it. */
let lostField: HTMLElement | undefined;
let swallowsUntil = 0;

function isText({ key = "", ctrlKey, altKey, metaKey }: KeyboardEvent): boolean {
  // Windows reports AltGr as Ctrl and Alt.
  const isShortcut = metaKey || (ctrlKey && !altKey);
  return !isShortcut && ([...key].length === 1 || NAMED_TEXT_KEYS.includes(key));
}

/** Returns whether a `keydown` types text that is not meant for the view in `panel`. */
export function isStrayText(event: KeyboardEvent, panel: Element): boolean {
  const target = event.composedPath()[0];
  const ownControls = event.key === " " ? "input,textarea,button,a" : "input,textarea";
  const isOwn = target instanceof Element && panel.contains(target) && target.matches(ownControls);
  return isText(event) && !isOwn;
}

function canClose(event: Event, target: Element): boolean {
  if (!(event instanceof KeyboardEvent)) return !target.matches(".field");
  const isNewLine = target.matches("textarea") && !event.ctrlKey && !event.metaKey;
  const pressesButton = event.key === " " && target.matches("button");
  return event.key === "Escape" || (event.key === "Enter" && !isNewLine) || pressesButton;
}

function recordPress(event: Event, target: Element, isInView: boolean): void {
  const isKey = event instanceof KeyboardEvent;
  mayHaveClosed = isInView && canClose(event, target);
  isTypingInView = isInView && isKey && (isTypingInView || isText(event));
  if (isInView && isKey && target.matches(".field")) lastField = target as HTMLElement;
}

function swallowKeys(): void {
  swallowsUntil = performance.now() + NOTICE_MS;
}

function endInterruption(): void {
  lostField = undefined;
  swallowsUntil = 0;
}

/** Returns whether the event is a key for a field that is gone. Call it once for every input event of the page. */
export function isLostKey(event: Event, target: Element, isInView: boolean): boolean {
  const isPress = event.type === "keydown" || event.type === "pointerdown";
  if (isPress) recordPress(event, target, isInView);
  else if (event.type === "focusin") mayHaveClosed = false;
  if (isInView) return false;
  if (event instanceof KeyboardEvent && performance.now() < swallowsUntil) {
    if (isText(event)) swallowKeys();
    return true;
  }
  if (isPress) endInterruption();
  return false;
}

/** Call this with the focused element of a view that is leaving. Returns whether the user may type on. */
export function interruptTyping(active: Element | null): boolean {
  if (mayHaveClosed || !active?.matches(".field")) return false;
  lostField = active as HTMLElement;
  swallowKeys();
  return true;
}

/** Call this if a view had the focus, and nothing has taken it back. The view may have been swallowing a user's text. */
export function noteLostFocus(): void {
  if (isTypingInView && !mayHaveClosed) swallowKeys();
}

/** Returns the element that takes the focus back for `previous`. For a view, that is the field that was used last. */
export function focusTargetOf(previous: HTMLElement | null): HTMLElement | null {
  const root = previous?.localName === "engage-view" && previous.shadowRoot;
  if (!root) return previous;
  return lastField && root.contains(lastField) ? lastField : heading(root);
}

/** Gives the focus back to the lost field, if it has returned with `panel`. */
export function resumeTyping(panel: Element): void {
  if (!lostField || !panel.contains(lostField)) return;
  lostField.focus({ preventScroll: true });
  endInterruption();
}
