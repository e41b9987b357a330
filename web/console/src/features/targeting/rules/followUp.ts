// Rules about a user's history with another campaign, and their conversion to and from `$campaign` conditions.

import { isObject, isSameJson } from "@/lib/json";
import { parseDuration } from "../values";

export interface FollowUp {
  id: string;
  /** A key of `STATES`, or `answered`. */
  verb: string;
  question: string;
  /** A key of `COMPARISONS`. */
  comparison: string;
  /** The answer as JSON, because a rating or a button is a number and a choice is a string. */
  answer: string;
  /** The minimum time since the campaign settled. */
  wait: string;
}

export const ANSWERED = "answered";
/** The test of `state` for each verb. */
export const STATES: Record<string, unknown> = {
  "has completed": "completed",
  "has not completed": { $ne: "completed" },
  "has dismissed": "dismissed",
  "has not completed or dismissed": { $nin: ["completed", "dismissed"] },
  // A campaign that waits for its page has a state, although the user has not seen it.
  "has not seen": { $nin: ["shown", "in_progress", "completed", "dismissed"] },
};
export const COMPARISONS: Record<string, string> = { is: "exactly", $lte: "at most", $gte: "at least" };
export const NO_ANSWER = { question: "", comparison: "is", answer: "" };
export const NEW_FOLLOW_UP: FollowUp = { id: "", verb: "has completed", wait: "d", ...NO_ANSWER };

export const isSettled = (verb: string): boolean => !isObject(STATES[verb]);

/** Returns the operand of `$campaign`. Throws if the rule is incomplete. */
export function buildFollowUp({ id, verb, question, comparison, answer, wait }: FollowUp): Record<string, unknown> {
  if (!id) throw new Error("Choose a campaign.");
  const age = isSettled(verb) && parseDuration(wait, { min: "0s", max: "36500d" });
  const at = age ? { at: { $olderThan: age } } : {};
  if (verb !== ANSWERED) return { id, match: { state: STATES[verb], ...at } };
  if (!question || !answer) throw new Error("Choose a question and an answer.");
  const value: unknown = JSON.parse(answer);
  return { id, match: { [`answer.${question}`]: comparison === "is" ? value : { [comparison]: value }, ...at } };
}

/** Returns the rule that builds exactly this operand, or null if there is none. */
export function readFollowUp(operand: unknown): FollowUp | null {
  if (!isObject(operand) || !isObject(operand.match)) return null;
  const { state, at, ...answers } = operand.match;
  const [name = "", test] = Object.entries(answers)[0] ?? [];
  const [comparison, value] = (isObject(test) && Object.entries(test)[0]) || ["is", test];
  const rule = {
    id: String(operand.id),
    verb: Object.keys(STATES).find((verb) => isSameJson(STATES[verb], state)) ?? ANSWERED,
    question: name.replace("answer.", ""),
    comparison,
    answer: JSON.stringify(value) ?? "",
    wait: isObject(at) ? String(at.$olderThan) : "d",
  };
  try {
    return Object.hasOwn(COMPARISONS, comparison) && isSameJson(buildFollowUp(rule), operand) ? rule : null;
  } catch {
    // An incomplete rule can only be shown as JSON.
    return null;
  }
}
