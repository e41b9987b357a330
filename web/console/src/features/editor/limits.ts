// The end date and the quota. The node restarts an ended campaign only if a request removes its limit explicitly.

import type { Definition } from "@/api/types";

/** Sets each limit that `saved` has and `definition` lacks to null. */
export function withRemovedLimits(definition: Definition, saved: Definition): Definition {
  return {
    ...definition,
    ...(saved.ends_at && !definition.ends_at && { ends_at: null }),
    ...(saved.stop_after && !definition.stop_after && { stop_after: null }),
  };
}
