/**
 * Keeps the user's typing out of the app when the view that has the caret leaves the screen without their doing (S4).
 *
 * The focus does not return to the app then, and the app's shortcuts get no keys until the user has had time to notice.
 * If the view returns before the user has done anything in the app, its field gets the focus back.
 */

/** After this time without text, the user has noticed that the field is gone. */
const NOTICE_MS = 3000;

/** Keys that type or delete text, but have a name. Input methods and phones report the last two. */
const NAMED_TEXT_KEYS = ["Backspace", "Dead", "Process", "Unidentified"];

/** Whether the user's latest input can have closed a view. */
let mayHaveClosed = false;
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
  return event.key === "Escape" || (event.key === "Enter" && !isNewLine);
}

/** Returns whether the event is a key for a field that is gone. Call it once for every input event of the page. */
export function isLostKey(event: Event, target: Element, isInView: boolean): boolean {
  const isPress = event.type === "keydown" || event.type === "pointerdown";
  if (isPress) mayHaveClosed = isInView && canClose(event, target);
  else if (event.type === "focusin") mayHaveClosed = false;
  if (!lostField || isInView) return false;
  if (event instanceof KeyboardEvent && performance.now() < swallowsUntil) {
    if (isText(event)) swallowsUntil = performance.now() + NOTICE_MS;
    return true;
  }
  if (isPress) lostField = undefined;
  return false;
}

/** Call this with the focused element of a view that is leaving. Returns whether the user may type on. */
export function interruptTyping(active: Element | null): boolean {
  if (mayHaveClosed || !active?.matches(".field")) return false;
  lostField = active as HTMLElement;
  swallowsUntil = performance.now() + NOTICE_MS;
  return true;
}

/** Gives the focus back to the lost field, if it has returned with `panel`. */
export function resumeTyping(panel: Element): void {
  if (!lostField || !panel.contains(lostField)) return;
  lostField.focus({ preventScroll: true });
  lostField = undefined;
}
