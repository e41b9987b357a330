// Random surveys, and a model of their form. The model shares no code with the views.

import { createHash } from "node:crypto";

export function createRng(seed) {
  let draws = 0;
  const int = (min, max) => min + (createHash("sha256").update(`${seed} ${draws++}`).digest().readUInt32BE() % (max - min + 1));
  return { int, chance: (percent) => int(1, 100) <= percent, pick: (items) => items[int(0, items.length - 1)] };
}

/** Texts to type, by `input`. Each has its stored answer, or `undefined` if it is invalid. */
const CHECKED_TEXTS = {
  email: { "ann@example.com": "ann@example.com", "bo@example.org": "bo@example.org", ann: undefined },
  number: { "-7": "-7", "1,5": "1.5", "1.234,5": "1234.5", "٤٢": "42", "1,500": undefined, many: undefined },
};
const FREE_TEXTS = ["other", " two words ", "  ", "0", '<b>"é" \\ 😀', "+49 30 1234", "example.com/a?b", "long".repeat(130)];
const SCALES = [{}, { score: "nps" }, { score: "csat", look: "faces" }, { score: "ces" }, { from: 0, to: 3 }, { look: "stars" }];

export const textsOf = ({ input }) => (input in CHECKED_TEXTS ? Object.keys(CHECKED_TEXTS[input]) : FREE_TEXTS);

/** Returns the values of a question's radios or checkboxes. */
export function optionsOf({ choices, other, score, from = 1, to = 5 }) {
  if (choices) return [...choices.map(({ id }) => id), ...(other ? ["other"] : [])];
  const [low, high] = { nps: [0, 10], ces: [1, 7] }[score] ?? [from, to];
  return Array.from({ length: high - low + 1 }, (_, index) => low + index);
}

function generateQuestion({ int, chance, pick }, id) {
  const advance = pick(["button", "click"]);
  const choices = [..."abcd".slice(0, int(2, 4))].map((id) => ({ id, text: id }));
  const list = { choices, other: chance(50), shuffle: chance(50) };
  const withNone = [...choices];
  withNone.splice(int(0, choices.length), 0, { id: "none", text: "none", exclusive: true });
  const fields = pick([
    { type: "rating", advance, low: "Bad", high: "Good" },
    { type: "rating", advance, ...pick(SCALES) },
    { type: "one", advance, ...list },
    { type: "some", ...list, choices: chance(70) ? withNone : choices, ...pick([{}, { min: 2 }, { max: 1 }, { min: 2, max: 2 }]) },
    { type: "text", input: pick(["text", "text", "url", "tel"]), max: pick([undefined, 5, 100, 1000]) },
    { type: "text", input: pick(["email", "number"]) },
    { type: "info", href: pick([undefined, "/help"]), button: pick([undefined, "Got it"]) },
  ]);
  return { id, title: id, optional: chance(45), ...fields };
}

export function generateSurvey(rng) {
  const { int, chance, pick } = rng;
  const questions = Array.from({ length: int(2, 8) }, (_, index) => ({ ...generateQuestion(rng, `q${index}`), same_page: index > 0 && chance(40) }));
  questions.forEach((question, index) => {
    if (questions[index + 1]?.same_page || chance(40)) return;
    const targets = ["end", ...questions.slice(index + 1).flatMap(({ id, same_page }) => (same_page ? [] : id))];
    const option = () => pick(optionsOf(question));
    const byAnswer = () => (question.choices ? { is: [option()] } : { [pick(["min", "max"])]: option() });
    const hasOptions = question.choices || question.type === "rating";
    const condition = () => (hasOptions && chance(75) ? byAnswer() : chance(75) && { skipped: true });
    question.next = Array.from({ length: int(1, 2) }, () => ({ ...condition(), to: pick(targets) }));
  });
  const slot = pick(["top", "bottom", "corner", "center"]);
  const payload = { kind: "survey", title: "Feedback", slot, closable: chance(80), record_page: chance(30), questions };
  return { payload, steps: pick([1, int(1, questions.length), questions.length]) };
}

const isExclusive = ({ choices }, value) => !!choices?.find(({ id }) => id === value)?.exclusive;

export class FormModel {
  /** The index of the current page's first question. */
  at = 0;
  /** The pages that led to the current one: `{at, answers}`. */
  trail = [];

  constructor(questions) {
    /** Each question with its input. `text` is also the write-in. */
    this.fields = questions.map((question) => ({ ...question, selected: [], text: "", isFollowed: false }));
  }

  get page() {
    const end = this.fields.findIndex(({ same_page }, index) => index > this.at && !same_page);
    return this.fields.slice(this.at, end < 0 ? undefined : end);
  }

  get sent() {
    return Object.assign({}, ...this.trail.map(({ answers }) => answers));
  }

  select(field, value) {
    if (field.type !== "some") field.selected = [value];
    else if (field.selected.includes(value)) field.selected = field.selected.filter((one) => one !== value);
    else field.selected = [value, ...field.selected.filter((one) => !isExclusive(field, one) && !isExclusive(field, value))].sort();
  }

  /** Returns the answer that the input stands for, which is null without input. */
  answer({ type, input, href, selected, text, isFollowed }) {
    if (type === "info") return !href || isFollowed ? "clicked" : null;
    if (type === "text") return CHECKED_TEXTS[input]?.[text] ?? (text.trim() || null);
    return type === "some" && selected.length ? selected : (selected[0] ?? null);
  }

  isValid(field) {
    const { type, input, optional, selected, text } = field;
    if (this.answer(field) === null) return optional || type === "info";
    if (input in CHECKED_TEXTS) return Object.values(CHECKED_TEXTS[input]).includes(this.answer(field));
    if (selected.includes("other") && !text.trim()) return false;
    return this.isWithinLimits(field);
  }

  isWithinLimits(field) {
    const { type, selected, min = 1, max = Infinity } = field;
    return type !== "some" || isExclusive(field, selected[0]) || (selected.length >= min && selected.length <= max);
  }

  /** Returns the index of the page to which this answer to the page's last question leads. */
  target(answer) {
    const matches = ({ skipped, is, min, max }) => {
      if (skipped) return answer === null;
      if (is) return [answer].flat().includes(is[0]);
      return (min ?? max) === undefined || (answer !== null && answer >= (min ?? 0) && answer <= (max ?? 10));
    };
    const to = this.page.at(-1).next?.find(matches)?.to;
    if (!to) return this.at + this.page.length;
    return to === "end" ? this.fields.length : this.fields.findIndex(({ id }) => id === to);
  }

  get label() {
    const last = this.page.at(-1);
    return (!last.href && last.button) || (this.target(this.answer(last)) === this.fields.length ? "Send" : "Next");
  }

  /** Sends or skips the page. A page with invalid input stays. */
  send(isSkipped = false) {
    const { page, at } = this;
    for (const field of page) Object.assign(field, isSkipped ? { selected: [], text: "", isFollowed: false } : { text: field.text.trim() });
    if (!page.every((field) => this.isValid(field))) return;
    const answers = {};
    for (const field of page) {
      field.wasSent = true;
      answers[field.id] = isSkipped ? null : this.answer(field);
      if (field.selected.includes("other")) answers[`${field.id}.other`] = field.text;
      if (field.input === "number") field.text = answers[field.id] ?? "";
    }
    this.at = this.target(answers[page.at(-1).id]);
    this.trail.push({ at, answers });
  }
}
