// STUB
import type { Definition } from "@/api/types";
/** Describes every setting except name, draft and payload, by label, for `Facts` and diffs. Lists are never shortened. */
export function describeSettings(_definition: Definition): Record<string, string> {
  return {};
}
