import type { Schemas } from "@/api/types";

/** In the order in which outcomes usually occur. */
export const OUTCOME_LABELS: Record<Schemas["Outcome"], string> = {
  published: "Published",
  offered: "Offered",
  unseen: "Unseen",
  shown: "Shown",
  step: "Step finished",
  completed: "Completed",
  dismissed: "Dismissed",
  expired: "Expired",
  withdrawn: "Withdrawn",
  dropped: "Dropped",
  late: "Late answer",
  notice_sent: "Notice sent",
  notice_seen: "Notice seen",
};
