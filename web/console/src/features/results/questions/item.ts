import { formatNumber } from "@/lib/format";
import type { QuestionView } from "./view";

/** An item of a checklist has no card, because the funnel has its count. */
export const ITEM_VIEW: QuestionView = {
  conditions: [
    { label: "Ticked", operator: "set", value: "" },
    { label: "Not ticked", operator: "unset", value: "" },
  ],
  measures: [{ id: "count", label: "Ticks", read: ({ count }) => count, format: formatNumber }],
  render: () => null,
};
