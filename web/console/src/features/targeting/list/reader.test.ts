import { expect, test } from "vitest";
import { type Answer, toParameters, withAnswer } from "./reader";

function answer(value: string): Answer {
  const choices = [{ value, label: value }];
  return { question: { topic: "where", column: "status", text: "", choices }, values: [value] };
}

test("status columns with the same header have separate answers", () => {
  const answers = ["2=done", "3=started", "3=done"].map(answer).reduce(withAnswer, []);
  expect(toParameters(answers)).toEqual({ where: "2=done\n3=done" });
});
