// The trend of a campaign: a line for the score and columns for the number of responses, or the same as a table.

import { roundUp } from "./chart.js";
import { DAY_MS } from "./date-range.js";
import { h } from "./dom.js";
import { exact } from "./format.js";
import { loadStatus, questionField, selectField } from "./results-fields.js";
import { countsOf, groupColumns, scoreOf } from "./summary.js";
import { table } from "./table.js";

/**
 * @typedef {import("./payload-questions.js").Question} Question
 * @typedef {import("./summary.js").Group} Group
 * @typedef {import("./results.js").Results} Results
 * @typedef {{group: Group, x: number}} Point `x` is the center of the period, from 0 to `SIZE`.
 */

/** Width and height of a panel in SVG units. Panels are stretched to fit. */
const SIZE = 1_000;
const COLUMN_WIDTH_MAX = 60;
const INTERVALS = [
  ["day", "Day"],
  ["week", "Week"],
  ["month", "Month"],
];

/**
 * Numbers the periods of one interval consecutively, so that periods without responses leave a gap in the chart.
 * @param {string} period `2027-01-15`, `2027-W03` or `2027-01`.
 */
export function periodIndex(period) {
  const [year, part, day] = period.split("-");
  if (day) return Date.parse(period) / DAY_MS;
  if (!part.startsWith("W")) return Number(year) * 12 + Number(part);
  // ISO week 1 contains 4 January. Weeks start on Monday, and day 0 of the epoch was a Thursday.
  const firstWeek = Math.floor((Date.parse(`${year}-01-04`) / DAY_MS + 3) / 7);
  return firstWeek + Number(part.slice(1)) - 1;
}

/**
 * @param {Results} results
 * @param {Question[]} questions
 * @param {{isTable: boolean, toggleTable: () => void, sorts: unknown}} ui
 */
export function trendChart(results, questions, { isTable, toggleTable, sorts }) {
  const { interval, trendQuestion } = results.selection;
  const { trend } = results.parts;
  const groups = trend.data?.groups ?? [];
  const { question, field } = questionField("trend-question", questions, trendQuestion, (id) =>
    results.select({ trendQuestion: id }),
  );
  const toggle = { "aria-pressed": String(isTable), "aria-label": "Trend as a table", onclick: toggleTable };
  return h(
    "figure",
    { class: "card breakdown", key: "trend", "aria-label": "Trend" },
    h(
      "figcaption",
      {},
      h("h3", {}, "Trend"),
      h("button", { type: "button", class: "quiet small", ...toggle }, isTable ? "Chart" : "Table"),
    ),
    h(
      "div",
      { class: "result-fields", key: "fields" },
      selectField("trend-interval", "Interval", INTERVALS, interval, (value) => results.select({ interval: value })),
      field,
    ),
    loadStatus(trend),
    groups.length > 0 && (isTable ? trendTable(groups, question, sorts) : plot(groups, question, results)),
  );
}

/**
 * @param {Group[]} groups
 * @param {Question | undefined} question
 * @param {unknown} sorts
 */
function trendTable(groups, question, sorts) {
  const period = (/** @type {Group} */ group) => group.period;
  return table({
    id: "trend",
    caption: "Results by period",
    columns: [{ key: "period", label: "Period (UTC)", sort: period, cell: period }, ...groupColumns(question)],
    rows: groups,
    rowKey: period,
    sorts,
    first: { key: "period", descending: true },
  });
}

/**
 * @param {Group[]} groups
 * @param {Question | undefined} question
 * @param {Results} results
 */
function plot(groups, question, results) {
  const indexes = groups.map(({ period }) => periodIndex(period ?? ""));
  const last = groups.length - 1;
  const slotWidth = SIZE / (indexes[last] - indexes[0] + 1);
  const points = groups.map((group, index) => ({ group, x: (indexes[index] - indexes[0] + 0.5) * slotWidth }));
  const found = groups.findIndex(({ period }) => period === results.selection.period);
  const selected = found === -1 ? last : found;
  const { group, x } = points[selected];
  const figures = groupColumns(question).map(({ label, cell }) => [label, cell(group)]);

  const choose = (/** @type {number} */ index) =>
    results.select({ period: groups[Math.min(last, Math.max(0, index))].period });
  const onpointer = (/** @type {PointerEvent & {currentTarget: HTMLElement}} */ event) => {
    const box = event.currentTarget.getBoundingClientRect();
    const distances = points.map((point) => Math.abs(point.x - ((event.clientX - box.left) / box.width) * SIZE));
    choose(distances.indexOf(Math.min(...distances)));
  };
  const onkeydown = (/** @type {KeyboardEvent} */ event) => {
    const target = { ArrowLeft: selected - 1, ArrowRight: selected + 1, Home: 0, End: last }[event.key];
    if (target === undefined) return;
    event.preventDefault();
    choose(target);
  };
  const needle = found !== -1 && h("path", { class: "needle", d: `M${x} 0V${SIZE}`, key: "needle" });

  return [
    h(
      "ul",
      { class: "legend", key: "legend" },
      h("li", {}, h("b", {}, group.period)),
      figures.map(([label, value]) => h("li", {}, h("span", { class: "label" }, label), " ", h("b", {}, value))),
    ),
    h(
      "div",
      {
        class: "trend",
        key: "plot",
        tabindex: 0,
        role: "slider",
        "aria-label": "Trend, selected period",
        "aria-valuemin": 0,
        "aria-valuemax": last,
        "aria-valuenow": selected,
        "aria-valuetext": `${group.period}: ${figures.map((figure) => figure.join(" ")).join(", ")}`,
        onpointermove: onpointer,
        onpointerdown: onpointer,
        onkeydown,
      },
      question?.type === "rating" && scorePanel(points, question, needle),
      responsesPanel(points, Math.min(COLUMN_WIDTH_MAX, slotWidth * 0.8), needle),
      h(
        "p",
        { class: "periods", key: "periods", "aria-hidden": "true", vars: { "--slot": String(slotWidth / SIZE) } },
        h("span", {}, groups[0].period),
        last > 0 && h("span", {}, groups[last].period),
      ),
    ),
  ];
}

/**
 * @param {Point[]} points
 * @param {Question} question
 * @param {unknown} needle
 */
function scorePanel(points, question, needle) {
  const { name, min, max, format } = scoreOf(question);
  const places = points.flatMap(({ group, x }) => {
    const { score } = countsOf(group, question);
    return score === null ? [] : [`${x.toFixed(1)} ${(((max - score) / (max - min)) * SIZE).toFixed(1)}`];
  });
  return panel("scores", name, [max, (min + max) / 2, min].map(format), [
    h("path", { class: "line one", d: places.length > 0 ? `M${places.join("L")}` : "", key: "line" }),
    h("path", { class: "line one dots", d: places.map((place) => `M${place}h0.01`).join(""), key: "dots" }),
    needle,
  ]);
}

/**
 * @param {Point[]} points
 * @param {number} width
 * @param {unknown} needle
 */
function responsesPanel(points, width, needle) {
  const top = roundUp(Math.max(...points.map(({ group }) => group.responses)));
  const columns = points.map(({ group, x }) => {
    const y = SIZE - (group.responses / top) * SIZE;
    return `M${(x - width / 2).toFixed(2)} ${SIZE}V${y.toFixed(1)}h${width.toFixed(2)}V${SIZE}z`;
  });
  return panel("volume", "Responses", [top, 0].map(exact), [
    h("path", { class: "response-columns", d: columns.join(""), key: "columns" }),
    needle,
  ]);
}

/**
 * @param {string} key
 * @param {string} title
 * @param {string[]} ticks The labels of the evenly spaced grid lines, from top to bottom.
 * @param {unknown[]} shapes
 */
function panel(key, title, ticks, shapes) {
  const grid = ticks.map((_, index) => `M0 ${(index / (ticks.length - 1)) * SIZE}H${SIZE}`).join("");
  return h(
    "div",
    { class: `panel ${key}`, key, "aria-hidden": "true" },
    h("span", { class: "panel-title" }, title),
    h(
      "span",
      { class: "ticks" },
      ticks.map((tick) => h("span", {}, tick)),
    ),
    h(
      "svg",
      { viewBox: `0 0 ${SIZE} ${SIZE}`, preserveAspectRatio: "none" },
      h("path", { class: "grid", d: grid, key: "grid" }),
      shapes,
    ),
  );
}
