/**
 * Groups a survey's questions into pages, and a page's ratings into grids.
 */
import type { Question } from "../content/payload.ts";
import { rangeOf } from "./questions.ts";

const rulesOf = ({ next }: Question): NonNullable<Question["next"]> => (Array.isArray(next) ? next : []);

/** A direct publish may have `same_page` where a campaign cannot. It is ignored there, so that every branch still works. */
function joinsPrevious(questions: readonly Question[], index: number): boolean {
  const question = questions[index];
  const previous = questions[index - 1];
  if (question?.same_page !== true || !previous || rulesOf(previous).length) return false;
  return !questions.flatMap(rulesOf).some((rule) => rule?.to === question.id);
}

/** Returns the index of the first question on the page that has the question `index`. */
export const pageStart = (questions: readonly Question[], index: number): number =>
  joinsPrevious(questions, index) ? pageStart(questions, index - 1) : index;

/** Returns the questions of the page that starts at `start`. */
export function pageAt(questions: readonly Question[], start: number): Question[] {
  let end = start + 1;
  while (joinsPrevious(questions, end)) end++;
  return questions.slice(start, end);
}

const scaleOf = (question: Question): string => `${rangeOf(question)} ${question.look ?? "numbers"}`;

/** Whether two questions are ratings of one scale. */
export const shareScale = (one: Question | undefined, other: Question | undefined): boolean =>
  one?.type === "rating" && other?.type === "rating" && scaleOf(one) === scaleOf(other);
