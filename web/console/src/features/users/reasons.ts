// Rewords the node's explanations with the names of campaigns, questions and choices. Other text is kept.

import type { Campaign } from "@/api/types";
import { answersOf, questionsOf } from "@/features/results/questions/model";
import { formatDateTime, humanize } from "@/lib/format";
import { inPlainWords } from "@/lib/plainWords";

type Followed = Pick<Campaign, "id" | "name" | "engagement">;

const ALTERNATIVE = ". Alternatively, ";
const HISTORY =
  /^in the user's history with (.+?), (state|at|variant|answer\.\S+) is (.+?); the campaign requires (.+)$/;
const JSON_VALUE = /"[^"]*"|\d+/g;
const MISSING = "missing";

/** Returns the IDs of the campaigns whose history an explanation quotes. */
export const quotedIds = (detail: string): string[] =>
  detail.split(ALTERNATIVE).flatMap((cause) => HISTORY.exec(cause)?.[1] ?? []);

export function rewordReason(detail: string, followed: Followed[]): string {
  const causes = detail.split(ALTERNATIVE).map((cause) => rewordHistory(cause, followed));
  // A reason can start with an attribute's name, whose letter case matters.
  const capitalize = (word: string): string => word.charAt(0).toUpperCase() + word.slice(1);
  return inPlainWords(causes.join(ALTERNATIVE)).replace(/^(the|it|no|an?|another) (?!is (not set|"|\d))/, capitalize);
}

function rewordHistory(cause: string, followed: Followed[]): string {
  const [, id, field = "", actual = "", required = ""] = HISTORY.exec(cause) ?? [];
  if (id === undefined) return cause;
  const campaign = followed.find((candidate) => candidate.id === id);
  const question = questionsOf(campaign?.engagement?.payload).find((other) => `answer.${other.id}` === field);
  const choices = new Map(question?.type === "rating" ? [] : answersOf(question));
  function toLabel(json: string): string {
    const label = field === "state" ? humanize(json.replaceAll('"', "")) : choices.get(json);
    return label ? `“${label}”` : json;
  }
  const toWords = (text: string): string =>
    text
      .replace(/\[(.*)\]/, (_, list: string) => list.replaceAll(",", ", "))
      .replace("anything but one of", "none of")
      .replace(JSON_VALUE, toLabel);
  const name = `“${campaign?.name ?? id}”`;
  const title = `“${question?.title ?? field.replace("answer.", "")}”`;
  const finishedAt = formatDateTime(Date.parse(actual.replaceAll('"', "")));
  const [ifMissing, ifSet] = {
    state: [`the user has not received ${name}`, `the user's status in ${name} is ${toWords(actual)}`],
    at: [`the user has not finished ${name}`, `the user finished ${name} on ${finishedAt}`],
    variant: [`the user has no variant of ${name}`, `the user has variant ${actual} of ${name}`],
  }[field] ?? [
    `no answer to ${title} in ${name} is remembered for this user`,
    `the user answered ${title} in ${name} with ${toWords(actual)}`,
  ];
  return `${actual === MISSING ? ifMissing : ifSet}; this campaign requires ${toWords(required)}`;
}
