// STUB
import type { Definition } from "@/api/types";
export function AudienceEstimate(_: { definition: Definition }) {
  return null;
}
