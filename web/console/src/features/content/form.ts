// STUB
import type { Engagement } from "@/api/types";
import type { Problem } from "@/ui/Field";
/** The state of the Content step. It is JSON, and opaque to the editor except for `lang`, the language being edited. */
export interface ContentForm {
  payload: unknown;
  lang?: string;
}
export function toContentForm(engagement: Engagement): ContentForm {
  return { payload: engagement.payload };
}
/** Returns `base` with the payload, `steps` and `settle_on` of the form. Never throws. `isLocked`: the campaign was offered. */
export function applyContent(
  form: ContentForm,
  base: Engagement,
  _isLocked: boolean,
): { engagement: Engagement; problems: Problem[] } {
  return { engagement: { ...base, payload: form.payload }, problems: [] };
}
