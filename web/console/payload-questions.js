// Lists the questions of a campaign's payload, with their labels in the payload's own language.

import { SCORES, wordsOf } from "./draft.js";

/**
 * @typedef {object} Question
 * @property {string} id
 * @property {string} type `rating`, `one`, `some`, `text` or `info`.
 * @property {string} [input] The input type of a text question.
 * @property {string} title
 * @property {keyof typeof SCORES | null} score
 * @property {number[]} scale The lowest and highest rating.
 * @property {string[]} ends The labels of the lowest and highest rating.
 * @property {{id: string | number, words: string}[]} choices
 */

/**
 * @typedef {string | Record<string, string>} Text A string, or one string per language.
 * @typedef {{id: string, type: string, input?: string, title?: Text, score?: keyof typeof SCORES, from?: number,
 *   to?: number, low?: Text, high?: Text, choices?: {id: string, text: Text}[], other?: boolean}} SurveyQuestion
 * @typedef {{kind?: string, lang?: string, questions?: SurveyQuestion[], buttons?: {text: Text}[]} | null} Payload
 */

const MESSAGE_KINDS = ["banner", "toast", "modal"];

/**
 * Returns a survey's questions, or the single question `button` for a message with buttons. Other payloads have none.
 * @param {Payload} payload
 * @returns {Question[]}
 */
export function questionsOf(payload) {
  const { kind = "", lang, questions, buttons } = payload ?? {};
  /** @type {(text?: Text) => string} */
  const label = (text) => (typeof text === "string" ? text : wordsOf(text ?? {}, lang ?? "en"));
  if (kind === "survey" && Array.isArray(questions) && questions.every((one) => typeof one?.id === "string")) {
    return questions.map((one) => ({
      id: one.id,
      type: one.type,
      input: one.input,
      title: label(one.title),
      score: one.score ?? null,
      scale: (one.score && SCORES[one.score]) ?? [one.from ?? 1, one.to ?? 5],
      ends: [label(one.low), label(one.high)],
      choices: [
        ...(one.choices ?? []).map(({ id, text }) => ({ id, words: label(text) })),
        ...(one.other ? [{ id: "other", words: "Other" }] : []),
      ],
    }));
  }
  if (MESSAGE_KINDS.includes(kind) && Array.isArray(buttons) && buttons.length > 0) {
    const choices = buttons.map(({ text }, index) => ({ id: index + 1, words: label(text) }));
    return [{ id: "button", type: "one", title: "Button clicks", score: null, scale: [], ends: [], choices }];
  }
  return [];
}
