/**
 * Finds the questions whose type or scale an edit has changed. Five stars must not become a 5 out of 10.
 */
import type { Question } from "../content/payload.ts";
import type { Answers } from "../drafts/answers.ts";
import { rangeOf } from "./questions.ts";

type Shapes = Readonly<Record<string, string>>;

const shapeOf = (question: Question): string => (question.type === "rating" ? rangeOf(question).join() : question.type);

export const shapesOf = (questions: readonly Question[]): Shapes => Object.fromEntries(questions.map((question) => [question.id, shapeOf(question)]));

/** Returns an empty answer for each question that has another shape than `before`. */
export function clearReshaped(before: Shapes, questions: readonly Question[]): Answers {
  const earlier = new Map(Object.entries(before));
  const reshaped = questions.filter((question) => earlier.has(question.id) && earlier.get(question.id) !== shapeOf(question));
  return Object.fromEntries(reshaped.map(({ id }) => [id, null]));
}
