// The results of a campaign, split by the values of one attribute.

import { h } from "./dom.js";
import { loadStatus, questionField, selectField } from "./results-fields.js";
import { groupColumns } from "./summary.js";
import { table } from "./table.js";

/** @typedef {import("./summary.js").Group} Group */

/**
 * @param {import("./results.js").Results} results
 * @param {import("./payload-questions.js").Question[]} questions
 * @param {unknown} sorts
 */
export function splitTable(results, questions, sorts) {
  const { by, splitQuestion } = results.selection;
  const { summary, split } = results.parts;
  // The selected attribute stays in the list even if no response in the range has it.
  const names = [...new Set([...(summary.data?.attributes ?? []), by])].filter(Boolean).sort();
  const options = [["", "None"], ...names.map((name) => [name, name])];
  const { question, field } = questionField("split-question", questions, splitQuestion, (id) =>
    results.select({ splitQuestion: id }),
  );
  const valueColumn = {
    key: "value",
    label: by,
    sort: (/** @type {Group} */ { value }) => value,
    cell: (/** @type {Group} */ { value }) =>
      value === null ? h("span", { class: "dim" }, "(not set)") : h("bdi", {}, value),
  };
  const hint =
    summary.data && names.length === 0
      ? "These responses have no attributes. Attributes are the tags in a user's token when the response begins."
      : by && split.data && "A response with several values counts once for each value.";
  return h(
    "figure",
    { class: "card breakdown", key: "split", "aria-label": "Split by attribute" },
    h("figcaption", {}, h("h3", {}, "Split by attribute")),
    h(
      "div",
      { class: "result-fields", key: "fields" },
      selectField("split-by", "Attribute", options, by, (name) => results.select({ by: name })),
      by !== "" && field,
    ),
    by !== "" && loadStatus(split),
    split.data &&
      table({
        id: "split",
        caption: `Results by ${by}`,
        columns: [valueColumn, ...groupColumns(question)],
        rows: split.data.groups,
        rowKey: (/** @type {Group} */ { value }) => JSON.stringify(value),
        sorts,
        first: { key: "responses", descending: true },
        empty: "No responses in this date range.",
      }),
    hint ? h("p", { class: "hint", key: "hint" }, hint) : null,
  );
}
