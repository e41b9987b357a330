// Describes the values and list items of a payload for a comparison.

import {
  languageName,
  originalLanguage,
  type Payload,
  type Question,
  type Texts,
  textOf,
} from "@/features/content/payload";
import { describeBranch } from "@/features/content/questions/branches";
import { formatList, humanize, plural } from "@/lib/format";
import { isObject } from "@/lib/json";
import { fieldLabel, TEXT_FIELDS, valueLabel } from "./labels";

export const toJson = (value: unknown): string | undefined => JSON.stringify(value, null, 2);

export function display(value: unknown, field = ""): string | undefined {
  if (typeof value === "boolean") return value ? "Yes" : "No";
  if (typeof value === "number" && field === "delay") return plural(value, "second");
  if (typeof value === "string" && value !== "") return valueLabel(field, value);
  if (Array.isArray(value) && value.length > 0) return value.map((item) => `(${display(item)})`).join(", ");
  if (!isObject(value)) return toJson(value);
  const labelOf = TEXT_FIELDS.has(field) ? languageName : fieldLabel;
  return Object.entries(value)
    .map(([name, item]) => `${labelOf(name)}: ${display(item, name)}`)
    .join(" · ");
}

/** `“Why?” (German: “Warum?”)` */
function quote(texts: Texts, view: Payload): string {
  const original = textOf(texts, originalLanguage(view));
  const translations = Object.entries(isObject(texts) ? texts : {})
    .filter(([, text]) => text !== original)
    .map(([lang, text]) => `${languageName(lang)}: “${text}”`);
  return translations.length > 0 ? `“${original}” (${translations.join(", ")})` : `“${original}”`;
}

const describeFields = (fields: object): string[] =>
  Object.entries(fields).flatMap(([name, value]) =>
    name === "id" || value === undefined ? [] : `${fieldLabel(name)}: ${display(value, name)}`,
  );

const asQuestion = (item: object, view: Payload): Question | undefined =>
  view.kind === "survey" ? view.questions.find((question) => question === item) : undefined;

/** Returns one line per rule, or undefined if the item is not a question with rules. */
export function describeBranches(item: object, view: Payload): string | undefined {
  const question = asQuestion(item, view);
  if (!question?.next?.length || view.kind !== "survey") return undefined;
  return question.next.map((branch) => `It ${describeBranch(branch, question, view)}`).join("\n");
}

function describeQuestion(question: Question, view: Payload): string {
  const { type, title, optional, next, choices, other, ...rest } = { choices: [], other: false, ...question };
  const kind = humanize(`${optional ? "optional " : ""}${valueLabel("type", type)}`);
  const labels = choices.map((choice) => quote(choice.text, view) + (choice.exclusive ? " (exclusive)" : ""));
  const lines = [
    `${kind} ${type === "info" ? "screen" : "question"} ${quote(title, view)}`,
    labels.length > 0 && `Users choose from ${formatList(other ? [...labels, "“Other”"] : labels, "and", Infinity)}`,
    describeBranches(question, view),
    ...describeFields(rest),
  ];
  return lines.filter(Boolean).join("\n");
}

/** Describes a whole question, choice, button, stop or checklist item of `view`, without its ID. */
export function describeItem(item: Record<string, unknown>, view: Payload): string | undefined {
  const question = asQuestion(item, view);
  if (question) return describeQuestion(question, view);
  const { [item.title ? "title" : "text"]: name, ...rest } = item;
  return name ? [quote(name as Texts, view), ...describeFields(rest)].join("\n") : display(item);
}
