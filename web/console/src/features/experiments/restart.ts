// An edit of a variant's content restarts the comparison, so that no verdict mixes two versions.

import type { Definition } from "@/api/types";
import { isSameJson } from "@/lib/json";

export const COMPARISON_RESTARTS =
  "This changes what a variant shows, so the comparison restarts. The verdict will count only users who are assigned from now on.";

const contentsOf = ({ variants, engagement }: Definition): unknown[] =>
  (variants ?? []).filter(({ control }) => !control).map(({ payload }) => payload ?? engagement.payload);

export const restartsComparison = (before: Definition, after: Definition): boolean =>
  Boolean(before.goal) && !isSameJson(contentsOf(before), contentsOf(after));
