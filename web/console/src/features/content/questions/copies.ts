// Creates questions and choices from existing ones and from pasted text.

import { patch } from "../binding";
import { newId } from "../ids";
import type { ChoiceQuestion, Question } from "../payload";
import { withText } from "../texts";

export const CHOICES_MAX = 20;
const LIST_MARKER = /^([-*•◦▪·–\uf0b7]|\d\d?[.)])\s+/;

type Choices = ChoiceQuestion["choices"];

/** Returns a copy with new IDs, and its position: after the original, or last if the order `isLocked`. */
export function copyQuestion(
  question: Question,
  all: Question[],
  isLocked: boolean,
): { item: Question; index: number } {
  const after = all.indexOf(question) + 1;
  const index = isLocked ? all.length : after;
  const item = { ...question, id: newId() };
  if (item.type === "one" || item.type === "some") {
    const ids = new Map(item.choices.map(({ id }) => [id, newId()]));
    const toCopy = (id: string): string => ids.get(id) ?? id;
    item.choices = item.choices.map((choice) => ({ ...choice, id: toCopy(choice.id) }));
    item.next = item.next?.map((branch) => patch(branch, { is: branch.is?.map(toCopy) }));
  }
  // A copy of a page's first question must not split the page. At the end, its rules would point backwards.
  const changes =
    index === after
      ? { same_page: question.same_page || all[after]?.same_page }
      : { same_page: undefined, next: undefined };
  return { item: patch<Question>(item, changes), index };
}

/** Splits pasted text into its lines without list markers, or into the cells of a single spreadsheet row. */
export function splitPasted(text: string): string[] {
  const lines = text
    .split(/[\r\n\v\u2028\u2029]/)
    .map((line) => line.trim())
    .filter(Boolean);
  const bare = lines.every((line) => LIST_MARKER.test(line))
    ? lines.map((line) => line.replace(LIST_MARKER, ""))
    : lines;
  const parts = bare.length === 1 ? bare.flatMap((line) => line.split("\t")) : bare;
  return parts.map((part) => part.replaceAll("\t", " ").trim()).filter(Boolean);
}

/** Adds a choice per text from `start` on. Empty choices are filled, and the one at `start` too if it `isReplaced`. */
export function insertChoices(
  before: Choices,
  texts: string[],
  { start, isReplaced, lang }: { start: number; isReplaced: boolean; lang: string },
): { choices: Choices; omitted: string[] } {
  const choices = [...before];
  for (const [offset, text] of texts.entries()) {
    const index = start + offset;
    const choice = choices[index];
    if (choice && (choice.text === "" || (offset === 0 && isReplaced))) {
      choices[index] = { ...choice, text: withText(choice.text, lang, text, lang) ?? text };
    } else if (choices.length < CHOICES_MAX) {
      choices.splice(index, 0, { id: newId(), text });
    } else {
      return { choices, omitted: texts.slice(offset) };
    }
  }
  return { choices, omitted: [] };
}
