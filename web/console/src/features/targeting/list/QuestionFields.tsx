import type { ReactNode } from "react";
import { Checkbox, Select } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { type Answer, nameOf, orderOf, type Question, type Topic } from "./reader";
import { Statement } from "./Statement";

const LABELS: Record<Topic, string> = {
  encoding: "Encoding",
  column: "Column with user IDs",
  unclear_rows: "Unclear rows",
  where: "Values that count as finished",
  date_column: "Column with finish dates",
  date_order: "Date order",
};

interface QuestionFieldsProps {
  answers: Answer[];
  /** The open question, and those that the node has answered itself. */
  questions: Question[];
  onAnswer: (answer: Answer) => void;
}

/** Shows every question about a list, so that each answer can be changed. */
export function QuestionFields({ answers, questions, onAnswer }: QuestionFieldsProps): ReactNode {
  const answered = new Set(answers.map(({ question }) => nameOf(question)));
  const others = questions.filter((question) => !answered.has(nameOf(question)));
  const all = [
    ...answers,
    ...others.map((question) => ({ question, values: question.answer ? [question.answer] : [] })),
  ];
  return all
    .toSorted((one, other) => orderOf(one.question) - orderOf(other.question))
    .map((answer) => <QuestionField key={nameOf(answer.question)} {...answer} onAnswer={onAnswer} />);
}

function QuestionField({ question, values, onAnswer }: Answer & Pick<QuestionFieldsProps, "onAnswer">): ReactNode {
  const { topic, text, choices, column } = question;
  const change = (next: string[]): void => onAnswer({ question, values: next });
  return (
    <>
      {values.length === 0 && (
        <Notice tone="warning">
          <Statement text={text} />
        </Notice>
      )}
      {topic === "where" ? (
        <fieldset>
          <legend>
            {LABELS.where} in “{column}”
          </legend>
          {choices.map(({ value, label }) => (
            <Checkbox
              key={value}
              label={label}
              value={values.includes(value)}
              onChange={(isOn) => change(isOn ? [...values, value] : values.filter((other) => other !== value))}
            />
          ))}
        </fieldset>
      ) : (
        <Select
          label={LABELS[topic]}
          options={[
            ...(question.answer ? [] : [["", "Choose…"] as const]),
            ...choices.map(({ value, label }) => [value, label] as const),
          ]}
          value={values[0] ?? ""}
          onChange={(value) => change(value === "" ? [] : [value])}
        />
      )}
    </>
  );
}
