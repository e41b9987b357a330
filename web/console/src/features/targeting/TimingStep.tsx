// STUB
import type { TargetingStepProps } from "./form";
export function TimingStep(_: TargetingStepProps) {
  return null;
}
