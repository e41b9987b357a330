// STUB
import type { ContentForm } from "./form";
/** The cards of the Content step. The editor supplies ProblemsContext, the name field and the preview. */
export function ContentStep(_: { form: ContentForm; onChange: (form: ContentForm) => void; isLocked: boolean }) {
  return null;
}
