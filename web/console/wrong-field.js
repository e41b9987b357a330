// Errors that belong to one field of the campaign form.

import { attempt } from "./parse-input.js";

export class WrongField extends Error {
  /**
   * @param {string} field The field's path, as the API reports it.
   * @param {string} message
   */
  constructor(field, message) {
    super(message);
    this.field = field;
  }
}

/**
 * Parses a field's text, or throws a `WrongField`.
 * @template T
 * @param {string} field
 * @param {import("./value-types.js").ValueType<T>} type
 * @param {string} text
 */
export function parseField(field, type, text) {
  const { value, error } = attempt(() => type(text.trim()).value);
  if (error !== undefined) throw new WrongField(field, error);
  return /** @type {T} */ (value);
}
