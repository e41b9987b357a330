// The questions of a payload as the results show them, with texts in the payload's own language.

import {
  asBuiltIn,
  CHECKLIST,
  originalLanguage,
  type Question,
  type Score,
  scaleOf,
  type Texts,
  textOf,
} from "@/features/content/payload";
import { isObject } from "@/lib/json";

interface Base {
  /** The key of the answer in a response's data. */
  id: string;
  /** The key in summaries, filters and CSV. It is `id@revision` if a later question has the same ID. */
  key: string;
  title: string;
  position: number;
  /** The number of the page of a survey. */
  page?: number;
  /** The question is not in the current main content. An edit removed it, or only a variant has it in this form. */
  isExtra?: boolean;
}

export interface Choice {
  /** A choice's ID, or a button's position. */
  key: string;
  id: string | undefined;
  text: string;
  /** The button closes the message without completing it. */
  dismisses?: boolean;
}

/** Adjacent ratings with the same scale and look on one page. `start` is the position of the first. */
type Grid = { start: number; heading: string };

export type Rating = Base & {
  type: "rating";
  score?: Score;
  scale: [number, number];
  ends: [string, string];
  grid?: Grid;
};
export type Choices = Base & { type: "one" | "some" | "buttons"; choices: Choice[] };
export type FreeText = Base & { type: "text"; isNumber: boolean };
/** `isHeading` means that the question is only the heading of a grid. */
export type Info = Base & { type: "info"; isHeading?: boolean };
export type Item = Base & { type: "item" };
export type ResultQuestion = Rating | Choices | FreeText | Info | Item;

export const LANGUAGE = "$lang";
export const PAGE = "$page";
export const VARIANT = "$variant";
export const OTHER = "other";

/** Reads an own property, because a question or choice may have an ID such as `constructor`. */
export function own<T>(record: Record<string, T> | undefined, key: string): T | undefined {
  return record && Object.hasOwn(record, key) ? record[key] : undefined;
}

/** A response's data can be any JSON value. Only an object has fields. */
export const fieldsOf = (data: unknown): Record<string, unknown> => (isObject(data) ? data : {});

export const numberedTitle = ({ type, isExtra, position, title }: ResultQuestion): string =>
  isExtra || type === "buttons" ? title : `${position + 1}. ${title}`;

/** Returns the grid that has this question. An info question directly above it is its heading. */
function gridAt(questions: Question[], position: number, text: (texts?: Texts) => string): Grid | undefined {
  const scales = questions.map((item) => item.type === "rating" && `${scaleOf(item)} ${item.look ?? "numbers"}`);
  const joinsPrevious = (index: number): boolean =>
    Boolean(questions[index]?.same_page && scales[index] && scales[index] === scales[index - 1]);
  let start = position;
  while (joinsPrevious(start)) start -= 1;
  if (!joinsPrevious(start + 1)) return undefined;
  const above = questions[start - 1];
  return { start, heading: above?.type === "info" && questions[start]?.same_page ? text(above.title) : "" };
}

function fromSurvey(question: Question, questions: Question[], text: (texts?: Texts) => string): ResultQuestion {
  const position = questions.indexOf(question);
  const page = questions.slice(0, position + 1).filter(({ same_page }) => !same_page).length;
  const base = { id: question.id, key: question.id, title: text(question.title), position, page };
  switch (question.type) {
    case "rating": {
      const { score, low, high } = question;
      const grid = gridAt(questions, position, text);
      return { ...base, type: "rating", score, scale: scaleOf(question), ends: [text(low), text(high)], grid };
    }
    case "one":
    case "some": {
      const all = [...question.choices, ...(question.other ? [{ id: OTHER, text: "Other" }] : [])];
      const choices = all.map((choice) => ({ key: choice.id, id: choice.id, text: text(choice.text) }));
      return { ...base, type: question.type, choices };
    }
    case "text":
      return { ...base, type: "text", isNumber: question.input === "number" };
    default:
      question.type satisfies "info";
      return {
        ...base,
        type: "info",
        isHeading: !question.href && Boolean(gridAt(questions, position + 1, text)?.heading),
      };
  }
}

/** Returns a survey's questions, a checklist's items, or the single question `button` for a message with buttons. */
export function questionsOf(payload: unknown): ResultQuestion[] {
  const view = asBuiltIn(payload);
  if (!view || view.kind === "tour") return [];
  const lang = originalLanguage(view);
  const text = (texts?: Texts): string => formatValue(textOf(texts ?? "", lang));
  if (view.kind === "survey") return view.questions.map((item) => fromSurvey(item, view.questions, text));
  if (view.kind === CHECKLIST)
    return view.items.map(({ id, text: title }, position) => ({
      id,
      key: id,
      title: text(title),
      position,
      type: "item",
    }));
  const choices = (view.buttons ?? []).map((item, index) => ({
    key: String(index + 1),
    id: item.id,
    text: text(item.text),
    dismisses: item.does === "dismiss",
  }));
  if (choices.length === 0) return [];
  return [{ id: "button", key: "button", title: "Button clicked", position: 0, type: "buttons", choices }];
}

export const canRemember = ({ type }: ResultQuestion): boolean => ["rating", "one", "buttons"].includes(type);

/** Returns each possible answer as JSON, with its label. */
export function answersOf(question: ResultQuestion | undefined): [string, string][] {
  if (question?.type === "rating") {
    const [from, to] = question.scale;
    return Array.from({ length: to - from + 1 }, (_, index) => [String(from + index), String(from + index)]);
  }
  if (!question || !("choices" in question)) return [];
  return question.choices.map(({ key, text }) => [question.type === "buttons" ? key : JSON.stringify(key), text]);
}

export function stopTitlesOf(payload: unknown): string[] {
  const view = asBuiltIn(payload);
  return view?.kind === "tour" ? view.stops.map(({ title }) => textOf(title, originalLanguage(view))) : [];
}

/** Formats any JSON value. The items of a list are joined with commas. */
export function formatValue(value: unknown): string {
  return [value ?? []]
    .flat()
    .map((item) => (typeof item === "string" ? item : JSON.stringify(item)))
    .join(", ");
}

/** Formats the answer in a response's data, with the texts of its choices and any write-in. */
export function formatAnswer(question: ResultQuestion, data: Record<string, unknown>): string {
  const answer = own(data, question.id);
  if (question.type === "info" && answer != null) return "Clicked";
  if (question.type === "item" && answer != null) return "Ticked";
  if (!("choices" in question)) return formatValue(answer);
  const writeIn = formatValue(own(data, `${question.id}.${OTHER}`));
  const choiceText = (key: string): string =>
    key === OTHER && writeIn
      ? `Other: ${writeIn}`
      : (question.choices.find((choice) => choice.key === key)?.text ?? key);
  const texts = [answer ?? []].flat().map(formatValue).map(choiceText);
  // Without quotes, a choice that has a comma would read as two.
  return texts.map((text) => (question.type === "some" && text.includes(",") ? `“${text}”` : text)).join(", ");
}

/** Returns the fields of a response's data that answer none of the questions. */
export function extraFields(questions: ResultQuestion[], data: Record<string, unknown>): [string, unknown][] {
  const known = [LANGUAGE, PAGE, ...questions.flatMap(({ id }) => [id, `${id}.${OTHER}`])];
  return Object.entries(data).filter(([name]) => !known.includes(name));
}
