// What is done with a draft while it is written. Each gives a new draft. Pure.

/** With one of a list changed: the one with this key gets what `change` makes of it. */
export function changed(list, key, change) {
  return list.map((one) => (one.key === key ? { ...one, ...change(one) } : one));
}

/** With one of a list a place further up (`by` is -1) or down. */
export function moved(list, key, by) {
  const from = list.findIndex((one) => one.key === key);
  const to = from + by;
  if (from === -1 || to < 0 || to >= list.length) return list;
  const all = [...list];
  [all[from], all[to]] = [all[to], all[from]];
  return all;
}

export const without = (list, key) => list.filter((one) => one.key !== key);

/** Where a question may lead: those behind it. */
export function laterThan(questions, key) {
  return questions.slice(questions.findIndex((one) => one.key === key) + 1);
}

/**
 * Whether a rule of the question with this key leads on, or was never told where to. One whose question went, or was moved before it, doesn't: it stays in the draft, where it can be mended, and out
 * of the payload.
 */
export function leadsOn(questions, key, { to }) {
  return ["end", ""].includes(to) || laterThan(questions, key).some((one) => one.key === to);
}

/** A question as another type. What the two have in common stays. */
export function retyped(question, type) {
  const isAlike = question.type === type || [question.type, type].every((one) => ["one", "some"].includes(one));
  return {
    ...question,
    type,
    // Only a rating has one, and a question is called by it.
    score: type === "rating" ? question.score : "",
    optional: type === "info" ? false : question.optional,
    next: isAlike ? question.next : question.next.filter(({ when }) => when === "always"),
  };
}

/** In one more language. */
export function translated(draft, lang) {
  return { ...draft, langs: [...new Set([...draft.langs, lang])] };
}

/** Without a language that is not the first. */
export function untranslated(draft, lang) {
  return everyText({ ...draft, langs: draft.langs.filter((one) => one !== lang) }, ({ [lang]: _, ...rest }) => rest);
}

/** Written in this language, whatever was said before. */
export function relabelled(draft, lang) {
  const { lang: before } = draft;
  const langs = [...new Set(draft.langs.map((one) => (one === before ? lang : one)))];
  return everyText({ ...draft, lang, langs, saysLang: true }, ({ [before]: words, ...rest }) => (words === undefined ? rest : { ...rest, [lang]: words }));
}

const TEXTS = ["title", "text", "thanks", "low", "high", "button"];
const LISTS = ["questions", "choices", "buttons", "stops"];

function everyText(part, change) {
  const own = (name, value) => {
    if (LISTS.includes(name)) return value.map((one) => everyText(one, change));
    return TEXTS.includes(name) ? change(value) : value;
  };
  return Object.fromEntries(Object.entries(part).map(([name, value]) => [name, own(name, value)]));
}
