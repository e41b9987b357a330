// Counts what people have answered, one after the other, and keeps no more than counts and a bounded number of their texts. Pure.

import { SCORES, wordsOf } from "./draft.js";

/** So many texts of a question are kept, the newest. */
export const TEXTS_MAX = 1_000;
/** So many different answers are counted: more come only of answers that the payload doesn't have. */
const VALUES_MAX = 100;
const GONE = ["dismissed", "expired", "withdrawn", "dropped"];

/**
 * What a payload asks, as `{id, type, title, text…}` in one language: the questions of a survey, or which button of a message was pressed. Empty for a payload of another kind, and for one that
 * was written before its kind had a form.
 */
export function askedOf(payload) {
  const lang = payload?.lang ?? "en";
  const words = (text) => (typeof text === "string" ? text : wordsOf(text ?? {}, lang));
  const choicesOf = (list) => list.map(({ id, text }) => ({ id, words: words(text) }));
  if (payload?.kind === "survey" && Array.isArray(payload.questions) && payload.questions.every((one) => typeof one?.id === "string")) {
    return payload.questions.map((one) => ({
      id: one.id,
      type: one.type,
      input: one.input,
      title: words(one.title),
      score: one.score ?? null,
      scale: SCORES[one.score] ?? [one.from ?? 1, one.to ?? 5],
      ends: [words(one.low), words(one.high)],
      choices: [...choicesOf(one.choices ?? []), ...(one.other ? [{ id: "other", words: "Other" }] : [])],
      next: one.next ?? [],
    }));
  }
  if (["banner", "toast", "modal"].includes(payload?.kind) && payload.buttons?.length > 0) {
    const choices = payload.buttons.map(({ text }, index) => ({ id: index + 1, words: words(text) }));
    return [{ id: "button", type: "one", title: "Button clicks", choices, next: [], score: null }];
  }
  return [];
}

/** The place of the question after one, by its answer, as the views go on: the first rule that fits, else the next; behind the last one where it ends. */
export function placeAfter(asked, index, answer) {
  const chosen = [answer].flat();
  const isWithin = (min = -Infinity, max = Infinity) => typeof answer === "number" && answer >= min && answer <= max;
  const fits = ({ is, min, max, skipped }) =>
    (!skipped || answer === null) && (!is || is.some((id) => chosen.includes(id))) && ((min === undefined && max === undefined) || isWithin(min, max));
  const rule = asked[index].next.find(fits);
  if (rule?.to === "end") return asked.length;
  const place = asked.findIndex(({ id }) => id === rule?.to);
  return place > index ? place : index + 1;
}

/** Counts for the questions of a payload. */
export class Tally {
  /** Who answered anything. */
  begun = 0;
  #asked;
  #counts;

  constructor(asked) {
    this.#asked = asked;
    this.#counts = asked.map(() => ({ answered: 0, skipped: 0, left: 0, open: 0, values: new Map(), texts: [], textCount: 0 }));
  }

  /** Takes what one person answered: a line of the node's answers. */
  take({ user, at, state, data }) {
    const answers = typeof data === "object" && data !== null ? data : {};
    const has = (id) => Object.hasOwn(answers, id);
    let isBegun = false;
    this.#asked.forEach(({ id, type }, index) => {
      if (!has(id)) return;
      isBegun = true;
      const counts = this.#counts[index];
      const answer = answers[id];
      if (answer === null) return void (counts.skipped += 1);
      counts.answered += 1;
      if (type === "text") keep(counts, { user, at, text: String(answer) });
      else for (const value of new Set([answer].flat())) count(counts.values, value);
      if (has(`${id}.other`)) keep(counts, { user, at, text: String(answers[`${id}.other`]) });
    });
    this.begun += Number(isBegun);
    if (state !== "completed") this.#stopped(answers, has, GONE.includes(state));
  }

  /** Notes with which question somebody is, or left: the first on their way that has no answer. */
  #stopped(answers, has, isGone) {
    let index = 0;
    while (index < this.#asked.length && has(this.#asked[index].id)) index = placeAfter(this.#asked, index, answers[this.#asked[index].id]);
    const counts = this.#counts[index];
    if (counts) counts[isGone ? "left" : "open"] += 1;
  }

  /** What is counted so far: each question with `answered`, `skipped`, `left` and `open` (who stopped there, or is still at it), `values`, and the newest of `textCount` `texts`. */
  result() {
    const questions = this.#asked.map((one, index) => {
      const { texts, ...counts } = this.#counts[index];
      return { ...one, ...counts, texts: newest(texts) };
    });
    return { begun: this.begun, questions };
  }
}

function count(values, value) {
  if (values.has(value) || values.size < VALUES_MAX) values.set(value, (values.get(value) ?? 0) + 1);
}

/** They come in no order of time. */
function keep(counts, one) {
  counts.textCount += 1;
  counts.texts.push(one);
  if (counts.texts.length >= 2 * TEXTS_MAX) counts.texts = newest(counts.texts);
}

const newest = (texts) => [...texts].sort((one, other) => other.at - one.at).slice(0, TEXTS_MAX);
