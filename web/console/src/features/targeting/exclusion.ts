// The audience rule that excludes the users who saw or finished another campaign.

import { isSameJson } from "@/lib/json";
import { type TargetingForm, toAudienceForm } from "./form";
import { buildCondition, type Condition, isConditionList } from "./rules/condition";
import { buildFollowUp, type FollowUp, NEW_FOLLOW_UP } from "./rules/followUp";

type AudienceForm = TargetingForm["audience"];

export type Exclusion = Pick<FollowUp, "id" | "verb">;

const ruleOf = (exclusion: Exclusion): Condition => ({ $campaign: buildFollowUp({ ...NEW_FOLLOW_UP, ...exclusion }) });

function splitCondition(condition: Condition): Condition[] {
  return Object.entries(condition).flatMap(([name, test]): Condition[] =>
    name === "$and" && isConditionList(test) ? test.flatMap(splitCondition) : [{ [name]: test }],
  );
}

/** Returns the conditions that must all match, or undefined if the audience cannot take another rule. */
function conditionsOf({ kind, match }: AudienceForm): Condition[] | undefined {
  if (kind === "everyone") return [];
  const condition = kind === "rules" ? buildCondition(match) : undefined;
  return condition && splitCondition(condition);
}

export const hasExclusion = (audience: AudienceForm, exclusion: Exclusion): boolean =>
  conditionsOf(audience)?.some((condition) => isSameJson(condition, ruleOf(exclusion))) ?? false;

/** Adds or removes the rule. Returns undefined for a list, for login details and for unfinished rules. */
export function toggleExclusion(audience: AudienceForm, exclusion: Exclusion): AudienceForm | undefined {
  const others = conditionsOf(audience)?.filter((condition) => !isSameJson(condition, ruleOf(exclusion)));
  if (!others) return undefined;
  const $and = hasExclusion(audience, exclusion) ? others : [...others, ruleOf(exclusion)];
  return toAudienceForm($and[0] ? { match: $and.length > 1 ? { $and } : $and[0] } : "everyone");
}
