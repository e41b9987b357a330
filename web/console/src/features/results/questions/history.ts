// Names the questions and choices that edits have removed, or that only a variant has.

import type { Schemas } from "@/api/types";
import { type Choice, own, type ResultQuestion } from "./model";

/** The questions of each stored revision, newest first. */
export type History = { revision: number; questions: ResultQuestion[]; variants?: Variant[] }[];
type Variant = { id: string; questions: ResultQuestion[] };
type Counts = Schemas["QuestionSummary"];

/** Splits a key of the form `id` or `id@revision` into the ID and the questions that it may refer to. */
function lookUp(key: string, history: History): { id: string; revision?: string; questions: ResultQuestion[] } {
  const [, id = key, revision] = /^(.+)@(\d+)$/.exec(key) ?? [];
  const entries = history.filter((entry) => !revision || entry.revision === Number(revision));
  const contents = entries.flatMap((entry) => [entry, ...(entry.variants ?? [])]);
  return { id, revision, questions: contents.flatMap(({ questions }) => questions) };
}

/** Questions with the same ID and shape are counted together. */
const shapeOf = (question: ResultQuestion): string =>
  question.type === "rating" ? question.scale.join() : question.type.replace("some", "one");

/** Returns the questions that have another shape in a current variant, under the keys that the node gives them. */
function variantQuestions(
  current: ResultQuestion[],
  counted: Record<string, Counts>,
  history: History,
): ResultQuestion[] {
  return current.flatMap((main) => {
    const keys = Object.keys(counted).filter((key) => key.startsWith(`${main.id}@`) && !counted[key]?.removed);
    const forms = (history[0]?.variants ?? []).flatMap(({ id: variant, questions }) =>
      questions
        .filter((question) => question.id === main.id && shapeOf(question) !== shapeOf(main))
        .map((question) => ({ variant, question })),
    );
    const [key] = keys;
    const [form] = forms;
    // The summary does not report which of several shapes a key counts.
    if (!key || !form || keys.length > 1)
      return keys.map(
        (key): ResultQuestion => ({
          ...main,
          key,
          isExtra: true,
          title: `${main.title} (${key})`,
          type: "one",
          choices: [],
        }),
      );
    const names = forms.map(({ variant }) => variant).join(", ");
    return [{ ...form.question, key, isExtra: true, title: `${form.question.title} (variant ${names})` }];
  });
}

function removedQuestion(key: string, history: History): ResultQuestion {
  const { id, revision, questions } = lookUp(key, history);
  // The node drops old revisions, but keeps their counts.
  const unknown: ResultQuestion = { id, key, title: id, position: 0, type: "one", choices: [] };
  const question = questions.find((candidate) => candidate.id === id) ?? unknown;
  return {
    ...question,
    key,
    isExtra: true,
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

/** Adds the variants' questions, and the removed questions and choices that have answers, to the current questions. */
export function withExtras(
  current: ResultQuestion[],
  counted: Record<string, Counts>,
  history: History,
): ResultQuestion[] {
  const removed = Object.keys(counted).filter(
    (key) => counted[key]?.removed && !current.some((other) => other.key === key),
  );
  const all = [
    ...current,
    ...variantQuestions(current, counted, history),
    ...removed.map((key) => removedQuestion(key, history)),
  ];
  return all.map((question) => withCountedChoices(question, own(counted, question.key), history));
}

/** Returns the one of `questions` that counts the answers to `asked`, a question of any revision. */
export function counterpartOf(asked: ResultQuestion, questions: ResultQuestion[]): ResultQuestion | undefined {
  const candidates = questions.filter((question) => question.id === asked.id && shapeOf(question) === shapeOf(asked));
  return candidates.find(({ title }) => title.startsWith(asked.title)) ?? candidates[0];
}
