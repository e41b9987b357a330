// Names and descriptions of variants and goals.

import type { Definition } from "@/api/types";
import { describeCondition, describeValue } from "@/features/targeting/rules/sentences";
import { describeDuration } from "@/features/targeting/values";
import { formatList, formatNumber, NONE } from "@/lib/format";

export type Variant = NonNullable<Definition["variants"]>[number];
export type Goal = NonNullable<Definition["goal"]>;

/** `12.5%` */
export const formatShare = (part: number, total: number): string =>
  total > 0 ? `${formatNumber((100 * part) / total)}%` : NONE;

export const describeWithin = (goal: Goal): string => describeDuration(goal.within ?? "3d");

/** Returns the options of a select for the variants that users can see. */
export const variantOptions = (variants: Definition["variants"]): [string, string][] =>
  (variants ?? []).filter(({ control }) => !control).map(({ id }) => [id, `Variant ${id}`]);

/** `a (90%) and none (10%, control group)` */
export function describeVariants(variants: Variant[]): string {
  const total = variants.reduce((sum, { weight }) => sum + weight, 0);
  const parts = variants.map(({ id, weight, control, payload }) => {
    const role = control ? "control group" : payload != null && "own content";
    const notes = [formatShare(weight, total), total !== 100 && `weight ${weight}`, role];
    return `${id} (${notes.filter(Boolean).join(", ")})`;
  });
  return formatList(parts, "and", Infinity);
}

export function describeGoal(goal: Goal): string {
  const where = goal.match && Object.keys(goal.match).length > 0 ? ` where ${describeCondition(goal.match)}` : "";
  return `The ${describeValue(goal.event)} event${where}, within ${describeWithin(goal)}`;
}
