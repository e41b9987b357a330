// STUB
import type { Definition } from "@/api/types";
import type { Problem } from "@/ui/Field";
/** The state of the Audience and Timing steps. It is JSON, and opaque to the editor. */
export interface TargetingForm {
  stub?: true;
}
export function toTargetingForm(_definition: Definition): TargetingForm {
  return {};
}
/** Returns `base` with the settings of both steps. Untouched settings stay as they are. Never throws. */
export function applyTargeting(
  _form: TargetingForm,
  base: Definition,
): { definition: Definition; problems: Problem[] } {
  return { definition: base, problems: [] };
}
/** Returns the step that has the field at `path`, or null if it is in neither. */
export function targetingStepOf(_path: string): "audience" | "timing" | null {
  return null;
}
/** `definition` is the current result of all steps. */
export interface TargetingStepProps {
  form: TargetingForm;
  onChange: (form: TargetingForm) => void;
  definition: Definition;
}
