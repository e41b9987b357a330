// The results section of a campaign's page: date range, charts per question, trend, split and latest responses.

import { answerCharts } from "./answer-charts.js";
import { isUncounted } from "./campaigns.js";
import { describeRange, PRESETS, rangeError } from "./date-range.js";
import { h } from "./dom.js";
import { bytes, date, exact } from "./format.js";
import { answers } from "./outcome-table.js";
import { badge, heading } from "./parts.js";
import { addressOf as pastAddress } from "./past.js";
import { questionsOf } from "./payload-questions.js";
import { LATEST_ROWS } from "./results.js";
import { selectField } from "./results-fields.js";
import { splitTable } from "./split-table.js";
import { own, questionResults } from "./summary.js";
import { trendChart } from "./trend-chart.js";
import { datePicker } from "./value-field.js";

/**
 * @typedef {import("./results.js").Results} Results
 * @typedef {import("./results.js").Campaign} Campaign
 * @typedef {import("./summary.js").ResponseLine} ResponseLine
 * @typedef {import("./summary.js").QuestionResult} QuestionResult
 *
 * @typedef {object} Actions
 * @property {() => void} saveAnswers
 * @property {() => void} stopSavingAnswers
 * @property {(id: string) => void} toggleTable
 * @property {unknown} sorts
 * @property {unknown} texts
 */

const INVALID =
  "Invalid answers don't fit the current question, for example a rating outside its scale or a removed choice. " +
  "They affect no score or chart. The CSV includes them.";
const UNCOUNTED =
  "Button clicks aren't counted, because each delivery of this campaign settles as soon as it is shown.";

/**
 * @param {{one: Campaign, results: Results, saving: {size: number} | null, saved: string}} state
 * @param {{tables: Set<string>}} ui
 * @param {Actions} actions
 */
export function resultsSection({ one: campaign, results, saving, saved }, ui, actions) {
  const { id, engagement } = campaign;
  const error = rangeError(results.days);
  const save = { type: "button", class: "small", key: "save" };
  const hasResponses = campaign.responses !== 0 || results.selection.range.preset !== "all";
  const questions = isUncounted(engagement) ? [] : questionsOf(engagement.payload);
  const { summary, latest } = results.parts;
  const responses = summary.data?.groups[0].responses;
  const trendUi = {
    isTable: ui.tables.has("trend"),
    toggleTable: () => actions.toggleTable("trend"),
    sorts: actions.sorts,
  };
  const charts = summary.data
    ? questionResults(questions, summary.data).map((question) => withTexts(question, latest.data ?? [], responses ?? 0))
    : [];
  const loadError = summary.error ?? latest.error;
  return h(
    "section",
    { class: "results-section", key: "results" },
    heading(
      "Results",
      saving
        ? h("button", { ...save, onclick: actions.stopSavingAnswers }, "Cancel download")
        : h("button", { ...save, onclick: actions.saveAnswers, disabled: error !== "" }, "Save as CSV"),
      // The outcomes filter would read a comma as a separator between two IDs.
      !id.includes(",") && h("a", { href: pastAddress({ id }), key: "past" }, "Past outcomes"),
      h("span", { class: "hint", role: "status", key: "saving" }, saving ? `${bytes(saving.size)} so far…` : saved),
    ),
    hasResponses && rangeFields(results, error, responses),
    loadError && h("p", { class: "card said bad", role: "status", key: "error" }, loadError),
    !error && !summary.data && !loadError && h("p", { class: "card empty", key: "loading" }, "Loading…"),
    charts.length > 0 &&
      h("div", { class: "results", key: "charts" }, answerCharts(charts, questions.length > 1, actions.texts)),
    charts.some(({ result }) => result.invalid > 0) && h("p", { class: "hint", key: "invalid" }, INVALID),
    responses === 0 &&
      charts.length === 0 &&
      h("p", { class: "card empty", key: "empty" }, isUncounted(engagement) ? UNCOUNTED : "No answers yet."),
    hasResponses &&
      !error &&
      responses !== 0 && [trendChart(results, questions, trendUi), splitTable(results, questions, actions.sorts)],
    latestResponses(latest.data?.slice(0, LATEST_ROWS) ?? [], questions.length > 0),
  );
}

/**
 * @param {Results} results
 * @param {string} error
 * @param {number | undefined} responses
 */
function rangeFields(results, error, responses) {
  const { days } = results;
  const { range } = results.selection;
  const typed = range.preset === "custom" ? range : days;
  const isReversed = error !== "" && !rangeError(days, ["from"]) && !rangeError(days, ["to"]);
  const presets = Object.entries(PRESETS).map(([key, { label }]) => [key, label]);
  /** @type {(name: "from" | "to", label: string) => unknown} */
  const dayField = (name, label) => {
    const change = (/** @type {string} */ text) =>
      results.select({ range: { ...typed, preset: "custom", typedAt: Date.now(), [name]: text } });
    const input = h("input", {
      id: `range-${name}`,
      autocomplete: "off",
      spellcheck: "false",
      placeholder: "YYYY-MM-DD",
      value: typed[name],
      "aria-invalid": isReversed || rangeError(days, [name]) ? "true" : undefined,
      "aria-describedby": "range-hint range-reading range-error",
      oninput: (/** @type {{target: HTMLInputElement}} */ event) => change(event.target.value),
    });
    return h(
      "div",
      { class: "field", key: name },
      h("label", { for: `range-${name}` }, label),
      h("div", { class: "with-picker" }, input, datePicker("date", days[name], change)),
    );
  };
  return h(
    "div",
    { class: "card result-fields range", role: "group", "aria-label": "Filter results by date", key: "range" },
    selectField("range-preset", "Date range", presets, range.preset, (preset) =>
      results.select({ range: { preset, ...results.days } }),
    ),
    dayField("from", "From"),
    dayField("to", "To"),
    h("p", { class: "hint", id: "range-hint", key: "hint" }, "Days are in UTC. Both dates are included."),
    responses !== undefined &&
      h("p", { class: "total", key: "total" }, `${exact(responses)} ${responses === 1 ? "response" : "responses"}`),
    h("p", { class: "reading", id: "range-reading", key: "reading" }, (!error && describeRange(days)) || null),
    h("p", { class: "bad", id: "range-error", role: "alert", key: "error" }, error || null),
  );
}

/**
 * Adds the free text of the latest responses to a question: its answers, or the write-ins of its "Other" choice.
 * @param {QuestionResult} question
 * @param {ResponseLine[]} lines
 * @param {number} responses The number of responses in the range.
 */
function withTexts(question, lines, responses) {
  const isText = question.type === "text";
  const key = isText ? question.id : `${question.id}.other`;
  const texts = lines.flatMap(({ user, at, data }) => {
    const text = own(Object(data), key);
    const isValid = typeof text === "string" || (question.input === "number" && typeof text === "number");
    return isValid ? [{ user, at, text: String(text) }] : [];
  });
  const total = isText ? question.result.count : (own(question.result.counts, "other") ?? 0);
  const isPartial = lines.length > 0 && lines.length < responses && texts.length < total;
  const source = `From the newest ${exact(lines.length)} of ${exact(responses)} responses.`;
  return { ...question, texts, textsNote: isPartial ? `${source} Save as CSV to get all of them.` : "" };
}

/**
 * @param {ResponseLine[]} lines
 * @param {boolean} isFolded
 */
function latestResponses(lines, isFolded) {
  if (lines.length === 0) return null;
  const caption = `Newest responses (up to ${LATEST_ROWS})`;
  const head = ["Time", "User", "Answers", "Step", "State"].map((label) =>
    h("th", { scope: "col", class: label === "Step" ? "number" : undefined }, label),
  );
  const rows = lines.map(({ user, window, at, data, step, state }) =>
    h(
      "tr",
      { key: `${user} ${window}` },
      h("td", {}, h("time", {}, date(at))),
      h("th", { scope: "row" }, h("a", { href: `#users/${encodeURIComponent(user)}` }, user)),
      h("td", { class: "answers" }, answers(data)),
      h("td", { class: "number" }, step),
      h("td", {}, badge(state)),
    ),
  );
  return h(
    "details",
    { key: "latest", open: !isFolded },
    h("summary", {}, caption),
    h(
      "div",
      { class: "card" },
      h(
        "div",
        { class: "scroll tail", tabindex: 0, role: "region", "aria-label": caption },
        h("table", {}, h("thead", {}, h("tr", {}, head)), h("tbody", {}, rows)),
      ),
    ),
  );
}

/**
 * Returns the per-question figures for the funnel, which covers the campaign's whole life regardless of the date range.
 * @param {Campaign} campaign
 * @param {Results} results
 */
export function funnelAnswers(campaign, results) {
  const questions = questionsOf(campaign.engagement.payload);
  const { data, campaign: counted } = results.parts.allTime;
  if (questions.length === 0) return null;
  if (!data || !counted) return [];
  // Totals also count erased users, and rounds from before the response store existed. If more than 5 % of the
  // responses are missing, the questions would show a drop-off that did not happen.
  const isComparable = data.groups[0].responses >= counted.totals.steps[0] * 0.95;
  return isComparable ? questionResults(questions, data) : [];
}
