/**
 * What a person has answered, and where that leads. Decides only; the survey draws.
 */
import type { Question } from "../content/payload.ts";

/** By the question's id; `<id>.other` has their own words. `null`: it was seen and skipped. */
export type Answer = number | string | readonly string[] | null;
export type Answers = Record<string, Answer>;

/** Returns a copy without a prototype, because a question's ID may be `constructor`. */
export const copyOf = (answers: unknown): Answers => Object.assign(Object.create(null), answers);

/** Copies `answers` into each target. An answer without a write-in removes the earlier write-in. */
export function applyAnswers(answers: Answers, ...targets: readonly Answers[]): void {
  for (const target of targets) {
    for (const id in answers) delete target[`${id}.other`];
    Object.assign(target, answers);
  }
}

/** Returns the answers of `after` that differ from those of `before`. A choice and its write-in count as one answer. */
export function changedAnswers(before: Answers, after: Answers): Answers {
  const isChanged = (id: string): boolean => [id, `${id}.other`].some((key) => JSON.stringify(before[key]) !== JSON.stringify(after[key]));
  return Object.fromEntries(Object.entries(after).filter(([key]) => key !== "$lang" && isChanged(key.replace(/\.other$/, ""))));
}

/** The server sends a link bullets in place of typed text, and keeps the text if they are sent back. */
export const isMasked = (answer: unknown): boolean => typeof answer === "string" && /^•+$/.test(answer);

/** Whether anything is typed or selected. */
export const hasInput = (answers: Answers): boolean => Object.values(answers).some((answer) => answer !== null);

/** What the server takes with a step. */
export const MAX_BYTES = 4096;

const sizeOf = (answers: Answers): number => new TextEncoder().encode(JSON.stringify(answers)).length;

/** Returns whether the server accepts the answers, with `spareBytes` left for later questions. */
export const fits = (answers: Answers, spareBytes = 0): boolean => sizeOf(answers) + spareBytes <= MAX_BYTES;

/** Shortens `$page`, and then the longest texts, until the server accepts the answers. Texts are the last resort if choices overflow. */
export function fitted(answers: Answers): Answers {
  const fit = { ...answers };
  const lengthOf = (key: string): number => (typeof fit[key] === "string" ? (fit[key] as string).length : 0);
  for (let excess; (excess = sizeOf(fit) - MAX_BYTES) > 0; ) {
    const key = fit.$page ? "$page" : Object.keys(fit).reduce((one, other) => (lengthOf(other) > lengthOf(one) ? other : one));
    if (!lengthOf(key)) break;
    // A character has six bytes at most, and one that is written as two halves keeps both or none.
    fit[key] = (fit[key] as string).slice(0, -Math.ceil(excess / 6)).replace(/[\uD800-\uDBFF]$/, "");
    if (fit.$page === "") delete fit.$page;
  }
  return fit;
}

/** The index of the question that comes after that one was answered; the number of questions at the end. It never leads back. */
export function following(questions: readonly Question[], at: number, answer: Answer): number {
  const { next } = questions[at] as Question;
  const rule = (Array.isArray(next) ? (next as NonNullable<Question["next"]>) : []).find(
    ({ is, min, max, skipped }) =>
      (!skipped || answer === null) &&
      (!is || (answer !== null && [answer].flat().some((one) => is.includes(one as string)))) &&
      (min === undefined || (typeof answer === "number" && answer >= min)) &&
      (max === undefined || (typeof answer === "number" && answer <= max)),
  );
  const to = rule?.to === "end" ? questions.length : questions.findIndex(({ id }) => id === rule?.to);
  return to > at ? to : at + 1;
}

/**
 * The way from one question on, by index, as far as its questions were answered or skipped: at its end stands the first that was not, or, where there is none, the number of questions. What was
 * said in a branch that was left is not on it. `answers` has no prototype: an id may be `constructor`.
 */
export function wayFrom(at: number, questions: readonly Question[], answers: Answers): number[] {
  const question = questions[at];
  const answer = question && answers[question.id];
  return answer === undefined ? [at] : [at, ...wayFrom(following(questions, at, answer), questions, answers)];
}
