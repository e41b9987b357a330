import { expect, test } from "vitest";
import { addedIds, responseFunnel } from "./funnelSteps";
import { questionsOf } from "./questions/model";

const questions = (...ids: string[]) =>
  questionsOf({ kind: "survey", questions: ids.map((id) => ({ id, type: "text", title: id })) });

test("a question that was added to the draft does not count as added", () => {
  const history = [
    { revision: 3, questions: questions("new", "a", "b") },
    { revision: 2, questions: questions("a", "b") },
    { revision: 1, questions: questions("a"), isDraft: true },
  ];
  expect(addedIds({ kind: "survey", totals: { steps: [0, 0] } }, history[0].questions, history)).toEqual(["new"]);
});

test("a new first question leaves the later rows right", () => {
  // Ten users answered `a`, and six of them branched around `b`. Five closed the old revision without an answer.
  const counts = { new: 3, a: 10, b: 4 };
  const counted = Object.fromEntries(Object.entries(counts).map(([id, count]) => [id, { count, invalid: 0 }]));
  const summary = { groups: [{ responses: 11, questions: counted }], progress: { a: { left: 6 } } };
  const bars = responseFunnel(questions("new", "a", "b"), summary, ["new"]);
  expect(bars.map(({ count }) => count)).toEqual([11, 3, 10, 10, 10]);
  expect(bars[3].note).toBe("6 not asked");
});
