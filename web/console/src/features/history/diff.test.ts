import { expect, test } from "vitest";
import type { Definition } from "@/api/types";
import { parseExactJson } from "@/lib/json";
import { diffDefinitions } from "./diff";

const define = (payload: unknown): Definition => ({ audience: "everyone", engagement: { payload } });
const diff = (before: unknown, after: unknown): unknown[][] =>
  diffDefinitions(define(before), define(after)).map(Object.values);

test("questions are matched by ID, and languages are named", () => {
  const [a, b] = ["a", "b"].map((id) => ({ id, type: "text", title: "Why?" }));
  const translated = { ...b, title: { en: "Why?", de: "Warum?" } };
  expect(diff({ kind: "survey", questions: [a, b] }, { kind: "survey", questions: [translated, a] })).toEqual([
    ["Question 1 › Order", "2", "1"],
    ["Question 1 › Title (German)", undefined, "Warum?"],
    ["Question 2 › Order", "1", "2"],
  ]);
});

test("questions, choices and rules are described in words", () => {
  const choices = [
    { id: "c1", text: "Sales" },
    { id: "c2", text: "Support" },
  ];
  const role = { id: "q1", type: "one", title: { de: "Rolle?", en: "Role?" }, choices, other: true, shuffle: true };
  const why = { id: "q2", type: "text", title: "Why?", optional: true };
  const survey = (...questions: object[]): object => ({ kind: "survey", lang: "en", questions });
  expect(diff(survey(why), survey(role))).toEqual([
    ["Question 1", "Optional text question “Why?”", undefined],
    [
      "Question 1",
      undefined,
      "Single choice question “Role?” (German: “Rolle?”)\nUsers choose from “Sales”, “Support” and “Other”\nShuffle: Yes",
    ],
  ]);
  const edited = { ...role, choices: choices.slice(1), next: [{ is: ["c2"], to: "q2" }] };
  expect(diff(survey(role, why), survey(edited, why))).toEqual([
    ["Question 1 › Choice 1", "“Sales”", undefined],
    ["Question 1 › Branching", undefined, "It goes to “Why?” if the answer is “Support”"],
  ]);
});

test("an inserted stop does not shift the comparison", () => {
  const tour = (...stops: object[]): object => ({ kind: "tour", stops });
  expect(diff(tour({ title: "A", target: "#a" }), tour({ title: "New" }, { title: "B", target: "#a" }))).toEqual([
    ["Stop 1", undefined, "“New”"],
    ["Stop 2 › Title", "A", "B"],
  ]);
});

test.each([
  ['"x":1', '"x":"1"'],
  ['"x":1', '"x":1,"buttons":[]'],
  ['"text":"a"', '"text":{"en":"a"}'],
  ['"x":1', '"x":1,"__proto__":{}'],
])("the difference between %s and %s is shown", (...fields) => {
  const [before, after] = fields.map((text) => parseExactJson(`{"kind":"banner","title":"Hi",${text}}`));
  const [change] = diff(before, after);
  expect(change?.[1]).not.toEqual(change?.[2]);
});
