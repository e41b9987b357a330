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

/** The ID of the shipped variant, if there is one. */
export type Winner = string | null | undefined;

/** Returns the variant to preselect: the winner, or else the first one that users can see. */
export function defaultVariant(variants: Definition["variants"], winner: Winner): Variant | undefined {
  const visible = variants?.filter(({ control }) => !control) ?? [];
  return visible.find(({ id }) => id === winner) ?? visible[0];
}

/** Returns the winner's content, or else the main content. */
export const shippedPayload = ({ variants, engagement }: Definition, winner: Winner): unknown =>
  variants?.find(({ id }) => id === winner)?.payload ?? engagement.payload;

/** `a (90%) and none (10%, control group)` */
export function describeVariants(variants: Variant[], winner?: Winner): string {
  const total = variants.reduce((sum, { weight }) => sum + weight, 0);
  const parts = variants.map(({ id, weight, control, payload }) => {
    const role = control ? "control group" : payload != null && "own content";
    const notes = [formatShare(weight, total), total !== 100 && `weight ${weight}`, role];
    return `${id} (${notes.filter(Boolean).join(", ")})`;
  });
  const split = formatList(parts, "and", Infinity);
  return winner ? `Variant ${winner} was shipped. The experiment had ${split}` : split;
}

export function describeGoal(goal: Goal): string {
  const where = goal.match && Object.keys(goal.match).length > 0 ? ` where ${describeCondition(goal.match)}` : "";
  return `The ${describeValue(goal.event)} event${where}, within ${describeWithin(goal)}`;
}
