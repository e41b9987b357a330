import { type ClipboardEvent, type ReactNode, useContext, useState } from "react";
import { formatList, plural } from "@/lib/format";
import { Checkbox } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { at, type Binding, itemsOf } from "../binding";
import { errorIf, type Inspection } from "../checks";
import { ContentContext } from "../fields/context";
import { ItemList } from "../fields/ItemList";
import { FlagInput, IntegerInput, TextInput } from "../fields/inputs";
import { newId } from "../ids";
import type { ChoiceQuestion } from "../payload";
import { requiredText, type TextEntry } from "../texts";
import { CHOICES_MAX, insertChoices, splitPasted } from "./copies";

type Choice = ChoiceQuestion["choices"][number];

export const newChoice = (): Choice => ({ id: newId(), text: "" });
const newNoneChoice = (): Choice => ({ id: newId(), text: "None of these", exclusive: true });
const isExclusive = ({ exclusive = false }: Choice): boolean => exclusive;

const countChoices = ({ choices, other }: ChoiceQuestion): number => choices.length + (other ? 1 : 0);
/** Returns how many choices a user can select together. */
const countSelectable = (question: ChoiceQuestion): number =>
  Math.max(1, countChoices(question) - question.choices.filter(isExclusive).length);
const choiceText = (choice: Binding<Choice>, index: number): TextEntry =>
  requiredText(`Choice ${index + 1}`, "title", at(choice, "text"));

export function inspectChoice(question: Binding<ChoiceQuestion>): Inspection {
  const count = countChoices(question.value);
  const { min = 0, max = count } = question.value;
  const selectable = countSelectable(question.value);
  const minMessage =
    max <= selectable
      ? `The minimum cannot be more than ${max}.`
      : `Users can select at most ${plural(selectable, "choice")} together.`;
  const problems = [
    ...errorIf(min > Math.min(max, selectable), `${question.path}.min`, minMessage),
    ...errorIf(max > count, `${question.path}.max`, `The question has only ${count} choices.`),
  ];
  return { texts: itemsOf(at(question, "choices")).map(choiceText), problems };
}

export function ChoiceFields(question: Binding<ChoiceQuestion>): ReactNode {
  const { isLocked, isVariant, original } = useContext(ContentContext);
  const list = at(question, "choices");
  const [omitted, setOmitted] = useState<string[]>([]);
  const count = countSelectable(question.value);
  const isMultiple = question.value.type === "some";
  const hasExclusive = question.value.choices.some(isExclusive);
  const add = { Choice: newChoice, ...(isMultiple && !hasExclusive && { "“None of these”": newNoneChoice }) };
  function paste(event: ClipboardEvent, index: number): void {
    const texts = splitPasted(event.clipboardData.getData("text/plain"));
    const input = event.target;
    if (isVariant || texts.length < 2 || !(input instanceof HTMLInputElement)) return;
    event.preventDefault();
    const isReplaced = input.selectionStart === 0 && input.selectionEnd === input.value.length;
    const result = insertChoices(list.value, texts, {
      start: isReplaced ? index : index + 1,
      isReplaced,
      lang: original,
    });
    list.set(result.choices);
    setOmitted(result.omitted);
  }
  return (
    <>
      <h3>Choices</h3>
      {isLocked && (
        <p className="muted small">
          A reworded choice counts from zero, unless you keep its answers under Review. A spelling correction keeps
          them.
        </p>
      )}
      <ItemList list={list} noun="choice" layout="rows" min={2} max={CHOICES_MAX} add={add} staysLast={isExclusive}>
        {(choice, index) => (
          <div className="content-choice" onPaste={(event) => paste(event, index)}>
            <TextInput entry={choiceText(choice, index)} hideLabel />
            {/* JSON can leave the flag on a single choice, where the author must be able to clear it. */}
            {(isMultiple || choice.value.exclusive) && (
              <Checkbox
                label="Exclusive"
                disabled={isVariant && isMultiple}
                value={isExclusive(choice.value)}
                onChange={(isOn) => at(choice, "exclusive").set(isOn || undefined)}
              />
            )}
          </div>
        )}
      </ItemList>
      {list.value.length < CHOICES_MAX
        ? !isVariant && <p className="muted small">To add several choices, paste a list with one per line.</p>
        : omitted.length > 0 && (
            <Notice tone="warning">
              A question can have at most {CHOICES_MAX} choices. Left out: {formatList(omitted)}.
            </Notice>
          )}
      {hasExclusive && (
        <p className="muted small">
          An exclusive choice clears the other choices, satisfies the minimum and is not shuffled.
        </p>
      )}
      {isMultiple && (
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
