import { formatNumber, plural } from "@/lib/format";
import { ResponsesLink } from "../filters/ResponsesLink";
import type { Info } from "./model";
import type { QuestionView } from "./view";

export function infoView({ key }: Info): QuestionView {
  return {
    conditions: [
      { label: "Clicked", operator: "set", value: "" },
      { label: "Did not click", operator: "unset", value: "" },
    ],
    measures: [{ id: "count", label: "Clicks", read: ({ count }) => count, format: formatNumber }],
    render: ({ count }) => (
      <p>
        <ResponsesLink filter={[`answer.${key}`, "set", ""]}>{plural(count, "click")}</ResponsesLink> on the link or
        button.
      </p>
    ),
  };
}
