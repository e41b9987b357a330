import { type ReactNode, useContext, useState } from "react";
import { Checkbox } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import type { Binding } from "../binding";
import { ContentContext } from "../fields/context";
import type { Stop } from "../payload";
import { applyWalk, findLead, type Lead } from "./apply";
import { PageFields } from "./PageFields";
import { patternOf, varyingIn } from "./pages";
import type { Picked, PickedStop } from "./picked";
import { WalkSummary } from "./WalkSummary";

/** The limit of a tour. */
const STOPS_MAX = 20;

const NO_LEAD: Lead = { advancesPrevious: false, stops: [] };

/** The stop from which the picker was started. */
export interface StopPosition {
  stops: Binding<Stop[]>;
  index: number;
}

interface PickResult {
  fields: ReactNode;
  action: { label: string; run: () => void; isDisabled: boolean };
}

/**
 * Lets the author adjust the result of a walk, and apply it. By default, a stop that has its pages keeps them, and the
 * stops before it stay as they are.
 */
export function usePickResult(
  { stops, index }: StopPosition,
  picked: Picked | undefined,
  onApplied: () => void,
): PickResult | undefined {
  const { isLocked, isVariant } = useContext(ContentContext);
  const ownPages = stops.value[index]?.where;
  const [setsPages, setSetsPages] = useState(!ownPages);
  const [setsLead, setSetsLead] = useState(!ownPages);
  const [marked, setMarked] = useState<boolean[]>();
  /** By the distance from the first pick, which does not change with the lead. */
  const [titles, setTitles] = useState<Record<number, string>>({});
  if (!picked) return undefined;

  const canAddStops = !isLocked && !isVariant;
  const found = findLead(stops.value[index - 1], picked);
  const possibleLead = canAddStops || found.stops.length === 0 ? found : NO_LEAD;
  const { advancesPrevious, stops: clicks } = setsLead ? possibleLead : NO_LEAD;
  const varying = marked ?? varyingIn(picked.first.where ?? "");
  const pages = picked.page && patternOf(picked.page, varying);

  const withTitle = (stop: PickedStop, distance: number): PickedStop => ({
    ...stop,
    title: titles[distance] ?? stop.title,
  });
  const before = clicks.map((stop, position) => withTitle(stop, position - clicks.length));
  const first = { ...picked.first, where: (setsPages && pages) || ownPages };
  const rest = canAddStops ? picked.rest.map((stop, position) => withTitle(stop, position + 1)) : [];
  const next = applyWalk(stops.value, index, { lead: { advancesPrevious, stops: before }, first, rest });
  const isSingle = rest.length === 0;
  const isLedByClick = next[index + before.length - 1]?.advance === "click";

  const fields = (
    <>
      <Notice tone="good">
        {isSingle ? (
          <>
            You picked <code>{first.target}</code>.
          </>
        ) : (
          "Your walk has these stops."
        )}
        {[first, ...rest].some(({ label }) => label) &&
          " The tour looks for an element's text too. If your app has other languages, translate the target label."}
      </Notice>
      {pages && (isSingle || ownPages) && (
        <Checkbox label={`Show this stop on ${pages}`} value={setsPages} onChange={setSetsPages} />
      )}
      {isSingle && setsPages && picked.page && varying.length > 0 && (
        <PageFields page={picked.page} varying={varying} isLedByClick={isLedByClick} onChange={setMarked} />
      )}
      {(possibleLead.advancesPrevious || possibleLead.stops.length > 0) && (
        <Checkbox
          label="Lead users there with the same clicks"
          hint={possibleLead.advancesPrevious ? `Stop ${index} then advances with a click on its target.` : undefined}
          value={setsLead}
          onChange={setSetsLead}
        />
      )}
      {before.length + rest.length > 0 && (
        <WalkSummary
          stops={[...before, first, ...rest]}
          start={index + 1}
          existing={first}
          onTitle={(position, title) => setTitles({ ...titles, [position - before.length]: title })}
        />
      )}
      {!canAddStops && found.stops.length + picked.rest.length > 0 && (
        <Notice tone="warning">
          Only your first pick is used, because you cannot add stops to a variant, or to a tour that users have
          received.
        </Notice>
      )}
      {next.length > STOPS_MAX && (
        <Notice tone="danger">
          The tour would have {next.length} stops, but can have at most {STOPS_MAX}. Remove some, or pick fewer.
        </Notice>
      )}
    </>
  );
  function run(): void {
    stops.set(next);
    onApplied();
  }
  return {
    fields,
    action: { label: isSingle ? "Use element" : "Use elements", run, isDisabled: next.length > STOPS_MAX },
  };
}
