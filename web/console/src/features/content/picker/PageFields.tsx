import type { ReactNode } from "react";
import { Checkbox } from "@/ui/Field";
import { patternOf, segmentsOf } from "./pages";

interface PageFieldsProps {
  page: string;
  /** Whether each segment of `page` differs between users. */
  varying: boolean[];
  onChange: (varying: boolean[]) => void;
}

export function PageFields({ page, varying, onChange }: PageFieldsProps): ReactNode {
  return (
    <fieldset>
      <legend>Is this address the same for every user?</legend>
      <div className="stack">
        <p>
          Mark the parts that vary, such as the name of a user, a workspace or a record. The first marks are a guess:
          names, IDs, and the parts below an address in your app's navigation.
        </p>
        <div className="row">
          {segmentsOf(page).map((segment, index) => (
            <Checkbox
              // biome-ignore lint/suspicious/noArrayIndexKey: segments can repeat, and never move.
              key={index}
              label={`/${segment}`}
              value={varying[index] ?? false}
              onChange={(varies) => onChange(varying.with(index, varies))}
            />
          ))}
        </div>
        <p role="status" className="muted small">
          {varying.includes(true)
            ? `Next cannot open ${patternOf(page, varying)} for other users. Lead them there with a stop that they click, or fill in “Address to open”.`
            : `Next sends other users to ${page}.`}
        </p>
      </div>
    </fieldset>
  );
}
