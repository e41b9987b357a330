// Carries edits of the main content over to a variant, which keeps its steps and IDs the same.

import { isList, LIST_FIELDS, matchItems } from "@/features/history/diff";
import { own } from "@/features/results/questions/model";
import { isObject, isSameJson } from "@/lib/json";

/** Applies the change from `before` to `after` to every field that `variant` has not changed itself. */
export function inherit(before: unknown, after: unknown, variant: unknown, field = ""): unknown {
  if (isSameJson(before, after)) return variant;
  if (isSameJson(before, variant)) return after;
  if (LIST_FIELDS.has(field) && isList(before) && isList(variant)) {
    if (!isList(after)) return after;
    // A variant that was written as JSON can have other choices or buttons.
    if (variant.length !== before.length || variant.some(({ id }, index) => id !== before[index]?.id)) return variant;
    return matchItems(before, after).map((origin, index) => inherit(before[origin], after[index], variant[origin]));
  }
  if (!isObject(before) || !isObject(after) || !isObject(variant)) return variant;
  const fields = Object.keys({ ...variant, ...after })
    .filter((name) => before.type === after.type || name in after)
    .map((name) => [name, inherit(own(before, name), own(after, name), own(variant, name), name)]);
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
}
