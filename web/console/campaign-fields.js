// The form of a campaign: what it says, with a preview, and whom it reaches, when, and how many. What is wrong stands at its field.

import { COUNTS, JSON_KIND, previewed, settlesOn } from "./campaign-values.js";
import { newRule } from "./condition-form.js";
import { h } from "./dom.js";
import { KINDS, wordsOf } from "./draft.js";
import { editor } from "./editor.js";
import { EXAMPLES } from "./examples.js";
import { control, controlOf, select } from "./field.js";
import { readJson } from "./json-text.js";
import { preview } from "./preview.js";
import { audienceRules, percentField, recordField, triggerFields } from "./targeting-fields.js";
import { LOCAL_ZONE } from "./time-zone.js";
import { userListFields } from "./user-list-fields.js";
import { datePicker, valueField } from "./value-field.js";
import { DURATION, PRIORITY, REPEAT_INTERVAL, SCHEDULE_TIME, STEPS, USER_COUNT } from "./value-types.js";

/** Where people type a time, it is that of their browser. */
const ZONE = `${LOCAL_ZONE.replaceAll("_", " ")} time`;
const AUDIENCES = [
  ["everyone", "everyone"],
  ["rules", "users who match rules"],
  ["tags", "users with tags"],
  ["listed", "a list of users"],
];

/** What a new one can begin with. `begin` gets an example, or null for JSON of their own; `yours`: forms that were written before, and `goOn` gets the one that somebody wants again. */
export function examples(begin, yours, goOn) {
  const one = ({ name, label, words }, act) =>
    h("li", { key: name }, h("button", { type: "button", onclick: act }, h("b", {}, label), " ", h("span", { class: "hint" }, words)));
  return h(
    "div",
    { class: "examples", key: "examples" },
    yours.length > 0 &&
      h(
        "section",
        { key: "yours" },
        h(
          "ul",
          {},
          yours.map((own, index) => {
            const { draft, id, name } = own.values;
            return one({ name: `yours ${index}`, label: `Continue with ${name.trim() ? `“${name.trim()}”` : titleOf(draft)}`, words: `${draft?.kind ?? "payload"} ${id}` }, () => goOn(own));
          }),
        ),
      ),
    EXAMPLES.map(({ label, examples: all }) =>
      h(
        "section",
        { key: label },
        h("h3", {}, label),
        h(
          "ul",
          {},
          all.map((example) => one(example, () => begin(example))),
        ),
      ),
    ),
    h(
      "section",
      { key: "own" },
      h("h3", {}, "Custom"),
      h(
        "ul",
        {},
        one({ name: "json", label: "Custom JSON", words: "A payload that your app renders" }, () => begin(null)),
      ),
    ),
  );
}

/** What somebody knows it by: its first words. */
function titleOf(draft) {
  if (draft === null) return "JSON";
  const title = [draft, ...draft.questions, ...draft.stops].map((part) => wordsOf(part.title, draft.lang)).find(Boolean);
  return title ? `“${title}”` : "untitled draft";
}

/**
 * All fields. `typed`: what they hold; `fill` changes it, and gets a `fault` that is to stay; `fault`: `{control, path, said}`, what was refused last, or nothing; `isNew`: it is not there yet;
 * `isFixed`: users have been offered it, so its steps cannot change.
 */
export function campaignFields(typed, fill, fault, { isNew, isFixed }) {
  const field = (name, label, props = {}) =>
    control(name, label, fault, { value: typed[name], oninput: (event) => fill({ [name]: event.target.value }), ...props });
  const parsed = (name, label, type, props) => valueField(name, label, fault, { type, value: typed[name], change: (text) => fill({ [name]: text }), ...props });
  const time = (name, label, props) =>
    parsed(name, label, SCHEDULE_TIME, { ...props, beside: datePicker("datetime-local", typed[name], (text) => fill({ [name]: text })) });
  return h(
    "div",
    { class: "studio", key: "fields" },
    h(
      "section",
      { class: "what", key: "what", "aria-label": "Content" },
      h("div", { class: "columns", key: "name" }, field("name", "Name", { isWhole: true, maxlength: 200, hint: "Optional. Users don't see it" })),
      what(typed, fill, fault, isFixed),
    ),
    preview({
      payload: previewed(typed),
      lang: typed.lang,
      round: typed.round,
      restart: () => fill((now) => ({ from: null, round: now.round + 1 }), fault),
    }),
    h(
      "section",
      { class: "who", key: "who", "aria-label": "Audience and schedule" },
      h(
        "div",
        { class: "columns" },
        h("h3", { class: "whole", key: "heading" }, "Audience and schedule"),
        audience(typed, fill, field),
        typed.audience === "listed" && userListFields(isNew ? "Users" : "Users to add", typed.users, (listed) => fill({ users: listed }), fault),
        typed.audience === "rules" && audienceRules(typed, fill, fault),
        percentField(typed, fill, fault),
        triggerFields(typed, fill, fault),
        time("starts_at", "Start", { placeholder: "tomorrow 9:00", hint: `${ZONE}. Leave empty to start now` }),
        time("ends_at", "End", { placeholder: "in 2 weeks", hint: "Leave empty for no end date" }),
        isNew && field("id", "ID", { required: true, maxlength: 128, placeholder: "nps", hint: "Can't be changed later" }),
        recordField(typed, fill, fault),
        isFixed && again(typed, fill),
      ),
      h(
        "details",
        { key: "limits" },
        h("summary", {}, "Limits, repeats and priority"),
        h(
          "div",
          { class: "columns" },
          stops(typed, fill, fault),
          parsed("window", "Repeat every", REPEAT_INTERVAL, { placeholder: "90 days", hint: "Leave empty to show it once" }),
          parsed("snooze", "Snooze for", DURATION, { placeholder: "1 day", hint: "Leave empty to never show it again" }),
          parsed("unseen_after", "Report users who have not seen it after", DURATION, { placeholder: "1 hour", hint: "Records an “unseen” outcome" }),
          parsed("priority", "Priority", PRIORITY, { required: true, hint: "Higher is shown first" }),
          field("group", "Group", { placeholder: "survey", hint: "Users see one per group at a time" }),
          parsed("spacing", "Spacing", DURATION, { placeholder: "1 week", hint: "Minimum gap within the group" }),
        ),
      ),
    ),
  );
}

function again(typed, fill) {
  const flip = (event) => fill({ again: event.target.checked });
  return h(
    "div",
    { class: "whole", key: "again" },
    h("label", {}, h("input", { type: "checkbox", checked: typed.again, onchange: flip, "aria-describedby": "again-hint" }), " Show again to users who completed or dismissed it"),
    h("p", { class: "hint", id: "again-hint" }, "Earlier responses are kept. A user who answers again is counted once per response."),
  );
}

function what(typed, fill, fault, isFixed) {
  const { draft } = typed;
  if (draft !== null) {
    const edit = (change) => fill((now) => ({ draft: { ...now.draft, ...change(now.draft) } }));
    const show = (change) => fill("item" in change ? { ...change, from: change.item } : change, fault);
    const isUncounted = isFixed && typed.settle_on === "shown";
    return editor({ draft, lang: typed.lang, item: typed.item, fault, isFixed, isUncounted, edit, show });
  }
  const { value } = readJson(typed.payload);
  const isOwn = !KINDS.includes(value?.kind);
  return h(
    "div",
    { class: "columns", key: JSON_KIND },
    payload(typed, fill, fault),
    // Of a kind that it knows, the node knows these.
    !isFixed &&
      isOwn && [
        valueField("steps", "Steps", fault, {
          type: STEPS,
          required: true,
          hint: "For example, one per question",
          value: typed.steps,
          change: (steps) => fill({ steps }),
        }),
        settling(typed, fill, fault),
      ],
  );
}

/** Says at once where it is no JSON. */
function payload(typed, fill, fault) {
  const wrong = typed.payload.trim() === "" ? {} : readJson(typed.payload);
  const go = () => {
    const text = document.getElementById(controlOf("payload"));
    text.focus();
    text.setSelectionRange(wrong.index, wrong.index + 1);
  };
  const place = wrong.said && { control: controlOf("payload"), said: `Line ${wrong.line}, column ${wrong.column}: ${wrong.said}. ` };
  return control("payload", "Payload", place || fault, {
    element: "textarea",
    isWhole: true,
    rows: 7,
    required: true,
    hint: "JSON in the format that your app expects",
    placeholder: '{"title": "Would you recommend us?"}',
    value: typed.payload,
    oninput: (event) => fill({ payload: event.target.value }),
    below: place && h("button", { type: "button", class: "small", onclick: go, key: "go" }, "Go to error"),
  });
}

function settling(typed, fill, fault) {
  return select("settle_on", "Settle delivery", fault, {
    choices: [
      ["shown", "when shown, like a banner"],
      ["completed", "when completed, like a survey"],
    ],
    value: settlesOn(typed),
    change: (settleOn) => fill({ settle_on: settleOn }),
  });
}

function audience(typed, fill, field) {
  const choose = (audience) => {
    const needsRule = audience === "rules" && typed.match.rules.length === 0;
    fill({ audience, ...(needsRule && { match: { ...typed.match, rules: [newRule()] } }) });
  };
  const choice = ([value, label]) =>
    h(
      "label",
      { key: value },
      h("input", { type: "radio", name: "audience", value, checked: typed.audience === value, onchange: () => choose(value) }),
      ` ${label}`,
    );
  return [
    h("fieldset", { class: "boxes whole", key: "audience" }, h("legend", {}, "Send to"), AUDIENCES.map(choice)),
    typed.audience === "tags" &&
      field("tags", "Tags", {
        element: "textarea",
        isWhole: true,
        rows: 2,
        placeholder: "plan: pro, team",
        hint: "One tag per line. Quote values that contain a comma. Users must match every line exactly. To compare numbers or dates, use rules",
      }),
  ];
}

function stops(typed, fill, fault) {
  const one = (name) =>
    valueField(`stop_after.${name}`, name === "offered" ? "reached" : name, fault, {
      type: USER_COUNT,
      value: typed.stop_after[name],
      change: (text) => fill({ stop_after: { ...typed.stop_after, [name]: text } }),
    });
  return h(
    "fieldset",
    { class: "whole counts", key: "stop_after" },
    h("legend", {}, "Stop after this many users ", h("span", { class: "hint" }, "Users who already have it can finish")),
    COUNTS.map(one),
  );
}
