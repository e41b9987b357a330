// The rule builder. It edits the audience's condition and the trigger's condition.

import { conditionForm, conditionOf, newRule, RULES_MAX } from "./condition-form.js";
import { OPERATORS } from "./condition-operators.js";
import { h } from "./dom.js";
import { changed, without } from "./draft-change.js";
import { act, focusNext } from "./editor-steps.js";
import { complaint, control, controlOf, pointedTo } from "./field.js";
import { valueField } from "./value-field.js";
import { WrongField } from "./wrong-field.js";

/** @typedef {import("./condition-form.js").ConditionForm} ConditionForm */
/** @typedef {import("./condition-form.js").Rule} Rule */
/** @typedef {{control: string, said: string} | null} Fault */
/** @typedef {{target: HTMLInputElement}} InputEvent */
/**
 * @typedef {object} Builder
 * @property {string} path The condition's field in the API.
 * @property {string} legend
 * @property {string} subject The label of a rule's first field.
 * @property {string} example The placeholder of that field.
 * @property {string} hint
 * @property {ConditionForm} form
 * @property {Fault} fault
 * @property {(change: (now: ConditionForm) => Partial<ConditionForm>, fault?: Fault) => void} edit
 */

const GROUPS = [...new Set(Object.values(OPERATORS).map(({ group }) => group))];

/** @param {Builder} builder */
export function conditionFields(builder) {
  const { path, legend, form } = builder;
  const fields = form.json === null ? ruleList(builder) : jsonField(builder);
  return h("fieldset", { class: "set whole condition", key: path }, h("legend", {}, legend), fields);
}

/** @param {Builder} builder */
function ruleList(builder) {
  const { path, hint, form, fault, edit } = builder;
  const add = () => {
    const rule = newRule();
    edit((now) => ({ rules: [...now.rules, rule] }));
    focusNext(controlOf(`${path}.rules[${form.rules.length}].attribute`));
  };
  const showJson = () =>
    switchView(builder, (condition) => ({ json: condition ? JSON.stringify(condition, null, 2) : "" }));
  return h(
    "div",
    pointedTo(path, fault, { class: "parts", key: "rules" }),
    h("p", { class: "hint", key: "hint" }, hint),
    form.rules.length > 1 && joinChoice(builder),
    form.rules.map((rule, index) => ruleRow(builder, rule, index)),
    complaint(path, fault),
    h(
      "p",
      { class: "acts", key: "acts" },
      act("Add a rule", add, { id: controlOf(`${path}.add`), disabled: form.rules.length >= RULES_MAX }),
      act("Edit as JSON", showJson, { class: "small quiet" }),
    ),
  );
}

/** @param {Builder} builder */
function joinChoice({ form, edit }) {
  const onchange = (/** @type {InputEvent} */ event) => edit(() => ({ join: event.target.value }));
  const options = [h("option", { value: "all" }, "all rules"), h("option", { value: "any" }, "any rule")];
  const choice = h("select", { value: form.join, onchange, "aria-label": "Match" }, options);
  return h("p", { class: "join", key: "join" }, "Match ", choice);
}

/**
 * @param {Builder} builder
 * @param {Rule} rule
 * @param {number} index
 */
function ruleRow({ path: conditionPath, subject, example, fault, edit }, rule, index) {
  const path = `${conditionPath}.rules[${index}]`;
  const set = (/** @type {Partial<Rule>} */ change) =>
    edit((now) => ({ rules: changed(now.rules, rule.key, () => change) }));
  const remove = () => {
    edit((now) => ({ rules: without(now.rules, rule.key) }));
    focusNext(controlOf(`${conditionPath}.add`));
  };
  const attribute = {
    value: rule.attribute,
    placeholder: example,
    oninput: (/** @type {InputEvent} */ event) => set({ attribute: event.target.value }),
  };
  const operator = {
    element: "select",
    options: operatorOptions(),
    value: rule.operator,
    onchange: (/** @type {InputEvent} */ event) => set({ operator: event.target.value, loaded: "" }),
  };
  const { input } = OPERATORS[rule.operator];
  return h(
    "div",
    { class: "condition-rule", role: "group", "aria-label": `Rule ${index + 1}`, key: rule.key },
    control(`${path}.attribute`, subject, fault, /** @type {never} */ (attribute)),
    control(`${path}.operator`, "Operator", fault, /** @type {never} */ (operator)),
    input &&
      valueField(`${path}.value`, "Value", fault, {
        type: input.type,
        placeholder: input.example,
        value: rule.value,
        change: (value) => set({ value, loaded: "" }),
      }),
    act("×", remove, { class: "quiet remove", "aria-label": `Remove rule ${index + 1}`, title: "Remove rule" }),
  );
}

function operatorOptions() {
  return GROUPS.map((label) => {
    const operators = Object.entries(OPERATORS).filter(([, { group }]) => group === label);
    const options = operators.map(([value, operator]) => h("option", { value }, operator.label));
    return h("optgroup", { label }, options);
  });
}

/** @param {Builder} builder */
function jsonField(builder) {
  const { path, form, fault, edit } = builder;
  const text = {
    element: "textarea",
    rows: 8,
    placeholder: '{"seats": {"$gt": 5}}',
    value: form.json,
    oninput: (/** @type {InputEvent} */ event) => edit(() => ({ json: event.target.value })),
  };
  const showRules = () =>
    switchView(builder, (condition) => {
      const converted = conditionForm(condition);
      if (converted.json === null) return converted;
      throw new WrongField(path, "the rule builder can't show this condition; you can still edit and save it as JSON");
    });
  return h(
    "div",
    { class: "parts", key: "json" },
    control(path, "Condition as JSON", fault, /** @type {never} */ (text)),
    h("p", { class: "acts", key: "acts" }, act("Edit as rules", showRules, { class: "small quiet" })),
  );
}

/**
 * Switches between rules and JSON. If that would lose input, the view stays and shows the reason.
 * @param {Builder} builder
 * @param {(condition: import("./targeting-text.js").Condition | null) => Partial<ConditionForm>} convert
 */
function switchView({ path, form, edit }, convert) {
  try {
    const converted = convert(conditionOf(form, path));
    edit(() => converted);
    focusNext(controlOf(`${path}.add`), controlOf(path));
  } catch (error) {
    if (!(error instanceof WrongField)) throw error;
    edit(() => ({}), { control: controlOf(error.field), said: error.message });
  }
}
