// The fields that all questions have, and the dispatch to each type's module.

import { type ReactElement, type ReactNode, useContext, useRef } from "react";
import { Checkbox, Select } from "@/ui/Field";
import { Optional } from "@/ui/Optional";
import { checkImage, ImageFields, imageTexts } from "../appearance/image";
import { at, type Binding, patch } from "../binding";
import type { Inspection } from "../checks";
import { ContentContext } from "../fields/context";
import { FlagInput, TextInput } from "../fields/inputs";
import { newId } from "../ids";
import type { Question } from "../payload";
import { optionalText, requiredText, type TextEntry } from "../texts";
import { Branching } from "./Branching";
import { canSharePage, checkBranches } from "./branches";
import { ChoiceFields, inspectChoice, newChoice } from "./choice";
import { InfoFields, inspectInfo } from "./info";
import { inspectRating, RatingFields } from "./rating";
import { inspectText, TextFields } from "./text";

export const TYPE_LABELS: Record<Question["type"], string> = {
  rating: "Rating",
  one: "Single choice",
  some: "Multiple choice",
  text: "Text",
  info: "Info",
};

export function newQuestion(type: Question["type"]): Question {
  const id = newId();
  if (type === "one" || type === "some") return { id, type, title: "", choices: [newChoice(), newChoice()] };
  return type === "text" ? { id, type, title: "", optional: true } : { id, type, title: "" };
}

/** Returns `target` with the fields that `question` has in common with it. */
function convert(question: Question, target: Question): Question {
  const { id, title, text, image, optional, next, same_page } = question;
  const converted = patch(target, { id, title, text, image, optional, next, same_page });
  if (!("choices" in question && "choices" in converted)) return converted;
  // `exclusive` is a setting of the type, so it comes from `target`.
  const choices = question.choices.map((choice) =>
    patch(choice, { exclusive: converted.choices.find((earlier) => earlier.id === choice.id)?.exclusive }),
  );
  return patch(converted, { choices, other: question.other, shuffle: question.shuffle });
}

const commonTexts = (question: Binding<Question>): [TextEntry, TextEntry] => [
  requiredText("Title", "title", at(question, "title")),
  optionalText("Description", "body", at(question, "text")),
];

function inspectType({ value, ...binding }: Binding<Question>): Inspection {
  switch (value.type) {
    case "rating":
      return inspectRating({ ...binding, value });
    case "one":
    case "some":
      return inspectChoice({ ...binding, value });
    case "text":
      return inspectText({ ...binding, value });
    case "info":
      return inspectInfo({ ...binding, value });
  }
}

export function inspectQuestion(question: Binding<Question>, later: Question[]): Inspection {
  const { texts, problems } = inspectType(question);
  return {
    texts: [...commonTexts(question), ...imageTexts(at(question, "image")), ...texts],
    problems: [...checkImage(at(question, "image")), ...problems, ...checkBranches(question, later)],
  };
}

function TypeFields({ value, ...binding }: Binding<Question>): ReactElement {
  switch (value.type) {
    case "rating":
      return <RatingFields {...binding} value={value} />;
    case "one":
    case "some":
      return <ChoiceFields {...binding} value={value} />;
    case "text":
      return <TextFields {...binding} value={value} />;
    case "info":
      return <InfoFields {...binding} value={value} />;
  }
}

export function QuestionFields({ question, all }: { question: Binding<Question>; all: Question[] }): ReactNode {
  const { value, set } = question;
  const { isLocked, isVariant } = useContext(ContentContext);
  // Switching back to a type restores its settings.
  const earlier = useRef(new Map<Question["type"], Question>());
  function setType(type: Question["type"]): void {
    earlier.current.set(value.type, value);
    set(convert(value, earlier.current.get(type) ?? newQuestion(type)));
  }
  const [title, description] = commonTexts(question);
  const hint = isLocked && "If you change the type or scale, earlier answers are reported separately.";
  return (
    <>
      <TextInput entry={title} />
      <Select
        label="Type"
        disabled={isVariant}
        hint={hint}
        options={TYPE_LABELS}
        value={value.type}
        onChange={setType}
      />
      <TypeFields {...question} />
      <FlagInput label="Users can skip it" {...at(question, "optional")} />
      {(value.same_page || canSharePage(value, all)) && (
        <FlagInput label="Show on the same page as the previous question" {...at(question, "same_page")} />
      )}
      <Optional title="More options" isSet={value.text || value.image || "advance" in value}>
        <TextInput entry={description} />
        <ImageFields {...at(question, "image")} />
        {(value.type === "rating" || value.type === "one") && (
          <Checkbox
            label="Continue as soon as an answer is clicked"
            value={value.advance === "click"}
            onChange={(isOn) => set(patch(value, { advance: isOn ? "click" : undefined }))}
          />
        )}
      </Optional>
      <Branching question={question} all={all} />
    </>
  );
}
