// What people answered, a chart for each question: its score, bars for each rating or choice, and what they wrote.

import { texts } from "./answer-texts.js";
import { h } from "./dom.js";
import { exact, people, percent } from "./format.js";
import { csat, mean, nps, npsGroups } from "./scores.js";

/** Of what is counted. `ui`: how texts are looked through, see `answer-texts.js`. */
export function answerCharts({ questions }, ui) {
  return questions.map((one, index) => question(one, questions.length > 1 ? `${index + 1} ` : "", ui));
}

function question(one, place, ui) {
  const { id, type, title, answered, skipped, values } = one;
  const { score, left } = { score: null, ...one };
  const body = { rating, one: choices, some: choices, text: () => null, info: clicks }[type] ?? choices;
  const told = [people(answered), skipped > 0 && `${exact(skipped)} skipped`, left > 0 && `${exact(left)} exited here`].filter(Boolean).join(", ");
  return h(
    "figure",
    { class: "card answered", key: `answers ${id}`, "aria-label": title },
    h("figcaption", {}, h("h3", { dir: "auto" }, place && h("span", { class: "dim" }, place), title), h("p", { class: "hint" }, told)),
    answered === 0 ? h("p", { class: "hint", key: "none" }, "No answers yet.") : body(one, values, score),
    one.textCount > 0 && texts(one, ui),
  );
}

/** Each score with what it says of itself. */
const SCORED = {
  nps: (values) => ["NPS", signed(Math.round(nps(values))), "−100 to 100"],
  csat: (values) => ["CSAT", percent(csat(values)), "rated 4 or 5"],
  ces: (values) => ["CES", mean(values).toFixed(1), "mean out of 7"],
};
const signed = (number) => (number < 0 ? `−${-number}` : String(number));

function rating({ scale: [from, to], ends, answered }, values, score) {
  const [name, value, words] = SCORED[score]?.(values) ?? ["Mean", mean(values).toFixed(1), `out of ${to}`];
  // Another revision may have had another scale.
  const steps = new Set([...Array.from({ length: to - from + 1 }, (_, index) => from + index), ...values.keys()]);
  const groups = score === "nps" ? npsGroups(values) : [];
  const toneOf = (step) => (score === "nps" ? (step >= 9 ? "good" : step >= 7 ? "plain" : "bad") : "");
  const most = Math.max(...values.values());
  const column = (step) => {
    const count = values.get(step) ?? 0;
    return h(
      "li",
      { key: step, title: `${people(count)}, ${percent(count / answered)}` },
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
    h("ol", { class: "columns-chart", key: "columns" }, [...steps].sort((one, other) => one - other).map(column)),
    (ends[0] || ends[1]) &&
      h("p", { class: "ends hint", key: "ends", "aria-hidden": "true" }, h("span", { dir: "auto" }, ends[0]), h("span", { dir: "auto" }, ends[1])),
  ];
}

function choices({ choices: known, answered }, values) {
  const gone = [...values.keys()].filter((value) => !known.some(({ id }) => id === value));
  const all = [...known, ...gone.map((id) => ({ id, words: String(id), isGone: true }))];
  const bar = ({ id, words, isGone }) => {
    const count = values.get(id) ?? 0;
    return h(
      "li",
      { key: String(id) },
      h("span", { class: "label", dir: "auto" }, words || String(id), isGone && h("span", { class: "hint" }, " (removed choice)")),
      " ",
      h("b", {}, exact(count)),
      " ",
      h("span", { class: "hint" }, percent(count / answered)),
      h("span", { class: "part", vars: { "--part": String(count / answered) }, "aria-hidden": "true" }),
    );
  };
  return h("ol", { class: "bars", key: "bars" }, all.map(bar));
}

function clicks({ answered }) {
  return h("p", { key: "clicks" }, `${people(answered)} clicked the button.`);
}
