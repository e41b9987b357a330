// The audience rule that excludes the users who saw another campaign.

import { isSameJson } from "@/lib/json";
import { type TargetingForm, toAudienceForm } from "./form";
import { buildCondition, type Condition, isConditionList } from "./rules/condition";
import { buildFollowUp, NEW_FOLLOW_UP } from "./rules/followUp";

type AudienceForm = TargetingForm["audience"];

const hasNotSeen = (id: string): Condition => ({
  $campaign: buildFollowUp({ ...NEW_FOLLOW_UP, id, verb: "has not seen" }),
});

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

export const excludesViewers = (audience: AudienceForm, id: string): boolean =>
  conditionsOf(audience)?.some((condition) => isSameJson(condition, hasNotSeen(id))) ?? false;

/** Adds or removes the rule. Returns undefined for a list, for login details and for unfinished rules. */
export function toggleViewers(audience: AudienceForm, id: string): AudienceForm | undefined {
  const others = conditionsOf(audience)?.filter((condition) => !isSameJson(condition, hasNotSeen(id)));
  if (!others) return undefined;
  const $and = excludesViewers(audience, id) ? others : [...others, hasNotSeen(id)];
  return toAudienceForm($and[0] ? { match: $and.length > 1 ? { $and } : $and[0] } : "everyone");
}
