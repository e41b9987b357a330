/**
 * The answer to the first question that the user gives before the page connects.
 */
import { type Answers, hasInput } from "../ui/drafts/answers.ts";
import { make } from "../ui/frame/dom.ts";
import type { Question } from "../ui/content/payload.ts";
import { controls, read } from "../ui/surveys/questions.ts";
import type { Speech } from "../ui/content/speech.ts";

/** The answers on the first screen, or the address's `answer` if that screen had no question. */
export type FirstAnswer = Answers | string | undefined;

/** An email can preselect a rating or a single choice. */
function fromEmail({ id, type }: Question, answer: string): Answers {
  if (type === "rating") return { [id]: /^\d+$/.test(answer) ? Number(answer) : null };
  return { [id]: type === "one" && answer !== "other" ? answer : null };
}

/** Returns the answer if the question allows it. An email may be older than the survey's latest edit. */
export function fitAnswer(question: Question, speech: Speech, answer: FirstAnswer): Answers | undefined {
  if (!answer) return undefined;
  const answers = typeof answer === "string" ? fromEmail(question, answer) : answer;
  // An introduction that the user has just read is not shown again, unless it has a link to follow.
  if (question.type === "info") return typeof answer !== "string" && question.id in answers && !question.href ? answers : undefined;
  const fitted = read(question, make("div", {}, controls(question, speech, answers)));
  return hasInput(fitted) ? fitted : undefined;
}
