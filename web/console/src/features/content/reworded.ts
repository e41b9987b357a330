// Keeps the answers to a choice from moving to another text.
//
// The node counts answers by the choice's ID. If "Price" becomes "Support" under the same ID, by an edit or a restore,
// the votes for one are reported as votes for the other. So such a choice gets a new ID. The node then reports the old
// one as removed, and continues it if a later restore brings it back. A spelling correction keeps its ID.

import type { Definition } from "@/api/types";
import { editDistance } from "@/lib/closeMatch";
import { deriveChoiceId } from "./ids";
import { asBuiltIn, originalLanguage, type Question, textOf } from "./payload";

export interface RewordedChoice {
  questionId: string;
  id: string;
  before: string;
  after: string;
}

/** In a shorter word, one letter often changes the meaning, as in "Iran" and "Iraq". */
const LONG_WORD = /^\p{L}{5,}$/u;

const wordsOf = (text: string): string[] =>
  text
    .trim()
    .toLowerCase()
    .replace(/[.!?]+$/, "")
    .split(/\s+/);

const sortLetters = (word: string): string => [...word].sort().join("");

/** Whether two words differ by one letter, or by two swapped letters. */
function isMisspelling(one: string, other: string): boolean {
  if (!LONG_WORD.test(one) || !LONG_WORD.test(other)) return false;
  return editDistance(one, other) <= (sortLetters(one) === sortLetters(other) ? 2 : 1);
}

function isSameWording(before: string, after: string): boolean {
  const [earlier, words] = [wordsOf(before), wordsOf(after)];
  if (earlier.length !== words.length) return false;
  return words.every((word, index) => word === earlier[index] || isMisspelling(word, earlier[index] ?? ""));
}

const choicesOf = (question: Question | undefined) =>
  question?.type === "one" || question?.type === "some" ? question.choices : [];

/** Returns the choices of the main content that have the same ID in both definitions, but another wording. */
export function findReworded(current: Definition, next: Definition): RewordedChoice[] {
  const [saved, view] = [asBuiltIn(current.engagement.payload), asBuiltIn(next.engagement.payload)];
  if (saved?.kind !== "survey" || view?.kind !== "survey") return [];
  return view.questions.flatMap((question) => {
    const savedChoices = choicesOf(saved.questions.find(({ id }) => id === question.id));
    return choicesOf(question).flatMap(({ id, text }) => {
      const earlier = savedChoices.find((choice) => choice.id === id);
      const lang = originalLanguage(saved);
      const [before, after] = [textOf(earlier?.text, lang), textOf(text, lang)];
      return earlier && !isSameWording(before, after) ? { questionId: question.id, id, before, after } : [];
    });
  });
}

function withNewIds(question: Question, reworded: RewordedChoice[]): Question {
  const own = reworded.filter(({ questionId }) => questionId === question.id);
  if (own.length === 0 || (question.type !== "one" && question.type !== "some")) return question;
  function replace(id: string): string {
    const choice = own.find((candidate) => candidate.id === id);
    return choice ? deriveChoiceId(id, choice.after) : id;
  }
  const choices = question.choices.map((choice) => ({ ...choice, id: replace(choice.id) }));
  const next = question.next?.map((branch) => (branch.is ? { ...branch, is: branch.is.map(replace) } : branch));
  return { ...question, choices, ...(next && { next }) };
}

/** Gives the reworded choices new IDs, also in the branches and the variants. */
export function separateAnswers(definition: Definition, reworded: RewordedChoice[]): Definition {
  if (reworded.length === 0) return definition;
  function convert<Content extends { payload?: unknown }>(content: Content): Content {
    const view = asBuiltIn(content.payload);
    if (view?.kind !== "survey") return content;
    return { ...content, payload: { ...view, questions: view.questions.map((one) => withNewIds(one, reworded)) } };
  }
  const variants = definition.variants?.map(convert);
  return { ...definition, engagement: convert(definition.engagement), ...(variants && { variants }) };
}
