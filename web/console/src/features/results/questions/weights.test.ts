import { expect, test } from "vitest";
import { countAnswers, findMetric } from "../metrics";
import { questionsOf } from "./model";
import type { Counts, Group } from "./view";

const rating = (id: string, fields = {}) => ({ id, type: "rating", score: "nps", title: id, ...fields });
const survey = (...questions: object[]) => questionsOf({ kind: "survey", questions });

/** Three users of one account give a 10, and the only user of another gives a 0. */
const PLAIN: Counts = { count: 4, invalid: 0, counts: { 0: 1, 10: 3 }, score: 50 };
const WEIGHTED: Counts = { ...PLAIN, score: 0, units: 2, shares: { 0: 0.5, 10: 0.5 } };

test("a share and its sample size follow the weights", () => {
  const promoters = findMetric("a.9-10", survey(rating("a")));
  const figures = (group: Group) => [promoters.read(group), countAnswers(promoters, group)];
  expect(figures({ responses: 4, questions: { a: PLAIN } })).toEqual([0.75, 4]);
  expect(figures({ responses: 4, units: 2, questions: { a: WEIGHTED } })).toEqual([0.5, 2]);
});

test("a grid pools the weights of its rows, and counts an account once", () => {
  const grid = findMetric(null, survey(rating("a"), rating("b", { same_page: true })));
  const b: Counts = { count: 3, invalid: 0, counts: { 10: 3 }, score: 100, units: 1, shares: { 10: 1 } };
  const group = { responses: 4, units: 2, questions: { a: WEIGHTED, b } };
  expect([grid.read(group), countAnswers(grid, group)]).toEqual([33.3, 2]);
});
