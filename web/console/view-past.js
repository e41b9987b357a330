// Outcomes of the past: what is asked for, a page of it, the ways to the others, and all of it as a file.

import { h } from "./dom.js";
import { bytes, date, plural } from "./format.js";
import { OUTCOMES, outcomeTable } from "./outcome-table.js";
import { heading } from "./parts.js";

/** What can be asked for besides each outcome alone. */
const GROUPS = [
  ["", "all"],
  ["step,completed,dismissed,late", "user actions"],
  ["completed,dismissed,expired,withdrawn,dropped", "final outcomes"],
];
const ORDERS = [
  ["newest", "newest first"],
  ["oldest", "oldest first"],
];

/** `when`: the way to what happens now. */
export function past(state, when, actions) {
  const { rows, query, pages, next, isBusy, trouble } = state;
  const [on, back] = query.from === "oldest" ? ["Newer", "Older"] : ["Older", "Newer"];
  return [
    h("section", { key: "asked" }, heading("Past outcomes", when), form(state, actions)),
    h(
      "section",
      { key: "past", "aria-busy": String(isBusy) },
      h(
        "div",
        { class: "card" },
        trouble && told(trouble, actions),
        rows.length > 0 && outcomeTable({ rows, caption: `Past outcomes, ${query.from} first`, when: date, key: `page ${pages.length}` }),
        rows.length === 0 && !trouble && h("p", { class: "empty", key: "empty" }, isBusy ? "Loading…" : empty(query)),
      ),
      (rows.length > 0 || pages.length > 1) &&
        h(
          "div",
          { class: "pages", key: "pages" },
          turn(back, pages.length > 1, actions.pageBack),
          turn(on, next !== null, actions.pageOn),
          h("span", { class: "hint", role: "status", key: "said" }, said(state)),
        ),
    ),
  ];
}

/** Can't be pressed at the end, but keeps the focus of who came there by the keyboard. */
function turn(label, isThere, act) {
  return h("button", { type: "button", "aria-disabled": isThere ? undefined : "true", onclick: () => isThere && act(), key: label }, label);
}

function empty({ id, user, outcome }) {
  return id || user || outcome ? "No outcomes match the filters." : "No outcomes within the retention period.";
}

function said({ rows, pages, next, isBusy }) {
  if (isBusy) return "Loading…";
  if (rows.length === 0) return "";
  const times = [...new Set([rows[0], rows.at(-1)].map(({ at }) => date(at)))].join(" to ");
  return `Page ${pages.length}: ${plural(rows.length, "outcome")}, ${times}${next === null ? ". This is the last page" : ""}.`;
}

function told({ said: words, isGone, isOld }, actions) {
  return h(
    "p",
    { class: isOld ? "said" : "said bad", role: "alert", key: "trouble" },
    words,
    " ",
    isGone && h("button", { type: "button", class: "small", onclick: actions.skipGone }, "Skip to the oldest retained"),
  );
}

function form({ typed, saving, saved }, actions) {
  const field = (name, label, control) => h("div", { class: "field", key: name }, h("label", { for: `asked-${name}` }, label), control);
  const text = (name, label, hint) =>
    field(
      name,
      label,
      h("input", {
        id: `asked-${name}`,
        name,
        type: "search",
        autocomplete: "off",
        autocapitalize: "off",
        spellcheck: "false",
        placeholder: hint,
        value: typed[name],
        oninput: (event) => actions.typePast({ [name]: event.target.value }),
      }),
    );
  const pick = (name, label, choices) =>
    field(
      name,
      label,
      h(
        "select",
        { id: `asked-${name}`, name, value: typed[name], onchange: (event) => actions.pickPast({ [name]: event.target.value }) },
        choices.map(([value, words]) => h("option", { value, key: value }, words)),
      ),
    );
  const single = OUTCOMES.map((name) => [name, name.replaceAll("_", " ")]);
  const known = [...GROUPS, ...single];
  // An address may ask for others.
  const choices = known.some(([value]) => value === typed.outcome) ? known : [...known, [typed.outcome, typed.outcome.replaceAll("_", " ")]];
  return h(
    "form",
    { class: "card asked", role: "search", onsubmit: actions.findPast },
    text("id", "Engagement", "Comma-separated IDs"),
    text("user", "User", "Comma-separated IDs"),
    pick("outcome", "Outcome", choices),
    pick("from", "Order", ORDERS),
    h(
      "span",
      { class: "buttons", key: "buttons" },
      h("button", { class: "main", key: "show" }, "Show"),
      saving
        ? h("button", { type: "button", onclick: actions.stopSaving, key: "stop" }, "Cancel download")
        : h("button", { type: "button", title: "Download all pages of matching outcomes", onclick: actions.savePast, key: "save" }, "Save as CSV"),
    ),
    h("span", { class: "hint", role: "status", key: "saving" }, saving ? `${bytes(saving.size)} so far…` : saved),
  );
}
