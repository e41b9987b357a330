import { expect, test } from "vitest";
import { checkRows, mergeRows, rowOf, topicOf } from "./topicForm";

const topic = (name: string, ...keywords: string[]) => ({ name, keywords });

test("keywords are split as people type them, but only after an edit", () => {
  const row = rowOf(topic(" Price ", 'Cost, “too much”;料金，高い、　値段\ncost,, "fee"'));
  expect(topicOf(row)).toEqual(topic("Price", "cost", "too much", "料金", "高い", "値段", "fee"));
  const stored = topic("Price", "1,000");
  expect(topicOf(rowOf(stored, stored))).toEqual(stored);
});

test("limits count bytes and keywords", () => {
  const count = (name: string, ...keywords: string[]) => checkRows([rowOf(topic(name, ...keywords))]).length;
  const many = Array.from({ length: 30 }, (_, index) => `k${index}`);
  expect([count("é".repeat(32), "高".repeat(21)), count("a", ...many)]).toEqual([0, 0]);
  expect([count("é".repeat(33), "高".repeat(22)), count("a", ...many, "x"), count("", ",")]).toEqual([2, 1, 2]);
});

test("a merge keeps the additions and removals of both editors", () => {
  const base = [topic("Both", "a", "b", "c"), topic("They remove", "x"), topic("I remove", "x")];
  const rows = [rowOf(topic("Renamed", "b", "c", "d"), base[0]), rowOf(base[1], base[1]), rowOf(topic("New", "m"))];
  const latest = [topic("Both", "a", "b", "e"), base[2], topic("new", "t"), topic("Theirs", "x")];
  const expected = [topic("Renamed", "b", "e", "d"), topic("New", "t", "m"), topic("Theirs", "x")];
  expect(mergeRows(rows, base, latest).map(topicOf)).toEqual(expected);
});

test("a merge keeps either editor's change to the matching rule", () => {
  const base = topic("AI", "ai");
  const switched = { ...base, match: "words" };
  const extended = topic("AI", "ai", "llm");
  for (const [mine, theirs] of [
    [switched, extended],
    [extended, switched],
  ])
    expect(mergeRows([rowOf(mine, base)], [base], [theirs]).map(topicOf)).toEqual([{ ...extended, match: "words" }]);
});
