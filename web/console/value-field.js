// Text fields for numbers, durations and times, which show how their text was read.

import { h } from "./dom.js";
import { control, controlOf } from "./field.js";
import { attempt } from "./parse-input.js";

/** @typedef {import("./value-types.js").ValueType<unknown>} ValueType */

/**
 * Shows the value of a field's text, or why the text is not valid.
 * @param {string} id The ID of the field.
 * @param {ValueType} type
 * @param {string} text
 */
export function reading(id, type, text) {
  const { value, error } = text.trim() === "" ? {} : attempt(() => type(text.trim()));
  const props = { class: error ? "reading invalid" : "reading", id: `${id}-reading`, "aria-live": "polite" };
  return h("span", { ...props, key: "reading" }, error ?? (value && `Read as ${value.description}`));
}

/**
 * A field of the campaign form. Other properties are passed on to `control`.
 * @param {string} name
 * @param {string} label
 * @param {{control: string} | null} fault
 * @param {{type: ValueType, value: string, change: (text: string) => void} & Record<string, unknown>} props
 */
export function valueField(name, label, fault, { type, value, change, ...props }) {
  const id = controlOf(name);
  const oninput = (/** @type {{target: HTMLInputElement}} */ event) => change(event.target.value);
  // A rejected field already shows its error.
  const after = reading(id, type, fault?.control === id ? "" : value);
  return control(name, label, fault, /** @type {never} */ ({ ...props, value, oninput, after }));
}

/**
 * A button that opens the browser's date picker for a text field.
 * @param {"date" | "datetime-local"} type
 * @param {string} text The field's text. The picker starts there if the text has the picker's format.
 * @param {(text: string) => void} change
 */
export function datePicker(type, text, change) {
  const open = (/** @type {{currentTarget: HTMLElement}} */ event) => {
    const input = /** @type {HTMLInputElement} */ (event.currentTarget.previousElementSibling);
    const format = type === "date" ? /^\d{4}-\d\d-\d\d$/ : /^\d{4}-\d\d-\d\d[ T]\d\d:\d\d$/;
    input.value = format.test(text) ? text.replace(" ", "T") : "";
    input.showPicker();
  };
  const oninput = (/** @type {{target: HTMLInputElement}} */ event) => change(event.target.value.replace("T", " "));
  const icon = h("path", { d: "M2.5 3.5h11v10h-11zM2.5 6.5h11M5.5 1.5v3M10.5 1.5v3" });
  return [
    // `form` detaches the input from its form, which could not focus it to report an error.
    h("input", { type, form: "none", tabindex: -1, "aria-hidden": "true", class: "picker", oninput, key: "picker" }),
    h(
      "button",
      { type: "button", "aria-label": "Pick a date", title: "Pick a date", onclick: open, key: "pick" },
      h("svg", { viewBox: "0 0 16 16", "aria-hidden": "true" }, icon),
    ),
  ];
}
