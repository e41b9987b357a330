// The campaign editor's buttons. Each submits the form with its own `intent`.

import { h } from "./dom.js";
import { focusNext } from "./editor-steps.js";
import { rememberedUser } from "./editor-test.js";

/** @typedef {"new" | "draft" | "live"} Stage A live campaign is one that has been launched. */
/** @typedef {{testUser?: string}} Values `testUser` is set while its field is shown. */
/** @typedef {{values: Values, isBusy: boolean, said: string | null, notice?: {text: string, values: Values}}} State */
/** @typedef {{fill: (change: Values) => void}} Actions */

export const TEST_BUTTON = "editor-test";
const USER_FIELD = "editor-test-user";

/** @param {Values} values */
export const testUserOf = ({ testUser }) => (testUser ?? rememberedUser()).trim();

/**
 * @param {Actions} actions
 * @param {string} testUser
 */
function askForUser(actions, testUser) {
  actions.fill({ testUser });
  focusNext(USER_FIELD);
}

/**
 * The buttons keep their places when a new campaign becomes a draft, so that a repeated click cannot launch it.
 * @param {Stage} stage
 * @param {State} state
 * @param {Actions} actions
 */
export function editorButtons(stage, { values, isBusy }, actions) {
  /** @type {(value: string, label: string, props: object) => unknown} */
  const button = (value, label, props) => h("button", { value, disabled: isBusy, key: value, ...props }, label);
  const requireUser = (/** @type {Event} */ event) => {
    if (testUserOf(values) !== "") return;
    event.preventDefault();
    askForUser(actions, "");
  };
  const verb = { new: "Start", draft: "Launch", live: "Save" }[stage];
  return [
    // A test of a live campaign does not send the form.
    button("test", "Send me a test", { id: TEST_BUTTON, formnovalidate: stage === "live", onclick: requireUser }),
    stage !== "live" && button("draft", "Save draft", { class: stage === "draft" && "main" }),
    button("live", verb, { class: stage !== "draft" && "main" }),
  ];
}

/**
 * Shows the field for the test's user, or the result of the last test until the form changes.
 * @param {Stage} stage
 * @param {State} state
 * @param {Actions} actions
 */
export function testPanel(stage, { values, isBusy, said, notice }, actions) {
  const text = notice?.values === values && !isBusy && !said && notice.text;
  const change = { type: "button", class: "small", onclick: () => askForUser(actions, rememberedUser()) };
  return [
    values.testUser !== undefined && userField(stage, { value: values.testUser, readonly: isBusy }, actions),
    h("p", { role: "status", class: "test-result", key: "notice" }, text && [text, " ", h("button", change, "Change user")]),
  ];
}

/**
 * @param {Stage} stage
 * @param {{value: string, readonly: boolean}} props
 * @param {Actions} actions
 */
function userField(stage, props, actions) {
  const input = {
    ...props,
    id: USER_FIELD,
    autocomplete: "off",
    autocapitalize: "off",
    spellcheck: "false",
    "aria-describedby": `${USER_FIELD}-hint`,
    oninput: (/** @type {{target: HTMLInputElement}} */ event) => actions.fill({ testUser: event.target.value }),
    onkeydown: (/** @type {KeyboardEvent} */ event) => {
      if (event.key !== "Enter" || event.isComposing) return;
      event.preventDefault();
      // The button's handler sees the typed text only after the next render.
      setTimeout(() => document.getElementById(TEST_BUTTON)?.click(), 0);
    },
  };
  const effect = stage === "live" ? "The test shows the saved version." : "The draft is saved first.";
  return h(
    "div",
    { class: "test-user", key: "test-user" },
    h("label", { for: USER_FIELD }, "Your user ID"),
    h("input", input),
    h("span", { class: "hint", id: `${USER_FIELD}-hint` }, `Your ID in your own app. Press Enter to send. ${effect}`),
  );
}
