// One field of a form: its name, what helps to fill it in, and what is wrong with it, at its place.

import { h } from "./dom.js";

/** The id of the control for a field, as the node names it: `engagement.payload.questions[1].title`. */
export function controlOf(field) {
  return `campaign-${field
    .replace(/^(engagement|audience)\./, "")
    .replace(/^tags\..*/, "tags")
    .replaceAll("]", "")
    .replace(/[.[]/g, "-")}`;
}

/** The control for a field, or for what that belongs to, and what is left of its name; null where the form has none. */
export function closestControl(field) {
  for (let name = field; name !== ""; name = name.replace(/(^|[.[])[^.[]*$/, "")) {
    const control = document.getElementById(controlOf(name));
    if (control) return { control, rest: field.slice(name.length) };
  }
  return null;
}

/** Opens what is folded around a control, so that it can be seen. */
export function unfold(control) {
  for (let around = control?.closest("details:not([open])"); around; around = around.closest("details:not([open])")) around.open = true;
}

/** One field. `hint` helps to fill it in; `element`: what it is made of, with its `options`; `below`: what stands behind what is wrong. `beside` and `after` are shown next to and under the control. */
export function control(name, label, fault, { hint, element = "input", options = [], isWhole, below, beside, after, ...props }) {
  const id = controlOf(name);
  const said = fault?.control === id ? fault.said : "";
  const wrap = (input) => (beside ? h("div", { class: "with-picker" }, input, beside) : input);
  return h(
    "div",
    { class: isWhole ? "field whole" : "field", key: name },
    h("div", { class: "name" }, h("label", { for: id }, label), hint && h("span", { class: "hint", id: `${id}-hint` }, hint)),
    wrap(
      h(
        element,
        {
          id,
          autocomplete: "off",
          autocapitalize: "off",
          spellcheck: "false",
          "aria-invalid": said ? "true" : undefined,
          "aria-describedby": [hint && `${id}-hint`, after?.props.id, said && `${id}-said`].filter(Boolean).join(" ") || undefined,
          // A browser points to what it finds wrong, if that can be seen.
          oninvalid: shown,
          ...props,
        },
        options,
      ),
    ),
    after,
    h("p", { class: "bad", id: `${id}-said`, key: "said" }, said, below),
  );
}

const shown = (event) => unfold(event.target);

/** Something that has several controls: it can be pointed to when it is refused as a whole. */
export function pointedTo(name, fault, props) {
  const id = controlOf(name);
  return { ...props, id, tabindex: fault?.control === id ? -1 : undefined };
}

/** What is wrong with something that has several controls. */
export function complaint(name, fault) {
  return h("p", { class: "bad", key: "said" }, fault?.control === controlOf(name) ? fault.said : "");
}

/** A choice among a few, as `[value, words]`. */
export function select(name, label, fault, { choices, value, change, ...props }) {
  return control(name, label, fault, {
    element: "select",
    value,
    onchange: (event) => change(event.target.value),
    options: choices.map(([one, words]) => h("option", { value: one, key: one }, words)),
    ...props,
  });
}

/** Something that is so or not. */
export function check(name, label, isChecked, change, props = {}) {
  return h(
    "label",
    { class: "check", key: name },
    h("input", { id: controlOf(name), type: "checkbox", checked: isChecked, onchange: (event) => change(event.target.checked), ...props }),
    ` ${label}`,
  );
}
