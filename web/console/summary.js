// Types of the summary and responses APIs, and the figures that the console shows for each question.

import { exact, NONE, percent } from "./format.js";

/**
 * @typedef {import("./payload-questions.js").Question} Question
 * @typedef {{count: number, invalid: number, counts: Record<string, number>, score: number | null}} Counts
 * @typedef {{period: string | null, value: string | null, responses: number, questions: Record<string, Counts>}} Group
 * @typedef {{skipped: number, left: number, open: number}} Progress
 * @typedef {{groups: Group[], attributes: string[], progress: Record<string, Progress>}} Summary
 * @typedef {{user: string, window: string, state: string, step: number, data: unknown, at: number}} ResponseLine
 * @typedef {Question & Progress & {number: number, result: Counts}} QuestionResult
 */

/** @type {Counts} */
const NO_COUNTS = { count: 0, invalid: 0, counts: {}, score: null };
/** @type {Progress} */
const NO_PROGRESS = { skipped: 0, left: 0, open: 0 };

/**
 * Reads an own property. A question or choice may have an ID such as `constructor`.
 * @template T
 * @param {Record<string, T>} record
 * @param {string | number} key
 */
export function own(record, key) {
  return Object.hasOwn(record, key) ? record[key] : undefined;
}

/** @type {(group: Group, question: Question) => Counts} */
export const countsOf = (group, { id }) => own(group.questions, id) ?? NO_COUNTS;

/**
 * Joins the questions with an ungrouped summary. The count of an `info` page is its number of clicks.
 * @param {Question[]} questions
 * @param {Summary} summary
 * @returns {QuestionResult[]}
 */
export function questionResults(questions, { groups: [group], progress }) {
  return questions.map((question, index) => ({
    ...question,
    ...(own(progress, question.id) ?? NO_PROGRESS),
    number: index + 1,
    result: countsOf(group, question),
  }));
}

/**
 * Describes the score of a rating question.
 * @param {Question} question
 * @returns {{name: string, hint: string, min: number, max: number, format: (score: number | null) => string}}
 */
export function scoreOf({ score, scale: [min, max] }) {
  /** @type {(unit: string) => (value: number | null) => string} */
  const withUnit = (unit) => (value) => (value === null ? NONE : `${String(value).replace("-", "−")}${unit}`);
  if (score === "nps") return { name: "NPS", hint: "−100 to 100", min: -100, max: 100, format: withUnit("") };
  if (score === "csat") return { name: "CSAT", hint: "rated 4 or 5", min: 0, max: 100, format: withUnit(" %") };
  if (score === "ces") return { name: "CES", hint: `mean out of ${max}`, min, max, format: withUnit("") };
  return { name: "Mean", hint: `out of ${max}`, min, max, format: withUnit("") };
}

/**
 * Returns the table columns that compare groups: the number of responses and the figures of one question.
 * @param {Question | undefined} question
 */
export function groupColumns(question) {
  const responses = numberColumn("responses", "Responses", (group) => group.responses, exact);
  if (!question) return [responses];
  /** @type {(group: Group) => Counts} */
  const counts = (group) => countsOf(group, question);
  /** @type {(group: Group, choice: string | number) => number | null} */
  const share = (group, choice) => {
    const { count, counts: byChoice } = counts(group);
    return count === 0 ? null : (own(byChoice, choice) ?? 0) / count;
  };
  const { name, format } = scoreOf(question);
  const figures =
    question.type === "rating"
      ? [numberColumn("score", name, (group) => counts(group).score, format)]
      : question.choices.map(({ id, words }) =>
          numberColumn(`choice ${id}`, words || String(id), (group) => share(group, id), percent),
        );
  return [
    ...figures,
    responses,
    numberColumn("valid", "Valid answers", (group) => counts(group).count, exact),
    numberColumn("invalid", "Invalid", (group) => counts(group).invalid, exact),
  ];
}

/**
 * @param {string} key
 * @param {string} label
 * @param {(group: Group) => number | null} value
 * @param {(value: number | null) => string} format
 */
function numberColumn(key, label, value, format) {
  return { key, label, number: true, sort: value, cell: (/** @type {Group} */ group) => format(value(group)) };
}
