// The state of a rule builder, and its conversion to and from a condition. A rule that was not edited is sent exactly
// as it was loaded.

import { OPERATORS, readTest } from "./condition-operators.js";
import { readJson } from "./json-text.js";
import { isObject } from "./targeting-text.js";
import { parseField, WrongField } from "./wrong-field.js";

/** @typedef {import("./targeting-text.js").Condition} Condition */
/**
 * @typedef {object} Rule
 * @property {string} key Identifies the rule when concurrent edits are merged.
 * @property {string} attribute
 * @property {string} operator A key of `OPERATORS`.
 * @property {string} value
 * @property {string} loaded The JSON of the loaded test. Empty once the operator or the value is edited.
 */
/**
 * @typedef {object} ConditionForm
 * @property {string} join `all` or `any`.
 * @property {Rule[]} rules
 * @property {string | null} json Replaces the rules while the condition is edited as JSON.
 */

export const RULES_MAX = 100;

let rulesCreated = 0;

/** @returns {Rule} */
export function newRule(key = `new-${++rulesCreated}`) {
  return { key, attribute: "", operator: "is", value: "", loaded: "" };
}

/**
 * Shows a condition as rules, or as JSON if the builder cannot express it.
 * @param {Condition | null | undefined} condition
 * @returns {ConditionForm}
 */
export function conditionForm(condition) {
  const entries = Object.entries(condition ?? {});
  const [name, branches] = entries[0] ?? [];
  const isAny = entries.length === 1 && name === "$or" && Array.isArray(branches) && branches.length > 0;
  const groups = isAny ? branches.map(clausesOf) : [clausesOf(condition ?? {})];
  const rules = groups.flat().map(readRule);
  if (rules.includes(null) || (isAny && groups.some((group) => group.length !== 1))) {
    return { join: "all", rules: [], json: JSON.stringify(condition, null, 2) };
  }
  return { join: isAny ? "any" : "all", rules: withUniqueKeys(rules.filter((rule) => rule !== null)), json: null };
}

/**
 * Flattens a condition into tests that must all pass, each with at most one operator.
 * @param {Condition} condition
 * @returns {[string, unknown][]}
 */
function clausesOf(condition) {
  return Object.entries(condition).flatMap(([name, test]) => {
    if (name === "$and" && Array.isArray(test) && test.every(isObject)) return test.flatMap(clausesOf);
    if (!isObject(test) || Object.keys(test).length < 2) return [[name, test]];
    return Object.entries(test).map((entry) => /** @type {[string, unknown]} */ ([name, Object.fromEntries([entry])]));
  });
}

/**
 * @param {[string, unknown]} clause
 * @returns {Rule | null}
 */
function readRule([attribute, test]) {
  const isEmpty = isObject(test) && Object.keys(test).length === 0;
  const shown = /^[^\s$](.*\S)?$/.test(attribute) && !isEmpty ? readTest(test) : null;
  const loaded = JSON.stringify(test);
  return shown && { key: `${attribute} ${loaded}`, attribute, ...shown, loaded };
}

/** @param {Rule[]} rules */
function withUniqueKeys(rules) {
  const repeats = (/** @type {number} */ index) => rules.slice(0, index).filter(({ key }) => key === rules[index].key);
  return rules.map((rule, index) => ({ ...rule, key: `${rule.key} ${repeats(index).length}` }));
}

/**
 * Returns the rules that are not blank, each with its index in the form.
 * @param {ConditionForm} form
 */
function filledRules({ rules }) {
  return rules
    .map((rule, index) => ({ ...rule, index, attribute: rule.attribute.trim() }))
    .filter(({ attribute, operator, value }) => attribute !== "" || !OPERATORS[operator].input || value.trim() !== "");
}

/**
 * Returns the form's condition, or null if it has none. Throws a `WrongField`.
 * @param {ConditionForm} form
 * @param {string} path The condition's field in the API.
 * @returns {Condition | null}
 */
export function conditionOf(form, path) {
  if (form.json !== null) return form.json.trim() === "" ? null : parseCondition(form.json, path);
  const clauses = filledRules(form).map((rule) => [rule.attribute, testOf(rule, `${path}.rules[${rule.index}]`)]);
  if (clauses.length === 0) return null;
  const branches = clauses.map((clause) => Object.fromEntries([clause]));
  if (form.join === "any" && clauses.length > 1) return { $or: branches };
  const merged = Object.fromEntries(clauses);
  return Object.keys(merged).length === clauses.length ? merged : { $and: branches };
}

/**
 * @param {Rule} rule
 * @param {string} path
 */
function testOf({ attribute, operator, value, loaded }, path) {
  if (attribute === "") throw new WrongField(`${path}.attribute`, "enter a name");
  if (attribute.startsWith("$")) throw new WrongField(`${path}.attribute`, "a name can't start with $");
  if (/[<>=]/.test(attribute) && loaded === "") {
    throw new WrongField(`${path}.attribute`, "enter only the name here, then choose an operator");
  }
  if (loaded !== "") return JSON.parse(loaded);
  const { wire, input, operand } = OPERATORS[operator];
  if (input && value.trim() === "") throw new WrongField(`${path}.value`, `enter a value, such as ${input.example}`);
  const parsed = input ? parseField(`${path}.value`, input.type, value) : operand;
  return wire ? { [wire]: parsed } : parsed;
}

/**
 * @param {string} text
 * @param {string} path
 */
function parseCondition(text, path) {
  const { value, said, line, column } = /** @type {Record<string, unknown>} */ (readJson(text));
  if (said) throw new WrongField(path, `line ${line}, column ${column}: ${said}`);
  if (!isObject(value)) throw new WrongField(path, 'enter a JSON object, such as {"plan": "pro"}');
  return value;
}

/**
 * Returns the form's field for a field that the server rejected, such as `audience.match.seats.$gt`.
 * @param {ConditionForm} form
 * @param {string} path The condition's field in the API.
 * @param {string} field
 */
export function ruleField(form, path, field) {
  const rest = field.slice(path.length + 1);
  const rules = form.json === null ? filledRules(form) : [];
  const [, branch] = /^\$(?:and|or)[.[](\d+)/.exec(rest) ?? [];
  const name = rest.replace(/\.\$.*$/, "");
  const rule = branch ? rules[Number(branch)] : rules.find(({ attribute }) => attribute === name);
  if (!rule) return path;
  const { wire, input } = OPERATORS[rule.operator];
  return `${path}.rules[${rule.index}].${input && wire && rest.includes(`.${wire}`) ? "value" : "attribute"}`;
}
