import type { ReactNode } from "react";
import { formatList } from "@/lib/format";
import { Checkbox } from "@/ui/Field";
import type { RewordedChoice } from "./reworded";

interface RewordedChoicesProps {
  choices: RewordedChoice[];
  keepsAnswers: boolean;
  onChange: (keepsAnswers: boolean) => void;
}

/** States what happens to the answers of reworded choices, and offers to count them under the new texts. */
export function RewordedChoices({ choices, keepsAnswers, onChange }: RewordedChoicesProps): ReactNode {
  if (choices.length === 0) return null;
  const changes = formatList(choices.map(({ before, after }) => `“${before}” becomes “${after}”`));
  const effect = keepsAnswers
    ? "Earlier answers count for the new text."
    : "Earlier answers keep their text, and the new text counts from zero. Follow-ups and filters that name the old choice do not match the new one.";
  return (
    <Checkbox
      label="The reworded choices mean the same as before"
      hint={`${changes}. ${effect}`}
      value={keepsAnswers}
      onChange={onChange}
    />
  );
}
