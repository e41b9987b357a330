// The state of a rule builder, and its conversion to and from a condition.

import type { Schemas } from "@/api/types";
import { COMBINE_TESTS, isObject, parseWrittenJson } from "@/lib/json";
import type { Problem } from "@/ui/Field";
import { parseList, quote, tryParse } from "../values";
import { buildFollowUp, type FollowUp, readFollowUp } from "./followUp";
import { buildTest, findOperator, readTest } from "./operators";

export type Condition = Schemas["Condition"];

export interface Rule {
  name: string;
  /** The operator's label. */
  operator: string;
  value: string;
  /** The stored test, which is sent unchanged until the operator or the value is edited. */
  stored?: unknown;
  /** Replaces the operator and the value in a rule about another campaign. */
  followUp?: FollowUp;
}

export interface ConditionForm {
  join: "all" | "any";
  rules: Rule[];
  /** Replaces the rules while the condition is edited as JSON. */
  json?: string;
}

/** Replaces a condition that has problems, so that an unfinished rule never selects more users. */
export const MATCH_NOTHING: Condition = { $not: {} };

export const newRule = (operator = "is"): Rule => ({ name: "", operator, value: "" });
export const followUpRule = (followUp: FollowUp): Rule => ({ ...newRule(), name: "$campaign", followUp });
export const isConditionList = (value: unknown): value is Condition[] => Array.isArray(value) && value.every(isObject);

/** Shows a condition as rules, or as JSON if the builder cannot express it. */
export function toConditionForm(condition: Condition): ConditionForm {
  const branches =
    Object.keys(condition).length === 1 && isConditionList(condition.$or) ? condition.$or.map(toRules) : [];
  const isAny = branches.length > 0 && branches.every((branch) => branch.length === 1);
  const rules = isAny ? branches.flat() : toRules(condition);
  if (rules.every((rule) => rule !== null)) return { join: isAny ? "any" : "all", rules };
  return { join: "all", rules: [], json: JSON.stringify(condition, null, 2) };
}

function toRules(condition: Condition): (Rule | null)[] {
  return Object.entries(condition).flatMap(([name, test]) => {
    if (name === "$and" && isConditionList(test)) return test.flatMap(toRules);
    const followUp = name === "$campaign" && readFollowUp(test);
    if (followUp) return [followUpRule(followUp)];
    if (name.startsWith("$") || name !== name.trim()) return [null];
    const parts = isObject(test) ? Object.entries(test).map(([key, operand]) => ({ [key]: operand })) : [];
    return (parts.length > 1 ? parts : [test]).map((stored) => {
      const shown = readTest(stored);
      return shown && { name, ...shown, stored };
    });
  });
}

/** Returns the operator that lists the rules, or null if they fit in one object. */
function listOperatorOf({ join, rules }: ConditionForm): "$and" | "$or" | null {
  if (join === "any" && rules.length > 1) return "$or";
  const slots = rules.map((rule) => ({ name: rule.name.trim(), key: findOperator(rule.operator).keys[0] }));
  const collides = slots.some((a) => slots.some((b) => a !== b && a.name === b.name && (!a.key || a.key === b.key)));
  return collides ? "$and" : null;
}

export interface LocatedRule {
  rule: Rule;
  namePath: string;
  valuePath: string;
}

/** Adds the paths under which the node reports each rule's problems. */
export function locateRules(form: ConditionForm, path: string): LocatedRule[] {
  const list = listOperatorOf(form);
  return form.rules.map((rule, index) => {
    const namePath = `${path}${list ? `.${list}[${index}]` : ""}.${rule.name.trim()}`;
    return { rule, namePath, valuePath: `${namePath}.${findOperator(rule.operator).keys.join(".") || "$value"}` };
  });
}

function parseName(rule: Rule): string {
  const name = rule.name.trim();
  if (name === "") throw new Error("Enter a name, or remove this rule.");
  if (name.startsWith("$")) throw new Error("A name cannot start with $.");
  if (new TextEncoder().encode(name).length > 128) throw new Error("A name can have at most 128 bytes.");
  return name;
}

function parseCondition(json: string): Condition {
  const condition = parseWrittenJson(json.trim() || "{}", COMBINE_TESTS);
  if (!isObject(condition)) throw new Error('Enter a JSON object, such as {"plan": "pro"}.');
  return condition;
}

/** Returns the condition, or undefined after adding to `problems`. */
export function buildCondition(form: ConditionForm, path = "", problems: Problem[] = []): Condition | undefined {
  const { json } = form;
  if (json !== undefined) return tryParse(problems, path, () => parseCondition(json));
  const clauses = locateRules(form, path).flatMap(({ rule, namePath, valuePath }) => {
    const { followUp } = rule;
    if (followUp) return tryParse(problems, namePath, () => [{ name: rule.name, test: buildFollowUp(followUp) }]) ?? [];
    const name = tryParse(problems, namePath, () => parseName(rule));
    const test = rule.stored ?? tryParse(problems, valuePath, () => buildTest(findOperator(rule.operator), rule.value));
    return name === undefined || test === undefined ? [] : [{ name, test }];
  });
  if (clauses.length < form.rules.length) return undefined;
  const list = listOperatorOf(form);
  if (list) return { [list]: clauses.map(({ name, test }) => ({ [name]: test })) };
  const tests = new Map<string, unknown>();
  for (const { name, test } of clauses)
    tests.set(name, tests.has(name) ? Object.assign({}, tests.get(name), test) : test);
  return Object.fromEntries(tests);
}

export function toTagsForm(tags: Record<string, unknown>): ConditionForm {
  const toText = (values: unknown): string => [values].flat().map(String).map(quote).join(", ");
  return {
    join: "all",
    rules: Object.entries(tags).map(([name, values]) => ({ name, operator: "is one of", value: toText(values) })),
  };
}

export function buildTags(form: ConditionForm, path: string, problems: Problem[]): Record<string, string[]> {
  const tags = new Map<string, string[]>();
  for (const { rule, namePath, valuePath } of locateRules(form, path)) {
    const name = rule.name.trim();
    if (name === "" || tags.has(name))
      problems.push({ path: namePath, message: "Enter a different detail in each rule." });
    tags.set(name, tryParse(problems, valuePath, () => parseList(rule.value)) ?? []);
  }
  if (tags.size === 0) problems.push({ path, message: "Add at least one rule." });
  return Object.fromEntries(tags);
}

/** Returns the attributes that the rules use, even if some rules are unfinished. */
export function namesIn(form: ConditionForm): string[] {
  const collect = (condition: Condition): string[] =>
    Object.entries(condition).flatMap(([name, test]) =>
      name.startsWith("$") && name !== "$campaign" ? [test].flat().filter(isObject).flatMap(collect) : [name],
    );
  const names =
    form.json === undefined ? form.rules.map(({ name }) => name.trim()) : collect(buildCondition(form) ?? {});
  return [...new Set(names)].filter((name) => name && name !== "$campaign");
}
