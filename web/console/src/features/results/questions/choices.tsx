import { Bars } from "../Bars";
import type { Choices } from "./model";
import { countOf, type QuestionView, shareMeasure } from "./view";

/** Single choice, multiple choice, and the buttons of a message. */
export function choicesView({ type, choices }: Choices): QuestionView {
  return {
    conditions: choices.map(({ key, text }) => ({ label: text, operator: "is", value: key })),
    measures: choices.map(({ key, text }) => shareMeasure(text, [key])),
    render: (counts) => (
      <>
        <Bars
          total={counts.count}
          bars={choices.map(({ key, text }) => ({ label: text, count: countOf(counts, [key]) }))}
        />
        {type === "some" && <p className="muted small">Users can select several choices.</p>}
      </>
    ),
  };
}
