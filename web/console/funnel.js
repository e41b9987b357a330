// How far people came with a campaign, as a funnel: each stage as long as the part of those who were reached that came so far. The same can be read as a table.

import { briefStagesOf, othersOf, stagesOf } from "./campaigns.js";
import { h } from "./dom.js";
import { count, exact, percent } from "./format.js";
import { fact } from "./parts.js";

/** A small one, as it stands in a list. */
export function smallFunnel(totals) {
  return h(
    "ol",
    { class: "funnel small" },
    briefStagesOf(totals).map(({ name, people, part }) =>
      h(
        "li",
        { key: name },
        h("span", { class: "label" }, name),
        " ",
        h("b", {}, count(people)),
        h("span", { class: "part", vars: { "--part": String(part) }, "aria-hidden": "true" }),
      ),
    ),
  );
}

/** A large one, with what became of the others. `answers`: see `stagesOf`; `ui`: `{isTable, toggleTable, isRepeated}`, the last of whether people may have been asked again. */
export function funnel(totals, answers, ui) {
  const stages = stagesOf(totals, answers);
  return h(
    "figure",
    { class: "card reach", key: "funnel", "aria-label": "Funnel" },
    h(
      "figcaption",
      {},
      h("h3", {}, "Funnel"),
      h(
        "button",
        { type: "button", class: "quiet small", "aria-pressed": String(ui.isTable), onclick: ui.toggleTable, "aria-label": "Funnel as a table" },
        ui.isTable ? "Chart" : "Table",
      ),
    ),
    ui.isRepeated && h("p", { class: "hint", key: "repeated" }, "Users who get the campaign again are counted each time."),
    ui.isTable ? asTable(stages, ui) : bars(stages),
    h("h3", {}, "Not completed"),
    others(totals),
  );
}

function bars(stages) {
  return h(
    "ol",
    { class: "funnel", key: "bars" },
    stages.map(({ name, people, part, left, title }) =>
      h(
        "li",
        { key: name, title },
        h("span", { class: "label" }, name),
        " ",
        h("span", { class: "part", vars: { "--part": String(part) }, "aria-hidden": "true" }),
        h("b", {}, exact(people)),
        " ",
        h("span", { class: "hint" }, percent(part)),
        " ",
        h("span", { class: "hint left" }, left > 0 ? `${exact(left)} exited here` : ""),
      ),
    ),
  );
}

function asTable(stages, { isRepeated }) {
  const before = (index) => (index === 0 ? 1 : stages[index - 1].people > 0 ? stages[index].people / stages[index - 1].people : 0);
  // Whose answer led them past a question comes to a later one all the same.
  const ofBefore = (index) => (before(index) > 1 ? "–" : percent(before(index)));
  const isAsked = stages.some(({ title }) => title !== undefined);
  const heads = ["Stage", isRepeated ? "Deliveries" : "Users", "% of reached", "% of previous stage", ...(isAsked ? ["Exited here"] : [])];
  return h(
    "div",
    { class: "scroll", tabindex: 0, role: "region", "aria-label": "Funnel as a table", key: "table" },
    h(
      "table",
      {},
      h(
        "thead",
        {},
        h(
          "tr",
          {},
          heads.map((label, index) => h("th", { scope: "col", class: index > 0 ? "number" : undefined }, label)),
        ),
      ),
      h(
        "tbody",
        {},
        stages.map(({ name, people, part, left }, index) =>
          h(
            "tr",
            { key: name },
            h("th", { scope: "row" }, name),
            [exact(people), percent(part), ofBefore(index), ...(isAsked ? [exact(left)] : [])].map((text) => h("td", { class: "number" }, text)),
          ),
        ),
      ),
    ),
  );
}

function others(totals) {
  const found = othersOf(totals);
  if (found.length === 0) return h("p", { class: "hint", key: "none" }, "None.");
  return h(
    "dl",
    { class: "facts", key: "others" },
    found.map(({ name, words, people }) => fact(name, h("b", {}, exact(people)), " ", h("span", { class: "hint" }, words))),
  );
}
