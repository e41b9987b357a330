// Names the questions and choices that edits have removed.

import type { Schemas } from "@/api/types";
import { type Choice, own, type ResultQuestion } from "./model";

/** The questions of each stored revision, newest first. */
export type History = { revision: number; isDraft?: boolean; questions: ResultQuestion[] }[];
type Counts = Schemas["QuestionSummary"];

/** Splits a key of the form `id` or `id@revision` into the ID and the questions that it may refer to. */
function lookUp(key: string, history: History): { id: string; revision?: string; questions: ResultQuestion[] } {
  const [, id = key, revision] = /^(.+)@(\d+)$/.exec(key) ?? [];
  const entries = history.filter((entry) => !revision || entry.revision === Number(revision));
  return { id, revision, questions: entries.flatMap((entry) => entry.questions) };
}

function removedQuestion(key: string, history: History): ResultQuestion {
  const { id, revision, questions } = lookUp(key, history);
  // The node drops old revisions, but keeps their counts.
  const unknown: ResultQuestion = { id, key, title: id, position: 0, type: "one", choices: [] };
  const question = questions.find((candidate) => candidate.id === id) ?? unknown;
  return {
    ...question,
    key,
    isRemoved: true,
    title: `${question.title} (${revision ? `revision ${revision}` : "removed"})`,
  };
}

function withCountedChoices(question: ResultQuestion, counts: Counts | undefined, history: History): ResultQuestion {
  if (!counts || !("choices" in question)) return question;
  const missing = Object.keys(counts.counts).filter((key) => !question.choices.some((choice) => choice.key === key));
  const added = missing.map((key): Choice => {
    const { id, questions } = lookUp(key, history);
    const choices = questions.flatMap((other) => (other.id === question.id && "choices" in other ? other.choices : []));
    const text = choices.find((choice) => choice.id === id)?.text ?? key;
    return { key, id, text: counts.removed_choices?.includes(key) ? `${text} (removed)` : text };
  });
  return { ...question, choices: [...question.choices, ...added] };
}

/** Adds the removed questions and choices that have answers to the current questions. */
export function withRemoved(
  current: ResultQuestion[],
  counted: Record<string, Counts>,
  history: History,
): ResultQuestion[] {
  const removed = Object.keys(counted).filter(
    (key) => counted[key]?.removed && !current.some((other) => other.key === key),
  );
  const all = [...current, ...removed.map((key) => removedQuestion(key, history))];
  return all.map((question) => withCountedChoices(question, own(counted, question.key), history));
}

/** Returns the one of `questions` that counts the answers to `asked`, a question of any revision. */
export function counterpartOf(asked: ResultQuestion, questions: ResultQuestion[]): ResultQuestion | undefined {
  const shapeOf = (question: ResultQuestion): string =>
    question.type === "rating" ? question.scale.join() : question.type.replace("some", "one");
  const candidates = questions.filter((question) => question.id === asked.id && shapeOf(question) === shapeOf(asked));
  return candidates.find(({ title }) => title.startsWith(asked.title)) ?? candidates[0];
}
