// Finds the answers that are comments.

import { asBuiltIn } from "@/features/content/payload";
import { anyOf } from "../filters/filter";
import type { ResponseLine } from "../queries";
import { askedIn, earlierAnswersOf } from "../questions/answers";
import { counterpartOf, type History } from "../questions/history";
import { fieldsOf, formatValue, OTHER, own, type ResultQuestion } from "../questions/model";
import { countOf, countsOf, type Group } from "../questions/view";

export interface CommentField {
  /** The key in a response's data. */
  id: string;
  /** The name in filters. */
  name: string;
  title: string;
}

/** Returns the text questions and the texts of "Other" choices. Numbers and contact details are not comments. */
export function commentFieldsOf(questions: ResultQuestion[], payload: unknown): CommentField[] {
  const view = asBuiltIn(payload);
  const current = view?.kind === "survey" ? view.questions : [];
  const formatted = current.filter((question) => question.type === "text" && (question.input ?? "text") !== "text");
  return questions.flatMap((question) => {
    const { id, key, title } = question;
    const name = `answer.${key}`;
    if (question.type === "text")
      return question.isNumber || formatted.some((other) => other.id === key) ? [] : { id, name, title };
    const hasWriteIn = "choices" in question && key === id && question.choices.some((choice) => choice.key === OTHER);
    return hasWriteIn ? { id: `${id}.${OTHER}`, name: `${name}.${OTHER}`, title: `${title} (Other)` } : [];
  });
}

export const filterNameOf = (fields: CommentField[]): string => anyOf(fields.map(({ name }) => name));

/** Returns whether a group has answered a question of the fields with a text, or with "Other". */
export function hasComments(group: Group, questions: ResultQuestion[], fields: CommentField[]): boolean {
  const isField = (name: string): boolean => fields.some((field) => field.name === name);
  return questions.some((question) => {
    const name = `answer.${question.key}`;
    const counts = countsOf(group, question);
    return isField(name) ? counts.count > 0 : isField(`${name}.${OTHER}`) && countOf(counts, [OTHER]) > 0;
  });
}

/** Returns a response's comment. If an edit has reused an ID, it belongs to the question that the user was asked. */
export function commentOf(
  line: ResponseLine,
  { id, name }: CommentField,
  { questions, history }: { questions: ResultQuestion[]; history: History },
): string {
  const nameOf = (asked: ResultQuestion): string => `answer.${(counterpartOf(asked, questions) ?? asked).key}`;
  const isOtherQuestion = askedIn(line, history).some((asked) => asked.id === id && nameOf(asked) !== name);
  const latest = isOtherQuestion ? undefined : own(fieldsOf(line.data), id);
  const earlier = earlierAnswersOf(line, history).find(({ question }) => nameOf(question) === name);
  return formatValue(latest ?? own(earlier?.data, id));
}
