// STUB
import type { Definition } from "@/api/types";
/** A readable list of the differences. `label` names it for screen readers. */
export function DefinitionDiff(_: { label: string; before: Definition; after: Definition }) {
  return null;
}
