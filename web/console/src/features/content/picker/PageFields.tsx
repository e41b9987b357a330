import type { ReactNode } from "react";
import { Checkbox } from "@/ui/Field";
import { patternOf, segmentsOf } from "./pages";

interface PageFieldsProps {
  page: string;
  /** Whether each segment of `page` differs between users. */
  varying: boolean[];
  /** Whether the stop before advances with a click. */
  isLedByClick: boolean;
  onChange: (varying: boolean[]) => void;
}

function describeWay({ page, varying, isLedByClick }: PageFieldsProps): string {
  if (isLedByClick) return "Users get there by clicking the previous stop's target.";
  if (!varying.includes(true)) return `Next sends other users to ${page}.`;
  return `Next cannot open ${patternOf(page, varying)} for other users. Pick again, and click your way there from the previous stop, or fill in “Address to open”.`;
}

export function PageFields(props: PageFieldsProps): ReactNode {
  const { page, varying, onChange } = props;
  return (
    <fieldset>
      <legend>Is this address the same for every user?</legend>
      <div className="stack">
        <p>
          Mark the parts that vary, such as the name of a user, a workspace or a record. A part is marked unless your
          walk showed that it is the same for everyone.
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
          {describeWay(props)}
        </p>
      </div>
    </fieldset>
  );
}
