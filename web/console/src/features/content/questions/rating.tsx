import { type ReactNode, useContext } from "react";
import { Select } from "@/ui/Field";
import { at, type Binding, patch } from "../binding";
import { errorIf, type Inspection } from "../checks";
import { ContentContext } from "../fields/context";
import { IntegerInput, OptionInput, TextInputs } from "../fields/inputs";
import { type RatingQuestion, type Score, scaleOf } from "../payload";
import { optionalText, type TextEntry } from "../texts";

const SCALES = { nps: "NPS, 0 to 10", csat: "CSAT, 1 to 5", ces: "CES, 1 to 7", "": "Custom" };
const LOOKS = { numbers: "Numbers", stars: "Stars", faces: "Faces" };

const endLabels = (question: Binding<RatingQuestion>): TextEntry[] => [
  optionalText("Low label", "label", at(question, "low")),
  optionalText("High label", "label", at(question, "high")),
];

export function inspectRating(question: Binding<RatingQuestion>): Inspection {
  const [from, to] = scaleOf(question.value);
  const { value: look, path } = at(question, "look");
  const problems = [
    ...errorIf(look === "stars" && from === 0, path, "Stars need a scale that starts at 1."),
    ...errorIf(look === "faces" && (from === 0 || to > 5), path, "Faces need a scale from 1 to at most 5."),
  ];
  return { texts: endLabels(question), problems };
}

export function RatingFields(question: Binding<RatingQuestion>): ReactNode {
  const { value, path, set } = question;
  const { isVariant } = useContext(ContentContext);
  const setScore = (score: Score | ""): void =>
    set(patch(value, { score: score || undefined, from: undefined, to: undefined }));
  return (
    <>
      <div className="fields">
        <Select
          label="Scale"
          disabled={isVariant}
          path={`${path}.score`}
          options={SCALES}
          value={value.score ?? ""}
          onChange={setScore}
        />
        <OptionInput label="Style" {...at(question, "look")} fallback="numbers" options={LOOKS} />
      </div>
      {!value.score && !isVariant && (
        <div className="fields">
          <IntegerInput label="Lowest rating" {...at(question, "from")} fallback={1} range={[0, 1]} />
          <IntegerInput label="Highest rating" {...at(question, "to")} fallback={5} range={[2, 10]} />
        </div>
      )}
      <div className="fields">
        <TextInputs entries={endLabels(question)} />
      </div>
    </>
  );
}
