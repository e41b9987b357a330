// What people answered, a chart for each question: its score, bars for each rating or choice, and what they wrote.

import { texts } from "./answer-texts.js";
import { h } from "./dom.js";
import { exact, percent } from "./format.js";
import { scoreOf } from "./summary.js";

const NPS_GROUPS = [
  { name: "promoters", words: "9 and 10", tone: "good", ratings: [9, 10] },
  { name: "passives", words: "7 and 8", tone: "plain", ratings: [7, 8] },
  { name: "detractors", words: "0 to 6", tone: "bad", ratings: [0, 1, 2, 3, 4, 5, 6] },
];

const answersText = (count) => `${exact(count)} ${count === 1 ? "answer" : "answers"}`;

/** `questions`: see `questionResults`, each with its `texts` and `textsNote`. `ui`: see `answer-texts.js`. */
export function answerCharts(questions, isNumbered, ui) {
  return questions.map((one) => question(one, isNumbered ? `${one.number} ` : "", ui));
}

function question(one, place, ui) {
  const { id, type, title, skipped, left, result } = one;
  const { count: answered, invalid } = result;
  const values = new Map(Object.entries(result.counts));
  const body = { rating, text: () => null, info: clicks }[type] ?? choices;
  const isInfo = type === "info";
  const told = [isInfo ? "Info page" : answersText(answered), skipped > 0 && `${exact(skipped)} skipped`, invalid > 0 && `${exact(invalid)} invalid`, left > 0 && `${exact(left)} exited here`].filter(Boolean).join(", ");
  return h(
    "figure",
    { class: "card answered", key: `answers ${id}`, "aria-label": title },
    h("figcaption", {}, h("h3", { dir: "auto" }, place && h("span", { class: "dim" }, place), title), h("p", { class: "hint" }, told)),
    answered === 0 && !isInfo ? h("p", { class: "hint", key: "none" }, invalid > 0 ? "No valid answers." : "No answers yet.") : body({ ...one, answered }, values),
    (one.texts.length > 0 || one.textsNote !== "") && texts(one, ui),
  );
}

function rating(one, values) {
  const { scale: [from, to], ends, answered, score, result } = one;
  const { name, hint: words, format } = scoreOf(one);
  const value = format(result.score);
  const countOf = (step) => values.get(String(step)) ?? 0;
  const steps = Array.from({ length: to - from + 1 }, (_, index) => from + index);
  const groups = score === "nps" ? NPS_GROUPS.map((group) => ({ ...group, part: group.ratings.reduce((sum, step) => sum + countOf(step), 0) / answered })) : [];
  const toneOf = (step) => (score === "nps" ? (step >= 9 ? "good" : step >= 7 ? "plain" : "bad") : "");
  const most = Math.max(...values.values());
  const column = (step) => {
    const count = countOf(step);
    return h(
      "li",
      { key: step, title: `${answersText(count)}, ${percent(count / answered)}` },
      h("span", { class: "unseen" }, `${step}: `),
      h("span", { class: "hint" }, exact(count)),
      h("span", { class: `column ${toneOf(step)}`, vars: { "--part": String(count / most) }, "aria-hidden": "true" }),
      h("b", { "aria-hidden": "true" }, step),
    );
  };
  return [
    h(
      "p",
      { class: "score", key: "score" },
      h("span", {}, name),
      " ",
      h("b", {}, value),
      " ",
      h("span", { class: "hint" }, `${words}, n = ${exact(answered)}`),
    ),
    groups.length > 0 &&
      h(
        "ul",
        { class: "groups", key: "groups" },
        groups.map(({ name: group, words: which, tone, part }) =>
          h("li", { key: group, title: which }, h("span", { class: `swatch ${tone}`, "aria-hidden": "true" }), `${group} `, h("b", {}, percent(part))),
        ),
      ),
    h("ol", { class: "columns-chart", key: "columns" }, steps.map(column)),
    (ends[0] || ends[1]) &&
      h("p", { class: "ends hint", key: "ends", "aria-hidden": "true" }, h("span", { dir: "auto" }, ends[0]), h("span", { dir: "auto" }, ends[1])),
  ];
}

/** A page with a link counts clicks on the link, and “Next” as skipped. A page without one counts its only button. */
function clicks({ answered }) {
  return h("p", { key: "clicks" }, `${exact(answered)} ${answered === 1 ? "click" : "clicks"} on the button.`);
}

function choices({ choices: all, answered }, values) {
  const bar = ({ id, words }) => {
    const count = values.get(String(id)) ?? 0;
    return h(
      "li",
      { key: String(id) },
      h("span", { class: "label", dir: "auto" }, words || String(id)),
      " ",
      h("b", {}, exact(count)),
      " ",
      h("span", { class: "hint" }, percent(count / answered)),
      h("span", { class: "part", vars: { "--part": String(count / answered) }, "aria-hidden": "true" }),
    );
  };
  return h("ol", { class: "bars", key: "bars" }, all.map(bar));
}
