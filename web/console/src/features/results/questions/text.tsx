import { formatNumber } from "@/lib/format";
import type { Condition } from "../filters/filter";
import { ResponsesLink } from "../filters/ResponsesLink";
import { type FreeText, own } from "./model";
import type { QuestionView } from "./view";

const QUOTES_MAX = 4;

export const TEXT_CONDITIONS: Condition[] = [
  { label: "Has a comment", operator: "set", value: "" },
  { label: "Has no comment", operator: "unset", value: "" },
  { label: "Contains", operator: "contains" },
  { label: "Does not contain", operator: "lacks" },
];

export function textView({ id, key, isNumber }: FreeText): QuestionView {
  return {
    conditions: TEXT_CONDITIONS,
    measures: [{ id: "count", label: "Comments", read: ({ count }) => count, format: formatNumber }],
    render: (_, { latest }) => {
      const answers = latest.map((data) => own(data, id));
      const valid = answers.filter((answer) => typeof answer === "string" || (isNumber && typeof answer === "number"));
      return (
        <>
          {[...new Set(valid.map(String))].slice(0, QUOTES_MAX).map((text) => (
            <blockquote key={text} className="result-quote user-text">
              {text}
            </blockquote>
          ))}
          <p className="screen-only">
            <ResponsesLink filter={[`answer.${key}`, "set", ""]}>Read all answers</ResponsesLink>
          </p>
        </>
      );
    },
  };
}
