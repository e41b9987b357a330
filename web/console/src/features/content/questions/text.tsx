import type { ReactNode } from "react";
import { TextField } from "@/ui/Field";
import { at, type Binding } from "../binding";
import { errorIf, type Inspection } from "../checks";
import { OptionInput } from "../fields/inputs";
import type { TextQuestion } from "../payload";

const INPUTS = { text: "Any text", email: "Email address", number: "Number", url: "URL", tel: "Phone number" };

export function inspectText({ value: { max = 500 }, path }: Binding<TextQuestion>): Inspection {
  const isValid = Number.isInteger(max) && max >= 1 && max <= 1000;
  return { texts: [], problems: errorIf(!isValid, `${path}.max`, "Enter a whole number from 1 to 1,000.") };
}

export function TextFields(question: Binding<TextQuestion>): ReactNode {
  const max = at(question, "max");
  return (
    <div className="fields">
      <OptionInput label="Answer format" {...at(question, "input")} fallback="text" options={INPUTS} />
      <TextField
        label="Maximum length"
        type="number"
        placeholder="500"
        path={max.path}
        value={String(max.value ?? "")}
        onChange={(text) => max.set(text ? Number(text) : undefined)}
      />
    </div>
  );
}
