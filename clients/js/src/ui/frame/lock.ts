/**
 * Visibly disables the controls of an urgent view. The scheduler decides for how long.
 */
import { heading } from "./dom.ts";

export interface Lock {
  isLocked(): boolean;
  set(isLocked: boolean): void;
  /** Also disables the controls that were drawn since. */
  refresh(): void;
}

export function createLock(panel: HTMLElement): Lock {
  /** The attributes to remove again. */
  const added: { readonly control: Element; readonly name: string }[] = [];
  const isLocked = (): boolean => panel.classList.contains("locked");

  const add = (selector: string, name: string, value: string): void => {
    for (const control of panel.querySelectorAll(`:is(${selector}):not([${name}])`)) {
      control.setAttribute(name, value);
      added.push({ control, name });
    }
  };

  const refresh = (): void => {
    if (!isLocked()) return;
    add("button,input,textarea", "disabled", "");
    add("a", "aria-disabled", "true");
    add("a", "inert", "");
  };

  return {
    isLocked,
    refresh,
    set(next) {
      // A disabled control would lose the focus to the app.
      if (next && panel.querySelector(":focus")) heading(panel)?.focus({ preventScroll: true });
      panel.classList.toggle("locked", next);
      for (const { control, name } of added.splice(0)) control.removeAttribute(name);
      refresh();
    },
  };
}
