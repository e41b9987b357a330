import { type ReactNode, useContext } from "react";
import { at, type Binding, itemsOf } from "../binding";
import { errorIf, type Inspection } from "../checks";
import { ContentContext } from "../fields/context";
import { ItemList } from "../fields/ItemList";
import { FlagInput, IntegerInput, TextInput } from "../fields/inputs";
import { newId } from "../ids";
import type { ChoiceQuestion } from "../payload";
import { requiredText, type TextEntry } from "../texts";

type Choice = ChoiceQuestion["choices"][number];

export const newChoice = (): Choice => ({ id: newId(), text: "" });

const countChoices = ({ choices, other }: ChoiceQuestion): number => choices.length + (other ? 1 : 0);
const choiceText = (choice: Binding<Choice>, index: number): TextEntry =>
  requiredText(`Choice ${index + 1}`, "title", at(choice, "text"));

export function inspectChoice(question: Binding<ChoiceQuestion>): Inspection {
  const count = countChoices(question.value);
  const { min = 0, max = count } = question.value;
  const problems = [
    ...errorIf(min > max, `${question.path}.min`, `The minimum cannot be more than ${max}.`),
    ...errorIf(max > count, `${question.path}.max`, `The question has only ${count} choices.`),
  ];
  return { texts: itemsOf(at(question, "choices")).map(choiceText), problems };
}

export function ChoiceFields(question: Binding<ChoiceQuestion>): ReactNode {
  const { isLocked } = useContext(ContentContext);
  const count = countChoices(question.value);
  return (
    <>
      <h3>Choices</h3>
      {isLocked && (
        <p className="muted small">A renamed choice keeps its answers. Add a new choice to count from zero.</p>
      )}
      <ItemList list={at(question, "choices")} noun="choice" layout="rows" min={2} add={{ Choice: newChoice }}>
        {(choice, index) => <TextInput entry={choiceText(choice, index)} hideLabel />}
      </ItemList>
      {question.value.type === "some" && (
        <div className="fields">
          <IntegerInput label="Minimum selections" {...at(question, "min")} range={[0, count]} />
          <IntegerInput label="Maximum selections" {...at(question, "max")} range={[1, count]} />
        </div>
      )}
      <div className="fields">
        <FlagInput label="Offer “Other” with a text field" {...at(question, "other")} />
        <FlagInput label="Shuffle choices" {...at(question, "shuffle")} />
      </div>
    </>
  );
}
