/**
 * When a modal closes, Chromium returns the focus to the app's field. But if the user has clicked in the modal, the
 * caret does not return with it: the field then ignores keys, or inserts them at its start. So a modal saves the caret.
 *
 * A script cannot set the caret of some fields, such as `type="email"`. Those fields rely on `user-select: none` on the
 * view's buttons, with which a click leaves the caret where it is.
 */
import { focused } from "../host-page/target.ts";

export interface Caret {
  readonly field: HTMLInputElement | HTMLTextAreaElement;
  readonly start: number;
  readonly end: number | null;
}

export function readCaret(field: Element | null): Caret | undefined {
  const isField = field instanceof HTMLInputElement || field instanceof HTMLTextAreaElement;
  if (!isField || field.selectionStart === null) return undefined;
  return { field, start: field.selectionStart, end: field.selectionEnd };
}

/** Does nothing if the focus has gone elsewhere. */
export function restoreCaret({ field, start, end }: Caret): void {
  if (focused() === field && field.selectionStart !== null) field.setSelectionRange(start, end);
}
