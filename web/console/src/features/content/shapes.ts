// Checks that a payload's fields have the types in payload.ts. Unknown fields pass, and the node checks all limits.

import { isObject } from "@/lib/json";

type Check = (value: unknown) => boolean;
type Checks = Record<string, Check>;

function object(required: Checks, optional: Checks = {}): Check {
  return (value) =>
    isObject(value) &&
    Object.entries(required).every(([name, check]) => check(value[name])) &&
    Object.entries(optional).every(([name, check]) => value[name] === undefined || check(value[name]));
}

function list(check: Check): Check {
  return (value) => Array.isArray(value) && value.every(check);
}

function oneOf(...allowed: unknown[]): Check {
  return (value) => allowed.includes(value);
}

const string: Check = (value) => typeof value === "string";
const number: Check = (value) => typeof value === "number";
const texts: Check = (value) => string(value) || (isObject(value) && Object.values(value).every(string));
const flag = oneOf(true, false);

const radius: Check = (value) => number(value) || string(value);
const theme = object({}, { accent: string, background: string, text: string, radius, font: string, logo: string });
const image = object({}, { url: string, alt: texts });
const branch = object({ to: string }, { is: list(string), min: number, max: number, skipped: oneOf(true) });
const choices = list(object({ id: string, text: texts }, { exclusive: flag }));
const scale = { score: oneOf("nps", "csat", "ces"), from: oneOf(0, 1), to: oneOf(2, 3, 4, 5, 6, 7, 8, 9, 10) };
const questionBase = object(
  { id: string, title: texts },
  { text: texts, image, optional: flag, next: list(branch), choices, advance: string, same_page: flag },
);
const questionTypes = [
  object({ type: oneOf("rating") }, { ...scale, look: string, low: texts, high: texts }),
  object({ type: oneOf("one", "some"), choices }, { other: flag, shuffle: flag, min: number, max: number }),
  object({ type: oneOf("text") }, { max: number, input: string }),
  object({ type: oneOf("info") }, { href: string, button: texts }),
];
const question: Check = (value) => questionBase(value) && questionTypes.some((check) => check(value));
const target = { target: string, label: texts, require_label: flag, side: string, optional: flag, if_missing: string };
const stop = object(
  { title: texts },
  { text: texts, image, ...target, where: string, href: string, advance: string, event: string },
);
const button = object({ text: texts }, { id: string, href: string, request: string, does: string });
const item = object({ id: string, text: texts }, { href: string, request: string, event: string, done: string });
// The views read these lists whatever the kind is.
const steps = { questions: list(question), stops: list(stop) };
const display = { slot: string, where: string, except: list(string), delay: number, closable: flag };
const view = { ...steps, ...display, theme, title: texts, text: texts, lang: string };
const message = object({}, { ...view, image, push: flag, buttons: list(button) });

export const SHAPES = {
  banner: message,
  toast: message,
  modal: message,
  survey: object({ questions: list(question) }, { ...view, thanks: texts, record_page: flag }),
  tour: object({ stops: list(stop) }, { ...view, if_missing: string, record_stops: flag }),
  "engage.checklist": object({ items: list(item) }, { ...view, thanks: texts, side: string }),
};
