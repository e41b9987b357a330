import { expect, test } from "vitest";
import type { Definition } from "@/api/types";
import { deriveChoiceId } from "./ids";
import { findReworded, separateAnswers } from "./reworded";

function survey(text: string, id = "a"): Definition {
  const choices = [
    { id, text },
    { id: "b", text: "Speed" },
  ];
  const question = { id: "why", type: "one", title: "Why?", choices, next: [{ is: [id, "b"], to: "end" }] };
  const payload = { kind: "survey", questions: [question] };
  const variants = [
    { id: "main", weight: 1 },
    { id: "own", weight: 1, payload },
  ];
  return { audience: "everyone", engagement: { payload }, variants };
}

test.each([
  ["Price", "Support"],
  ["Likely", "Unlikely"],
  ["Plan A", "Plan B"],
  ["Up to 10000", "Up to 50000"],
  ["< 10", "> 10"],
])("%s and %s are different choices", (before, after) => {
  expect(findReworded(survey(before), survey(after))).toEqual([{ questionId: "why", id: "a", before, after }]);
});

test.each([
  ["Pirce", "Price"],
  ["Too expensve", "too  expensive."],
])("%s is corrected to %s", (before, after) => {
  expect(findReworded(survey(before), survey(after))).toEqual([]);
});

test("a reworded choice gets a new ID in its branches and variants, and a restore brings back the old one", () => {
  const [original, edited] = [survey("Price"), survey("Support")];
  const published = separateAnswers(edited, findReworded(original, edited));
  const id = deriveChoiceId("a", "Support");
  expect(id).toMatch(/^support_[a-z0-9]{5}$/);
  expect(published).toEqual(survey("Support", id));
  expect(findReworded(published, original)).toEqual([]);
});
