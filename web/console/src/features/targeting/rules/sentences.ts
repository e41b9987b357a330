// Describes conditions in plain English.

import type { Campaign } from "@/api/types";
import { answersOf, questionsOf } from "@/features/results/questions/model";
import { formatList } from "@/lib/format";
import { isObject, isSameJson } from "@/lib/json";
import { describeDuration, toMs } from "../values";
import { type Condition, isConditionList, MATCH_NOTHING, toConditionForm } from "./condition";
import { ANSWERED, buildFollowUp, COMPARISONS, readFollowUp } from "./followUp";
import { OPERATORS } from "./operators";

interface Phrase {
  text: string;
  /** Set if the text joins several phrases. */
  conjunction?: string;
}

const DATE_VERBS = new Map(
  Object.entries({ $gt: "is after", $gte: "is on or after", $lt: "is before", $lte: "is not after" }),
);

/** `plan is pro and seats is more than 5` */
export const describeCondition = (condition: Condition, followed: Campaign[] = []): string =>
  conditionPhrase(condition, followed).text;

/** `Users where plan is pro`, or `Every user who has completed “Tour”` if all rules are about campaigns. */
export function describeUsers(condition: Condition, followed: Campaign[]): string {
  const form = toConditionForm(condition);
  const parts = form.rules.flatMap(({ followUp }) =>
    followUp ? describeFollowUp(buildFollowUp(followUp), followed) : [],
  );
  if (parts.length === 0 || parts.length < form.rules.length)
    return `Users where ${describeCondition(condition, followed)}`;
  return `Every user who ${formatList(parts, form.join === "all" ? "and" : "or", Infinity)}`;
}

/** Quotes text that could be mistaken for a number, a boolean or a part of the sentence. */
export function describeValue(value: unknown): string {
  if (typeof value === "boolean") return value ? "yes" : "no";
  if (typeof value !== "string") return JSON.stringify(value);
  return /[\s,()[“]|^(yes|no|null|set)$/.test(value) || !Number.isNaN(Number(value)) ? `“${value}”` : value;
}

function conditionPhrase(condition: Condition, followed: Campaign[]): Phrase {
  if (isSameJson(condition, MATCH_NOTHING)) return { text: "nothing matches" };
  const phrases = Object.entries(condition).map(([name, test]) => {
    if (name === "$not" && isObject(test)) return { text: `not (${describeCondition(test, followed)})` };
    if (name === "$campaign" && isObject(test)) return { text: `the user ${describeFollowUp(test, followed)}` };
    if ((name === "$and" || name === "$or") && isConditionList(test))
      return join(
        test.map((part) => conditionPhrase(part, followed)),
        name.slice(1),
      );
    return testPhrase(describeValue(name), test);
  });
  return join(phrases, "and");
}

/** `answered “Recommend us?” in “NPS” with at most 6` */
function describeFollowUp(operand: Record<string, unknown>, followed: Campaign[]): string {
  const campaign = followed.find(({ id }) => id === operand.id);
  const name = `“${campaign?.name ?? operand.id}”`;
  const rule = readFollowUp(operand);
  const questions = questionsOf(campaign?.engagement?.payload);
  if (!rule) {
    const toWords = (_: string, id: string): string =>
      `the answer to “${questions.find((question) => question.id === id)?.title ?? id}”`;
    const rules = describeCondition(isObject(operand.match) ? operand.match : {});
    return `has a history with ${name} (${rules.replace(/\banswer\.(\w+)/g, toWords)})`;
  }
  const ago = toMs(rule.wait) > 0 ? `, more than ${describeDuration(rule.wait)} ago` : "";
  if (rule.verb !== ANSWERED) return `${rule.verb} ${name}${ago}`;
  const question = questions.find(({ id }) => id === rule.question);
  const choice = question?.type !== "rating" && new Map(answersOf(question)).get(rule.answer);
  const answer = choice ? `“${choice}”` : describeValue(JSON.parse(rule.answer));
  const comparison = rule.comparison === "is" ? "" : `${COMPARISONS[rule.comparison]} `;
  if (question?.type === "buttons") return `clicked ${comparison}${answer} in ${name}${ago}`;
  return `answered “${question?.title ?? rule.question}” in ${name} with ${comparison}${answer}${ago}`;
}

function testPhrase(name: string, test: unknown): Phrase {
  if (!isObject(test)) return { text: `${name} is ${test === null ? "not set" : describeValue(test)}` };
  const phrases = Object.entries(test).map(([key, operand]) => {
    if (key !== "$not") return { text: `${name} ${predicate(key, operand)}` };
    if (isObject(operand) && Object.keys(operand).join() === "$contains") {
      return { text: `${name} does not contain ${describeValue(operand.$contains)}` };
    }
    return { text: `not (${testPhrase(name, operand).text})` };
  });
  return join(phrases, "and");
}

function predicate(key: string, operand: unknown): string {
  if (key === "$exists") return operand ? "is set" : "is not set";
  if ((key === "$in" || key === "$nin") && Array.isArray(operand)) {
    const values = formatList(operand.map(describeValue), "or", Infinity);
    return `${key === "$in" ? "is" : "is not"} ${values || "in an empty list"}`;
  }
  const verb = OPERATORS.find(({ keys }) => keys[0] === key)?.label ?? key;
  if (typeof operand === "string") {
    if (key === "$olderThan") return `is more than ${describeDuration(operand)} ago`;
    if (key === "$newerThan") return `is less than ${describeDuration(operand)} ago`;
    if (key.startsWith("$v")) return `${verb} ${operand}`;
    if (DATE_VERBS.has(key) && /^\d{4}-\d\d-\d\d/.test(operand)) return `${DATE_VERBS.get(key)} ${operand}`;
  }
  return `${verb} ${describeValue(operand)}`;
}

function join(phrases: Phrase[], conjunction: string): Phrase {
  if (phrases.length <= 1) return phrases[0] ?? { text: "anything matches" };
  const texts = phrases.map((part) =>
    part.conjunction && part.conjunction !== conjunction ? `(${part.text})` : part.text,
  );
  return { text: texts.join(` ${conjunction} `), conjunction };
}
