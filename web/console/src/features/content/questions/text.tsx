import type { ReactNode } from "react";
import { at, type Binding } from "../binding";
import { errorIf, type Inspection } from "../checks";
import { NumberInput, OptionInput } from "../fields/inputs";
import type { TextQuestion } from "../payload";

const INPUTS = { text: "Any text", email: "Email address", number: "Number", url: "URL", tel: "Phone number" };

export function inspectText({ value: { max = 500 }, path }: Binding<TextQuestion>): Inspection {
  const isValid = Number.isInteger(max) && max >= 1 && max <= 1000;
  return { texts: [], problems: errorIf(!isValid, `${path}.max`, "Enter a whole number from 1 to 1,000.") };
}

export function TextFields(question: Binding<TextQuestion>): ReactNode {
  return (
    <div className="fields">
      <OptionInput label="Answer format" {...at(question, "input")} fallback="text" options={INPUTS} />
      <NumberInput label="Maximum length" placeholder="500" {...at(question, "max")} />
    </div>
  );
}
