// A payload as people write it: each text by language, and everything with a key of its own, so that what is moved or renamed stays the same thing. What comes from a payload has the
// same key each time, also in a later revision. Payload to draft and back. Pure.

import { leadsOn } from "./draft-change.js";
import { idOf } from "./ids.js";
import { attempt } from "./parse-input.js";
import { parseWhole } from "./parse-number.js";
import { TEXT_LENGTH, selectionCount } from "./value-types.js";

/** A payload that doesn't say its language is written in it, as far as the editor knows. */
export const LANG = "en";
/** What a score fixes of a scale. */
export const SCORES = { nps: [0, 10], csat: [1, 5], ces: [1, 7] };
export const KINDS = ["survey", "banner", "toast", "modal", "tour"];
const MESSAGES = ["banner", "toast", "modal"];
/** Ids that mean something else: where a survey ends, and the answer in words of their own. */
const TAKEN = { question: ["end"], choice: ["other"] };

let made = 0;
const newKey = () => `k${(made += 1)}`;

/** A payload has something that the editor doesn't know. */
class Unknown extends Error {}

/** An empty question of a type, that button, stop, choice or rule. */
export const newChoice = () => ({ key: newKey(), id: "", text: {} });
export const newButton = () => ({ key: newKey(), text: {}, href: "", does: "complete" });
export const newStop = () => ({ key: newKey(), title: {}, text: {}, target: "", where: "", advance: "button" });
export const newRule = (when, to) => ({ key: newKey(), when, is: [], min: "", max: "", to });
export function newQuestion(type) {
  return {
    key: newKey(),
    id: "",
    type,
    title: {},
    text: {},
    optional: type === "text",
    look: "numbers",
    score: "",
    from: "1",
    to: "5",
    low: {},
    high: {},
    choices: [newChoice(), newChoice()],
    other: false,
    shuffle: false,
    min: "",
    max: "",
    length: "",
    input: "text",
    href: "",
    button: {},
    next: [],
  };
}

/** The lowest and the highest of a rating. */
export function scaleOf({ score, from, to }) {
  return SCORES[score] ?? [Number(from || 1), Number(to || 5)];
}

/** The draft of a payload, or null where the editor can't show all of it. */
export function draftOf(payload) {
  try {
    return read(payload);
  } catch (error) {
    if (error instanceof Unknown) return null;
    throw error;
  }
}

function read(payload) {
  if (!isObject(payload) || !KINDS.includes(payload.kind)) throw new Unknown();
  const { kind, lang = LANG, closable = true, push = false, questions, stops, buttons, ...rest } = payload;
  known(rest, ["title", "text", "slot", "where", "thanks"]);
  if (typeof lang !== "string" || typeof closable !== "boolean" || typeof push !== "boolean") throw new Unknown();
  const langs = new Set([lang]);
  const texts = (value) => textsOf(value, lang, langs);
  const draft = {
    kind,
    lang,
    saysLang: payload.lang !== undefined,
    closable,
    push,
    title: texts(rest.title),
    text: texts(rest.text),
    thanks: texts(rest.thanks),
    slot: word(rest.slot),
    where: word(rest.where),
    buttons: keyed("button", items(buttons, ["text", "href", "does"]), ({ text, href, does = "complete" }) => ({
      ...newButton(),
      text: texts(text),
      href: word(href),
      does,
    })),
    stops: items(stops, ["title", "text", "target", "where", "advance"]).map(({ title, text, target, where, advance = "button" }, index) => ({
      ...newStop(),
      key: `stop-${index}`,
      title: texts(title),
      text: texts(text),
      target: word(target),
      where: word(where),
      advance,
    })),
    questions: questionsOf(questions, texts),
  };
  const has = { survey: draft.questions.length > 0, tour: draft.stops.length > 0 }[kind] ?? true;
  if (!has) throw new Unknown();
  return { ...draft, langs: [...langs] };
}

const FIELDS = {
  rating: ["look", "score", "from", "to", "low", "high"],
  one: ["choices", "other", "shuffle"],
  some: ["choices", "other", "shuffle", "min", "max"],
  text: ["max", "input"],
  info: ["href", "button"],
};

function questionsOf(list, texts) {
  const read = items(list, null).map((one) => {
    known(one, ["id", "type", "title", "text", "optional", "next", ...(FIELDS[one.type] ?? [])]);
    if (!(one.type in FIELDS)) throw new Unknown();
    const key = `question-${word(one.id)}`;
    const choices = items(one.choices, ["id", "text"]).map(({ id, text }) => ({ ...newChoice(), key: `${key}-${word(id)}`, id: word(id), text: texts(text) }));
    return {
      ...newQuestion(one.type),
      key,
      id: word(one.id),
      title: texts(one.title),
      text: texts(one.text),
      optional: one.optional === true,
      look: one.look ?? "numbers",
      score: word(one.score),
      from: word(one.from ?? 1),
      to: word(one.to ?? 5),
      low: texts(one.low),
      high: texts(one.high),
      choices: choices.length > 0 ? unlike(choices) : [0, 1].map((index) => ({ ...newChoice(), key: `${key}-${index}` })),
      other: one.other === true,
      shuffle: one.shuffle === true,
      min: word(one.min),
      max: one.type === "some" ? word(one.max) : "",
      length: one.type === "text" ? word(one.max) : "",
      input: one.input ?? "text",
      href: word(one.href),
      button: texts(one.button),
    };
  });
  const keyOf = (all, id) => {
    const found = all.find((one) => one.id === id);
    if (!found) throw new Unknown();
    return found.key;
  };
  const rule = (question) => (one) => {
    const isRange = one.min !== undefined || one.max !== undefined;
    if (Number(isRange) + Number(one.is !== undefined) + Number(one.skipped !== undefined) > 1) throw new Unknown();
    return {
      ...newRule(isRange ? "range" : one.is ? "is" : one.skipped ? "skipped" : "always", one.to === "end" ? "end" : keyOf(read, one.to)),
      is: items(one.is ?? []).map((id) => (id === "other" ? id : keyOf(question.choices, id))),
      min: word(one.min),
      max: word(one.max),
    };
  };
  const rules = (question, next) => keyed(`${question.key}-next`, items(next, ["is", "min", "max", "skipped", "to"]), rule(question));
  return unlike(read).map((question, index) => ({ ...question, next: rules(question, list[index].next) }));
}

/** What has no ids, as `make` reads it. Its key is what it says, so that it is known wherever it stands by now. */
function keyed(name, parts, make) {
  const keys = new Set();
  return parts.map((part) => {
    let key = `${name}-${JSON.stringify(part)}`;
    while (keys.has(key)) key += " again";
    keys.add(key);
    return { ...make(part), key };
  });
}

/** Two of one id would be taken for one. */
function unlike(list) {
  if (new Set(list.map(({ key }) => key)).size < list.length) throw new Unknown();
  return list;
}

const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

function known(object, names) {
  if (!isObject(object) || !Object.keys(object).every((name) => names.includes(name))) throw new Unknown();
}

function items(list = [], names) {
  if (!Array.isArray(list)) throw new Unknown();
  if (names) for (const one of list) known(one, names);
  return list;
}

function word(value = "") {
  if (typeof value !== "string" && typeof value !== "number") throw new Unknown();
  return String(value);
}

function textsOf(value, lang, langs) {
  if (value === undefined) return {};
  if (typeof value === "string") return { [lang]: value };
  if (!isObject(value) || !Object.values(value).every((text) => typeof text === "string")) throw new Unknown();
  for (const name of Object.keys(value)) langs.add(name);
  return { ...value };
}

/** The words of a text in the language that it was written in first, or in another one where it has none in that. */
export function wordsOf(texts, lang) {
  return texts[lang] || Object.values(texts).find(Boolean) || "";
}

/** The same as something new: without ids, which its words will give it, and in the language that it says. */
export function fresh(draft) {
  const choice = (one) => ({ ...one, id: "" });
  return { ...draft, saysLang: true, questions: draft.questions.map((one) => ({ ...one, id: "", choices: one.choices.map(choice) })) };
}

/** With an id for each question and choice that has none yet. `ids`: those that were given before, by key, which stay. */
export function named(draft, ids = new Map()) {
  const name = (list, kind, wordsFor) => {
    const given = list.map((one) => one.id || ids.get(one.key) || "");
    const taken = new Set([...TAKEN[kind], ...ids.values(), ...given]);
    return list.map((one, index) => {
      const id = given[index] || idOf(wordsFor(one), taken, kind[0]);
      taken.add(id);
      return { ...one, id };
    });
  };
  const questions = name(draft.questions, "question", ({ score, title }) => score || wordsOf(title, draft.lang));
  return {
    ...draft,
    questions: questions.map((one) => ({ ...one, choices: name(one.choices, "choice", ({ text }) => wordsOf(text, draft.lang)) })),
  };
}

/** With the ids that were given, by key, and no others. */
export function withIds(draft, ids) {
  const given = (one) => ({ ...one, id: one.id || ids.get(one.key) || "" });
  return { ...draft, questions: draft.questions.map((one) => ({ ...given(one), choices: one.choices.map(given) })) };
}

/** The ids of all that has one, by key. */
export function idsOf({ questions }) {
  return new Map(questions.flatMap((one) => [one, ...one.choices]).map(({ key, id }) => [key, id]));
}

/** Whether the draft is a message in the top slot, where it can push the page down. */
export const canPush = ({ kind, slot }) => MESSAGES.includes(kind) && (slot ? slot === "top" : kind === "banner");

/** Whether the payload says in which language it is. */
export const namesLang = ({ saysLang, langs }) => saysLang || langs.length > 1;

/** The payload of a draft. What is missing in it is left to the node to refuse. `ids`: as `named` takes them. */
export function payloadOf(unnamed, ids) {
  const draft = named(unnamed, ids);
  const { kind, lang, langs } = draft;
  const texts = (value) => {
    const there = langs.filter((one) => (value[one] ?? "").trim() !== "");
    if (there.length === 0) return "";
    return there.length === 1 && there[0] === lang ? value[lang] : Object.fromEntries(there.map((one) => [one, value[one]]));
  };
  const isMessage = MESSAGES.includes(kind);
  return filled({
    kind,
    title: texts(draft.title),
    text: kind !== "tour" && texts(draft.text),
    // Where nobody has said it, the page's counts.
    lang: namesLang(draft) && lang,
    slot: kind !== "tour" && draft.slot,
    where: draft.where.trim(),
    closable: draft.closable ? "" : new Said(false),
    push: canPush(draft) && draft.push,
    buttons:
      isMessage && draft.buttons.map(({ text, href, does }) => ({ text: texts(text), ...filled({ href: href.trim(), does: does !== "complete" && does }) })),
    questions: kind === "survey" && draft.questions.map((one) => questionOf(one, draft, texts)),
    stops: kind === "tour" && draft.stops.map((one) => stopOf(one, texts)),
    thanks: kind === "survey" && texts(draft.thanks),
  });
}

/** Stands for a value that is said though it would count as empty. */
class Said {
  constructor(value) {
    this.value = value;
  }
}

/** Without what is empty. */
function filled(fields) {
  const isEmpty = (value) => value === "" || value === false || value === undefined || (Array.isArray(value) && value.length === 0);
  const there = Object.entries(fields).filter(([, value]) => !isEmpty(value));
  return Object.fromEntries(there.map(([name, value]) => [name, value instanceof Said ? value.value : value]));
}

/** An invalid number is left out of the preview. `unfinished` keeps it from being sent. */
function number(text) {
  const { value } = attempt(() => parseWhole(text));
  return value === undefined ? "" : new Said(value);
}

/** The first invalid number of a question, as its field in the payload and the error, or undefined. */
function invalidNumber(one) {
  const selections = ["min", "max"].map((name) => [name, selectionCount(one), one[name]]);
  const fields = { text: [["max", TEXT_LENGTH, one.length]], some: selections }[one.type] ?? [];
  const typed = fields.filter(([, , text]) => text.trim() !== "");
  return typed.map(([name, type, text]) => ({ name, ...attempt(() => type(text)) })).find(({ error }) => error);
}

function questionOf(one, draft, texts) {
  const { type, score } = one;
  const hasChoices = type === "one" || type === "some";
  const own = {
    rating: () => ({
      look: one.look !== "numbers" && one.look,
      score,
      from: score || one.from === "1" ? "" : number(one.from),
      to: score || one.to === "5" ? "" : number(one.to),
      low: texts(one.low),
      high: texts(one.high),
    }),
    text: () => ({ max: number(one.length), input: one.input !== "text" && one.input }),
    info: () => ({ href: one.href.trim(), button: texts(one.button) }),
    one: () => ({}),
    some: () => ({ min: number(one.min), max: number(one.max) }),
  }[type]();
  return {
    id: one.id,
    type,
    title: texts(one.title),
    ...filled({ text: texts(one.text), optional: one.optional, ...own }),
    ...(hasChoices ? { choices: one.choices.map(({ id, text }) => ({ id, text: texts(text) })), ...filled({ other: one.other, shuffle: one.shuffle }) } : {}),
    // One that is not finished would lead everybody there.
    ...filled({ next: one.next.filter((rule) => leadsOn(draft.questions, one.key, rule) && !isBoundless(rule)).map((rule) => ruleOf(rule, one, draft)) }),
  };
}

/** A rule for some ratings that doesn't say for which. */
const isBoundless = ({ when, min, max }) => when === "range" && min === "" && max === "";

/** The bound of a rule that the scale of its question doesn't have, `min` or `max`: another scale was chosen since. */
function boundBeyond({ when, ...rule }, question) {
  const [lowest, highest] = scaleOf(question);
  const isBeyond = (name) => rule[name] !== "" && (Number(rule[name]) < lowest || Number(rule[name]) > highest);
  return when === "range" ? ["min", "max"].find(isBeyond) : undefined;
}

/** The first invalid number or rule that isn't finished, as the node would name it, and what is missing in it; or null. What leads nowhere is left out of the payload, and harms nobody. */
export function unfinished({ questions }) {
  for (const [index, one] of questions.entries()) {
    const invalid = invalidNumber(one);
    if (invalid) return { field: `payload.questions[${index}].${invalid.name}`, said: invalid.error };
    const rules = one.next.filter((rule) => leadsOn(questions, one.key, rule));
    const place = rules.findIndex((rule) => isBoundless(rule) || boundBeyond(rule, one) || (rule.when === "is" && rule.is.length === 0));
    if (place === -1) continue;
    const field = `payload.questions[${index}].next[${place}]`;
    if (rules[place].when === "is") return { field: `${field}.is`, said: "choose at least one" };
    const bound = boundBeyond(rules[place], one);
    if (bound) return { field: `${field}.${bound}`, said: `${rules[place][bound]} is not on the scale; choose another value` };
    return { field: `${field}.when`, said: "set “from” or “to”, or choose “always”" };
  }
  return null;
}

function ruleOf({ when, is, min, max, to }, question, draft) {
  const idOfKey = (list, key) => list.find((one) => one.key === key)?.id;
  const chosen = is.map((key) => (key === "other" ? key : idOfKey(question.choices, key))).filter(Boolean);
  const fits = { is: { is: new Said(chosen) }, range: { min: number(min), max: number(max) }, skipped: { skipped: true }, always: {} }[when];
  return { ...filled(fits), to: to === "end" ? to : (idOfKey(draft.questions, to) ?? "") };
}

function stopOf({ title, text, target, where, advance }, texts) {
  return {
    title: texts(title),
    ...filled({ text: texts(text), target: target.trim(), where: where.trim(), advance: advance !== "button" && advance }),
  };
}
