// STUB
import type { Campaign } from "@/api/types";
import type { TargetingStepProps } from "./form";
/** `campaign` is missing until the first save. `onAddUsers` saves the campaign and opens AddUsersDialog. */
export function AudienceStep(_: TargetingStepProps & { campaign?: Campaign; onAddUsers: () => void }) {
  return null;
}
