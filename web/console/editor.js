// The editor of a payload that engage's own views draw: a survey, a tour, or a message. It shows a draft and says what changes; it keeps nothing.

import { h } from "./dom.js";
import { changed, without } from "./draft-change.js";
import { canPush, newButton, newStop } from "./draft.js";
import { check, control, select } from "./field.js";
import { act, adding, arranging, folded } from "./editor-steps.js";
import { languageTabs, languages } from "./languages.js";
import { linkField } from "./link-field.js";
import { surveyFields } from "./survey-fields.js";
import { textField } from "./text-field.js";
import { whereField } from "./where-field.js";

const SLOTS = {
  top: "top",
  bottom: "bottom",
  corner: "corner",
  center: "center, over the page",
};
const USUAL = { survey: "corner", banner: "top", toast: "corner", modal: "center" };
const BUTTONS_MAX = 2;
const STOPS_MAX = 20;

/**
 * All fields. `at`: `{draft, lang, item, fault, isFixed, isUncounted, edit, show}`: the draft; the language that is written; the key of the question or stop that is open; what was refused last; whether people are
 * in the midst of it, so that its steps stay; whether it is over once it was shown, whatever is clicked; `edit` gets what the draft changes to, `show` another language or item.
 */
export function editor(at) {
  const { draft } = at;
  const own = { survey: surveyFields, tour: tourFields }[draft.kind] ?? messageFields;
  return h("div", { class: "editor", key: `editor ${draft.kind}` }, languageTabs(at), own(at), places(at), languages(at));
}

function places({ draft, fault, edit }) {
  const { kind, slot, where, closable } = draft;
  const change = (name) => (value) => edit(() => ({ [name]: value }));
  const usual = USUAL[kind];
  return h(
    "div",
    { class: "columns", key: "places" },
    usual &&
      select("payload.slot", "Position", fault, {
        choices: Object.entries(SLOTS).map(([name, words]) => [name === usual ? "" : name, words]),
        value: slot === usual ? "" : slot,
        change: change("slot"),
      }),
    whereField("payload.where", fault, { value: where, hint: "Leave empty for all pages", change: change("where") }),
    check("payload.closable", "Users can close it", closable, change("closable")),
    canPush(draft) && check("payload.push", "Push the page down", draft.push, change("push")),
  );
}

function messageFields(at) {
  const { draft, fault, edit } = at;
  const own = { owner: draft, change: edit };
  const changeButton = (key) => (change) => edit((now) => ({ buttons: changed(now.buttons, key, change) }));
  const button = (one, index) => {
    const change = changeButton(one.key);
    const path = `payload.buttons[${index}]`;
    return h(
      "fieldset",
      { class: "set", key: one.key },
      h("legend", {}, `Button ${index + 1}`),
      h(
        "div",
        { class: "columns" },
        textField(at, `${path}.text`, "Button label", { owner: one, name: "text", change, maxlength: 60, required: true }),
        linkField(`${path}.href`, fault, { value: one.href, change: (href) => change(() => ({ href })) }),
        select(`${path}.does`, "Action", fault, {
          choices: [
            ["complete", "complete (never show again)"],
            ["dismiss", "dismiss (close it)"],
          ],
          value: one.does,
          change: (does) => change(() => ({ does })),
        }),
        h(
          "p",
          { class: "acts" },
          act("Remove button", () => edit((now) => ({ buttons: without(now.buttons, one.key) })), { class: "small danger" }),
        ),
      ),
    );
  };
  return h(
    "div",
    { class: "parts", key: "message" },
    h(
      "div",
      { class: "columns" },
      textField(at, "payload.title", "Title", { ...own, name: "title", isWhole: true, maxlength: 200 }),
      textField(at, "payload.text", "Text", { ...own, name: "text", isWhole: true, maxlength: 1000, element: "textarea", rows: 2, class: "words" }),
    ),
    draft.buttons.map(button),
    at.isUncounted &&
      draft.buttons.length > 0 &&
      h("p", { class: "hint", key: "uncounted" }, "Clicks aren't counted here. To count them, close this dialog and choose “Duplicate…” to create a new campaign."),
    draft.buttons.length < BUTTONS_MAX &&
      h(
        "p",
        { class: "acts", key: "add" },
        act("Add a button", () => edit((now) => ({ buttons: [...now.buttons, newButton()] }))),
      ),
  );
}

function tourFields(at) {
  const { draft, fault, edit, isFixed } = at;
  const stop = (one, index) => {
    const path = `payload.stops[${index}]`;
    const change = (more) => edit((now) => ({ stops: changed(now.stops, one.key, more) }));
    const typed = (name, label, props) =>
      control(`${path}.${name}`, label, fault, { value: one[name], oninput: (event) => change(() => ({ [name]: event.target.value })), ...props });
    return folded(at, { one, index, path, title: one.title, kind: one.target }, [
      h(
        "div",
        { class: "columns", key: "fields" },
        textField(at, `${path}.title`, "Title", { owner: one, name: "title", change, isWhole: true, maxlength: 200, required: true }),
        textField(at, `${path}.text`, "Text", {
          owner: one,
          name: "text",
          change,
          isWhole: true,
          maxlength: 1000,
          element: "textarea",
          rows: 2,
          class: "words",
        }),
        typed("target", "Target element", { placeholder: "#export", hint: "CSS selector. Leave empty to center" }),
        whereField(`${path}.where`, fault, { value: one.where, hint: "Defaults to the previous stop or the tour", change: (where) => change(() => ({ where })) }),
        one.target !== "" &&
          select(`${path}.advance`, "Advance on", fault, {
            choices: [
              ["button", "button click"],
              ["click", "target element click"],
            ],
            value: one.advance,
            change: (advance) => change(() => ({ advance })),
          }),
      ),
      !isFixed && arranging(at, "stops", one, "stop"),
    ]);
  };
  return h(
    "div",
    { class: "parts", key: "tour" },
    h("ol", { class: "items" }, draft.stops.map(stop)),
    !isFixed && draft.stops.length < STOPS_MAX && h("p", { class: "acts", key: "add" }, act("Add a stop", adding(at, "stops", newStop))),
  );
}
