// The form of a campaign: what it says, with a preview, and whom it reaches, when, and how many. What is wrong stands at its field.

import { COUNTS, JSON_KIND, previewed, settlesOn } from "./campaign-values.js";
import { h } from "./dom.js";
import { KINDS, wordsOf } from "./draft.js";
import { editor } from "./editor.js";
import { EXAMPLES } from "./examples.js";
import { control, controlOf, select } from "./field.js";
import { exact, list, people } from "./format.js";
import { readJson } from "./json-text.js";
import { chosen, pasted } from "./pasted-users.js";
import { preview } from "./preview.js";

/** So many of the people that were pasted are named. */
const NAMED_MAX = 5;
/** The times that the node takes, in every zone. */
const TIMES = { type: "datetime-local", min: "2001-01-02T00:00", max: "9999-12-30T23:59" };
/** Where people type a time, it is that of their browser. */
const ZONE = `${new Intl.DateTimeFormat().resolvedOptions().timeZone.replaceAll("_", " ")} time`;
const AUDIENCES = [
  ["everyone", "everyone"],
  ["tags", "people with tags"],
  ["listed", "a list of people"],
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
            const { draft, id } = own.values;
            return one({ name: `yours ${index}`, label: `Go on with ${titleOf(draft)}`, words: `${draft?.kind ?? "payload"} ${id}` }, () => goOn(own));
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
      h("h3", {}, "Or draw it yourself"),
      h(
        "ul",
        {},
        one({ name: "json", label: "JSON of your own", words: "for an app that shows it its own way" }, () => begin(null)),
      ),
    ),
  );
}

/** What somebody knows it by: its first words. */
function titleOf(draft) {
  if (draft === null) return "JSON";
  const title = [draft, ...draft.questions, ...draft.stops].map((part) => wordsOf(part.title, draft.lang)).find(Boolean);
  return title ? `“${title}”` : "yours";
}

/**
 * All fields. `typed`: what they hold; `fill` changes it, and gets a `fault` that is to stay; `fault`: `{control, path, said}`, what was refused last, or nothing; `isNew`: it is not there yet.
 */
export function campaignFields(typed, fill, fault, isNew) {
  const field = (name, label, props = {}) =>
    control(name, label, fault, { value: typed[name], oninput: (event) => fill({ [name]: event.target.value }), ...props });
  return h(
    "div",
    { class: "studio", key: "fields" },
    h("section", { class: "what", key: "what", "aria-label": "What it says" }, what(typed, fill, fault, isNew)),
    preview({
      payload: previewed(typed),
      lang: typed.lang,
      round: typed.round,
      restart: () => fill((now) => ({ from: null, round: now.round + 1 }), fault),
    }),
    h(
      "section",
      { class: "who", key: "who", "aria-label": "Who gets it, and when" },
      h(
        "div",
        { class: "columns" },
        h("h3", { class: "whole", key: "heading" }, "Who gets it, and when"),
        audience(typed, fill, field),
        typed.audience === "listed" && users(isNew ? "People" : "More people", typed.users, (listed) => fill({ users: listed }), fault),
        field("starts_at", "Start", { ...TIMES, hint: `${ZONE}; else at once` }),
        field("ends_at", "End", { ...TIMES, hint: "else it goes on" }),
        isNew && field("id", "Id", { required: true, maxlength: 128, placeholder: "nps", hint: "names it in lists and files; it stays" }),
        !isNew && again(typed, fill),
      ),
      h(
        "details",
        { key: "limits" },
        h("summary", {}, "Limits, asking again, and its place among others"),
        h(
          "div",
          { class: "columns" },
          stops(typed, fill, fault),
          field("window", "Ask again every", { placeholder: "30d", hint: "else once, and never again" }),
          field("snooze", "When put off, come back after", { placeholder: "1d", hint: "else closed is closed" }),
          field("unseen_after", "Tell me who has not seen it after", { placeholder: "1h", hint: "as an outcome, unseen" }),
          field("priority", "Priority", { type: "number", min: -100, max: 100, required: true, hint: "higher comes first" }),
          field("group", "Group", { placeholder: "survey", hint: "one at a time of those that share it" }),
          field("spacing", "Spacing", { placeholder: "7d", hint: "between two of the group" }),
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
    h("label", {}, h("input", { type: "checkbox", checked: typed.again, onchange: flip, "aria-describedby": "again-hint" }), " Ask again those who have answered or closed it"),
    h("p", { class: "hint", id: "again-hint" }, "What they answer then takes the place of what they answered before, here and in the file: save the answers as CSV first."),
  );
}

function what(typed, fill, fault, isNew) {
  const { draft } = typed;
  if (draft !== null) {
    const edit = (change) => fill((now) => ({ draft: { ...now.draft, ...change(now.draft) } }));
    const show = (change) => fill("item" in change ? { ...change, from: change.item } : change, fault);
    const isUncounted = !isNew && typed.settle_on === "shown";
    return editor({ draft, lang: typed.lang, item: typed.item, fault, isFixed: !isNew, isUncounted, edit, show });
  }
  const { value } = readJson(typed.payload);
  const isOwn = !KINDS.includes(value?.kind);
  return h(
    "div",
    { class: "columns", key: JSON_KIND },
    payload(typed, fill, fault),
    // Of a kind that it knows, the node knows these.
    isNew &&
      isOwn && [
        control("steps", "Steps", fault, {
          type: "number",
          min: 1,
          max: 100,
          required: true,
          hint: "such as questions",
          value: typed.steps,
          oninput: (event) => fill({ steps: event.target.value }),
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
    hint: "JSON, as the app that shows it wants it",
    placeholder: '{"title": "Would you recommend us?"}',
    value: typed.payload,
    oninput: (event) => fill({ payload: event.target.value }),
    below: place && h("button", { type: "button", class: "small", onclick: go, key: "go" }, "Go there"),
  });
}

function settling(typed, fill, fault) {
  return select("settle_on", "Done for a person", fault, {
    choices: [
      ["shown", "once it was shown, as a banner"],
      ["completed", "once it is completed, as a survey"],
    ],
    value: settlesOn(typed),
    change: (settleOn) => fill({ settle_on: settleOn }),
  });
}

function audience(typed, fill, field) {
  const choice = ([value, label]) =>
    h(
      "label",
      { key: value },
      h("input", { type: "radio", name: "audience", value, checked: typed.audience === value, onchange: () => fill({ audience: value }) }),
      ` ${label}`,
    );
  return [
    h("fieldset", { class: "boxes whole", key: "audience" }, h("legend", {}, "For"), AUDIENCES.map(choice)),
    typed.audience === "tags" &&
      field("tags", "Tags", {
        element: "textarea",
        isWhole: true,
        rows: 2,
        placeholder: "plan: pro, team",
        hint: "one on each line with its values, in quotes where they have a comma; people must have each of them",
      }),
  ];
}

/** Those that were pasted, with what is made of them. */
export function users(label, listed, change, fault) {
  const { text, ids, columns, column, isHeader, repeated, shortened, rows } = listed;
  const found = column === "" ? "Choose where their ids stand." : people(ids.length);
  return [
    control("users", label, fault, {
      element: "textarea",
      isWhole: true,
      rows: 5,
      hint: "ids, one on each line or with commas between, or as a spreadsheet has them",
      value: text,
      oninput: (event) => change(pasted(event.target.value, listed)),
    }),
    columns.length > 0 &&
      control("column", "Their ids stand in", fault, {
        element: "select",
        value: column,
        onchange: (event) => change(chosen(listed, { column: event.target.value })),
        options: [["", "choose…"], ...columns.map(({ value, label }) => [value, label]), ["all", "all columns: each cell is an id"]].map(([value, label]) =>
          h("option", { value, key: value }, label),
        ),
      }),
    (rows.length > 1 || isHeader) &&
      h(
        "label",
        { class: "field", key: "header" },
        h("input", { type: "checkbox", checked: isHeader, onchange: (event) => change(chosen(listed, { isHeader: event.target.checked })) }),
        " The first line is a header",
      ),
    h(
      "p",
      { class: "hint whole found", key: "found" },
      // Only the number is read out while somebody types.
      h("span", { role: "status" }, text.trim() === "" ? "" : found),
      ids.length > 0 && `: ${list(ids, NAMED_MAX)}.`,
      repeated > 0 && ` ${exact(repeated)} stood there again.`,
      shortened &&
        h("b", { class: "bad" }, ` A spreadsheet has shortened some ids for good, such as ${shortened}: format that column as text, and copy it again.`),
    ),
  ];
}

function stops(typed, fill, fault) {
  const one = (name) =>
    control(`stop_after.${name}`, name === "offered" ? "reached" : name, fault, {
      type: "number",
      min: 1,
      value: typed.stop_after[name],
      oninput: (event) => fill({ stop_after: { ...typed.stop_after, [name]: event.target.value } }),
    });
  return h(
    "fieldset",
    { class: "whole counts", key: "stop_after" },
    h("legend", {}, "Stop after so many people ", h("span", { class: "hint" }, "who have it by then may finish")),
    COUNTS.map(one),
  );
}
