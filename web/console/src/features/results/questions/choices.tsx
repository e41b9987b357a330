import { formatNumber } from "@/lib/format";
import { type Bar, Bars } from "../Bars";
import type { Condition } from "../filters/filter";
import type { Choices } from "./model";
import { type Counts, countOf, type QuestionView, shareMeasure, totalWeight, weightOf } from "./view";

const conditionsOf = ({ choices }: Choices): Condition[] =>
  choices.map(({ key, text }) => ({ label: text, operator: "is", value: key }));

function barsOf(question: Choices, counts: Counts): Bar[] {
  return question.choices.map(({ key, text }) => ({
    label: text,
    count: weightOf(counts, [key]),
    filter: [`answer.${question.key}`, "is", key],
  }));
}

/** Single choice and multiple choice. */
export function choicesView(question: Choices): QuestionView {
  return {
    conditions: conditionsOf(question),
    measures: question.choices.map(({ key, text }) => shareMeasure(text, [key])),
    render: (counts) => (
      <>
        <Bars total={totalWeight(counts)} bars={barsOf(question, counts)} />
        {question.type === "some" && <p className="muted small">Users can select several choices.</p>}
      </>
    ),
  };
}

/** The buttons of a message. A share of the clicks would look like a click rate, so it is never shown. */
export function buttonsView(question: Choices): QuestionView {
  return {
    conditions: conditionsOf(question),
    measures: question.choices.map(({ key, text }) => ({
      id: key,
      label: `Clicks on “${text}”`,
      read: (counts) => countOf(counts, [key]),
      format: formatNumber,
    })),
    render: (counts, { shown }) => (
      <>
        <Bars total={shown} bars={barsOf(question, counts)} />
        <p className="muted small">
          {shown === null
            ? "There are no rates, because responses are filtered or were removed."
            : `Shares of ${formatNumber(shown)} shown.`}
        </p>
      </>
    ),
  };
}
