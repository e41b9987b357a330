import type { ReactNode } from "react";
import { Checkbox, Select } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { type Answer, columnKeyOf, nameOf, orderOf, type Question, type Topic } from "./reader";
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
  /** The question that stops the node. It may have an answer that turned out wrong, such as an encoding. */
  open?: Question;
  /** The questions that the node has answered itself. */
  assumptions: Question[];
  onAnswer: (answer: Answer) => void;
}

/** Shows every question about a list, so that each answer can be changed. */
export function QuestionFields({ answers, open, assumptions, onAnswer }: QuestionFieldsProps): ReactNode {
  const answered = new Set(answers.map(({ question }) => nameOf(question)));
  const others = (open ? [open] : assumptions).filter((question) => !answered.has(nameOf(question)));
  const all = [
    ...answers,
    ...others.map((question) => ({ question, values: question.answer ? [question.answer] : [] })),
  ];
  return all
    .toSorted((one, other) => orderOf(one.question) - orderOf(other.question))
    .map((answer) => {
      const name = nameOf(answer.question);
      const doubt = open && nameOf(open) === name ? open.text : undefined;
      const sharesHeader = all.some(
        ({ question }) =>
          question.topic === "where" && question.column === answer.question.column && nameOf(question) !== name,
      );
      return <QuestionField key={name} {...answer} sharesHeader={sharesHeader} doubt={doubt} onAnswer={onAnswer} />;
    });
}

type QuestionFieldProps = Answer & Pick<QuestionFieldsProps, "onAnswer"> & { doubt?: string; sharesHeader: boolean };

function QuestionField({ question, values, doubt, sharesHeader, onAnswer }: QuestionFieldProps): ReactNode {
  const { topic, choices, column } = question;
  const change = (next: string[]): void => onAnswer({ question, values: next });
  return (
    <>
      {doubt && (
        <Notice tone="warning">
          <Statement text={doubt} />
        </Notice>
      )}
      {topic === "where" ? (
        <fieldset>
          <legend>
            {LABELS.where} in “{column}”{sharesHeader && ` (column ${columnKeyOf(question)})`}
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
