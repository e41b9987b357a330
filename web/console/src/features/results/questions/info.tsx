import { formatNumber, plural } from "@/lib/format";
import type { QuestionView } from "./view";

export const infoView: QuestionView = {
  conditions: [
    { label: "Clicked", operator: "set", value: "" },
    { label: "Did not click", operator: "unset", value: "" },
  ],
  measures: [{ id: "count", label: "Clicks", read: ({ count }) => count, format: formatNumber }],
  render: ({ count }) => <p>{plural(count, "click")} on the link or button.</p>,
};
