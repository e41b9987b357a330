// The questions of a survey, and what it says at the end.

import { h } from "./dom.js";
import { changed, laterThan, leadsOn, retyped, without } from "./draft-change.js";
import { SCORES, newChoice, newQuestion, newRule, scaleOf, wordsOf } from "./draft.js";
import { act, adding, arranging, focusNext, folded } from "./editor-steps.js";
import { check, complaint, controlOf, pointedTo, select } from "./field.js";
import { list } from "./format.js";
import { linkField } from "./link-field.js";
import { textField } from "./text-field.js";
import { valueField } from "./value-field.js";
import { TEXT_LENGTH, selectionCount } from "./value-types.js";

const QUESTIONS_MAX = 20;
const CHOICES_MAX = 20;
const RULES_MAX = 20;
export const TYPES = { rating: "rating", one: "single choice", some: "multiple choice", text: "text", info: "info" };
const SCALES = {
  nps: "recommendation, 0 to 10 (NPS)",
  csat: "satisfaction, 1 to 5 (CSAT)",
  ces: "effort, 1 to 7 (CES)",
  "": "custom scale",
};
const range = (from, to) => Array.from({ length: to - from + 1 }, (_, index) => String(from + index));
const plain = (values) => values.map((one) => [one, one]);

export function surveyFields(at) {
  const { draft, edit, isFixed } = at;
  const own = { owner: draft, change: edit };
  const long = { isWhole: true, element: "textarea", rows: 2, class: "words", maxlength: 1000 };
  return h(
    "div",
    { class: "parts", key: "survey" },
    h(
      "ol",
      { class: "items", "aria-label": "Questions" },
      draft.questions.map((one, index) => question(at, one, index)),
    ),
    isFixed
      ? h(
          "p",
          { class: "hint", key: "fixed" },
          "You can edit text and choices, but you can't add, remove or reorder questions, because users may be partway through. To use different questions, close this dialog and choose “Duplicate…”.",
        )
      : draft.questions.length < QUESTIONS_MAX &&
          h(
            "p",
            { class: "acts", key: "add" },
            h("span", { class: "hint" }, "Add a question:"),
            Object.entries(TYPES).map(([type, words]) =>
              act(
                words,
                adding(at, "questions", () => newQuestion(type)),
                { key: type, "aria-label": `Add a question: ${words}` },
              ),
            ),
          ),
    h("div", { class: "columns", key: "thanks" }, textField(at, "payload.thanks", "Thank-you message", { ...own, ...long, name: "thanks", hint: "Shown at the end" })),
    h(
      "details",
      { key: "before" },
      h("summary", {}, "Heading and introduction"),
      h(
        "div",
        { class: "columns" },
        textField(at, "payload.title", "Heading", { ...own, name: "title", isWhole: true, maxlength: 200 }),
        textField(at, "payload.text", "Introduction", { ...own, ...long, name: "text" }),
      ),
    ),
  );
}

function question(at, one, index) {
  const { draft, fault, edit, isFixed } = at;
  const path = `payload.questions[${index}]`;
  const change = (more) => edit((now) => ({ questions: changed(now.questions, one.key, more) }));
  const set = (name) => (value) => change(() => ({ [name]: value }));
  const skip = check(`${path}.optional`, "Optional", one.optional, set("optional"));
  const part = { at, one, path, change, set, skip };
  const warning = one.next.every((rule) => leadsOn(draft.questions, one.key, rule)) ? "" : "a rule has no valid target";
  const kind = [one.score ? one.score.toUpperCase() : TYPES[one.type], waysWords(draft, one)].filter(Boolean).join(" · ");
  return folded(at, { one, index, path, title: one.title, kind, warning }, [
    h(
      "div",
      { class: "columns", key: "fields" },
      textField(at, `${path}.title`, "Question", { owner: one, name: "title", change, isWhole: true, maxlength: 200, required: true }),
      select(`${path}.type`, "Type", fault, {
        choices: Object.entries(TYPES),
        value: one.type,
        disabled: isFixed,
        change: (type) => change((now) => retyped(now, type)),
      }),
      { rating: ratingFields, one: choiceFields, some: choiceFields, text: writingFields, info: infoFields }[one.type](part),
    ),
    h(
      "details",
      { key: "more" },
      h("summary", {}, "Description"),
      h(
        "div",
        { class: "columns" },
        textField(at, `${path}.text`, "Text below the question", {
          owner: one,
          name: "text",
          change,
          isWhole: true,
          maxlength: 1000,
          element: "textarea",
          rows: 2,
          class: "words",
        }),
      ),
    ),
    rules(part),
    !isFixed && arranging(at, "questions", one, "question"),
  ]);
}

function ratingFields({ at, one, path, change, set, skip }) {
  const { fault, isFixed } = at;
  const texts = (name, label) => textField(at, `${path}.${name}`, label, { owner: one, name, change, maxlength: 60 });
  return [
    select(`${path}.score`, "Scale", fault, { choices: Object.entries(SCALES).sort(byUse), value: one.score, disabled: isFixed, change: set("score") }),
    select(`${path}.look`, "Style", fault, { choices: plain(["numbers", "stars", "faces"]), value: one.look, change: set("look") }),
    skip,
    !(one.score in SCORES) && select(`${path}.from`, "From", fault, { choices: plain(["0", "1"]), value: one.from, disabled: isFixed, change: set("from") }),
    !(one.score in SCORES) && select(`${path}.to`, "To", fault, { choices: plain(range(2, 10)), value: one.to, disabled: isFixed, change: set("to") }),
    texts("low", "Low-end label"),
    texts("high", "High-end label"),
  ];
}

/** The scale of its own stands last. */
const byUse = ([one], [other]) => Number(one === "") - Number(other === "");

function choiceFields({ at, one, path, change, set, skip }) {
  const { fault } = at;
  const { choices } = one;
  const choice = (own, index) =>
    h(
      "li",
      { key: own.key },
      textField(at, `${path}.choices[${index}].text`, `Choice ${index + 1}`, {
        owner: own,
        name: "text",
        change: (more) => change((now) => ({ choices: changed(now.choices, own.key, more) })),
        maxlength: 200,
        required: true,
      }),
      act("×", () => change((now) => ({ choices: without(now.choices, own.key), next: forgotten(now.next, own.key) })), {
        key: "remove",
        class: "small quiet",
        disabled: choices.length <= 2,
        "aria-label": `Remove choice ${index + 1}`,
        title: "Remove",
      }),
    );
  const add = () => {
    const fresh = newChoice();
    change((now) => ({ choices: [...now.choices, fresh] }));
    focusNext(controlOf(`${path}.choices[${choices.length}].text`));
  };
  const number = (name, label) => valueField(`${path}.${name}`, label, fault, { type: selectionCount(one), value: one[name], change: set(name) });
  return [
    skip,
    h("ol", pointedTo(`${path}.choices`, fault, { class: "choices whole", key: "choices" }), choices.map(choice)),
    at.isFixed &&
      h(
        "p",
        { class: "hint whole", key: "renamed" },
        "A renamed choice keeps its existing answers. To replace a choice, remove it and add a new one.",
      ),
    h(
      "p",
      { class: "acts whole", key: "add" },
      choices.length < CHOICES_MAX && act("Add a choice", add),
      check(`${path}.other`, "Allow a write-in answer", one.other, set("other")),
      check(`${path}.shuffle`, "Shuffle choices", one.shuffle, set("shuffle")),
    ),
    one.type === "some" && [number("min", "Minimum selections"), number("max", "Maximum selections")],
  ];
}

const forgotten = (next, key) => next.map((rule) => ({ ...rule, is: rule.is.filter((one) => one !== key) }));

function writingFields({ at: { fault }, one, path, set, skip }) {
  return [
    select(`${path}.input`, "Input type", fault, {
      choices: [
        ["text", "any text"],
        ["email", "email address"],
        ["number", "number"],
        ["tel", "phone number"],
        ["url", "URL"],
      ],
      value: one.input,
      change: set("input"),
    }),
    valueField(`${path}.max`, "Maximum length", fault, { type: TEXT_LENGTH, placeholder: "500", value: one.length, change: set("length") }),
    skip,
  ];
}

function infoFields({ at, one, path, change, set }) {
  return [
    textField(at, `${path}.button`, "Button label", { owner: one, name: "button", change, maxlength: 60 }),
    linkField(`${path}.href`, at.fault, { value: one.href, change: set("href") }),
  ];
}

/** Where to go on by the answer. */
function rules({ at, one, path, change }) {
  const { draft, fault } = at;
  const later = laterThan(draft.questions, one.key);
  const ways = waysOf(one);
  const add = () => change((now) => ({ next: [...now.next, newRule(ways[0][0], "end")] }));
  const isLeading = (rule) => leadsOn(draft.questions, one.key, rule);
  const rule = (own, index) => {
    // The payload has only those that lead on.
    const placeOf = (name) => `${path}.next[${name}]`;
    const itsPlace = placeOf(one.next.slice(0, index).filter(isLeading).length);
    const place = isLeading(own) ? itsPlace : placeOf(own.key);
    const set = (name) => (value) => change((now) => ({ next: changed(now.next, own.key, () => ({ [name]: value })) }));
    const lead = (to) => {
      set("to")(to);
      // It has another place from now on.
      if (!isLeading(own)) focusNext(controlOf(`${itsPlace}.to`));
    };
    const [from, to] = scaleOf(one);
    const bound = (name, label) =>
      select(`${place}.${name}`, label, fault, { choices: [["", "any"], ...plain(range(from, to))], value: own[name], change: set(name) });
    return h(
      "li",
      { class: "rule", key: own.key },
      select(`${place}.when`, "When", fault, {
        choices: ways.some(([way]) => way === own.when) ? ways : [...ways, [own.when, own.when]],
        value: own.when,
        change: set("when"),
      }),
      own.when === "range" && [bound("min", "from"), bound("max", "to")],
      own.when === "is" && picks(at, one, own, place, set("is")),
      select(`${place}.to`, "go to", fault, {
        choices: [
          ...later.map(({ key, title }) => [key, `${draft.questions.findIndex((other) => other.key === key) + 1}: ${wordsOf(title, draft.lang) || "…"}`]),
          ["end", "the end"],
          ...(isLeading(own) ? [] : [[own.to, lost(draft.questions, own)]]),
        ],
        value: own.to,
        change: lead,
      }),
      act("×", () => change((now) => ({ next: without(now.next, own.key) })), {
        key: "remove",
        class: "small quiet",
        "aria-label": `Remove rule ${index + 1}`,
        title: "Remove",
      }),
    );
  };
  return h(
    "details",
    { key: "next", open: one.next.length > 0 },
    h("summary", {}, "Branching"),
    h("p", { class: "hint" }, one.next.length > 0 ? "The first matching rule applies. If none matches, the next question follows." : "Add a rule to skip ahead based on the answer."),
    h("ol", { class: "rules" }, one.next.map(rule)),
    one.next.length < RULES_MAX && h("p", { class: "acts" }, act("Add a rule", add)),
  );
}

/** Where the answers to a question lead, in a few words: who is led past others never sees these. */
function waysWords({ questions, lang }, one) {
  const placeOf = (to) => (to === "end" ? "the end" : `question ${questions.findIndex(({ key }) => key === to) + 1}`);
  const leading = one.next.filter((rule) => rule.to !== "" && leadsOn(questions, one.key, rule));
  const ways = leading.map((rule) => [answerWords(one, rule, lang), placeOf(rule.to)]).filter(([answer]) => answer !== "");
  return list(
    ways.map((way) => way.join(": ")),
    2,
  );
}

/** For which answers a rule is; empty while that isn't said. */
function answerWords({ choices, other }, { when, is, min, max }, lang) {
  if (when === "range") return min === max ? min : min === "" ? `${max} or less` : max === "" ? `${min} or more` : `${min} to ${max}`;
  const picked = choicesWords({ choices, other }, lang).filter(([key]) => is.includes(key));
  return { is: picked.map(([, words]) => words).join(" or "), skipped: "skipped", always: "always" }[when];
}

/** What can be chosen, as `[key, words]`. */
function choicesWords({ choices, other }, lang) {
  return [...choices.map(({ key, text }, index) => [key, wordsOf(text, lang) || `choice ${index + 1}`]), ...(other ? [["other", "Other"]] : [])];
}

/** Where a rule led that leads nowhere now. */
function lost(questions, { to }) {
  const index = questions.findIndex(({ key }) => key === to);
  return index === -1 ? "ignored: question removed" : `ignored: ${index + 1} comes earlier`;
}

function waysOf({ type, optional }) {
  const answer = { rating: ["range", "the rating is"], one: ["is", "the answer is"], some: ["is", "the answer is"] }[type];
  return [answer, optional && ["skipped", "skipped"], ["always", "always"]].filter(Boolean);
}

/** Any of these choices. */
function picks({ draft: { lang }, fault }, question, rule, place, change) {
  const all = choicesWords(question, lang);
  const flip = (key) => (isPicked) => change(all.map(([one]) => one).filter((one) => (one === key ? isPicked : rule.is.includes(one))));
  return h(
    "fieldset",
    pointedTo(`${place}.is`, fault, { class: "picks", key: "is" }),
    h("legend", {}, "any of"),
    all.map(([key, words]) => check(`${place}.is.${key}`, words, rule.is.includes(key), flip(key))),
    complaint(`${place}.is`, fault),
  );
}
