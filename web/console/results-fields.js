// Form controls and status lines that the parts of the results page share.

import { h } from "./dom.js";

/** @typedef {import("./payload-questions.js").Question} Question */

/**
 * @param {string} id
 * @param {string} label
 * @param {string[][]} options Pairs of value and label.
 * @param {string} value
 * @param {(value: string) => void} choose
 */
export function selectField(id, label, options, value, choose) {
  const onchange = (/** @type {{target: HTMLSelectElement}} */ event) => choose(event.target.value);
  return h(
    "div",
    { class: "field", key: id },
    h("label", { for: id }, label),
    h(
      "select",
      { id, value, onchange },
      options.map(([option, text]) => h("option", { key: option, value: option }, text)),
    ),
  );
}

/**
 * Returns the chosen rating or choice question, and a control to choose another if there are several.
 * @param {string} id
 * @param {Question[]} questions
 * @param {string} chosenId
 * @param {(id: string) => void} choose
 */
export function questionField(id, questions, chosenId, choose) {
  const countable = questions.filter(({ type }) => ["rating", "one", "some"].includes(type));
  const question = countable.find((one) => one.id === chosenId) ?? countable.at(0);
  const options = countable.map((one) => [one.id, one.title || one.id]);
  const field = question && countable.length > 1 && selectField(id, "Question", options, question.id, choose);
  return { question, field };
}

/**
 * Shows that a part is loading, or why it failed to load.
 * @param {import("./results.js").Loaded<unknown>} part
 */
export function loadStatus({ data, error }) {
  const text = error ?? (data ? null : "Loading…");
  return h("p", { class: `load-status ${error ? "bad" : "hint"}`, role: "status", key: "status" }, text);
}
