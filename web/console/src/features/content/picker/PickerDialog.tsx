import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useContext, useState } from "react";
import { readTestUser, rememberTestUser } from "@/lib/testUser";
import { Dialog } from "@/ui/Dialog";
import { Checkbox, TextField } from "@/ui/Field";
import { ErrorNotice, Notice, type Tone } from "@/ui/Notice";
import type { Binding } from "../binding";
import { ContentContext } from "../fields/context";
import type { Stop } from "../payload";
import { applyWalk, findLead, type Lead } from "./apply";
import { PageFields } from "./PageFields";
import { patternOf, varyingIn } from "./pages";
import type { Picked } from "./picked";
import { isRunning, type PickerStatus, startPicker, usePicker } from "./usePicker";
import { WalkSummary } from "./WalkSummary";

const TITLE = "Pick an element";

/** The limit of a tour. */
const STOPS_MAX = 20;

const NO_LEAD: Lead = { advancesPrevious: false, stops: [] };

const MESSAGES: Record<PickerStatus["phase"], [Tone, string]> = {
  waiting: ["info", "Waiting for your app. Open it in another tab, signed in as this user."],
  offered: ["info", "Switch to your app. If no toolbar appears there, the app needs the current built-in views."],
  open: ["info", "The picker is open in your app. Click an element there. Then confirm it, or add it and continue."],
  picked: ["good", "You picked"],
  cancelled: ["warning", "The picker was cancelled in your app."],
  loadFailed: [
    "danger",
    "Your app could not load engage-picker.js. Reload the app and try again. Its browser console shows the cause.",
  ],
  invalid: ["danger", "Your app did not return a usable selector."],
  ended: ["warning", "The picker expired, or was withdrawn or replaced."],
};

export interface StopPosition {
  stops: Binding<Stop[]>;
  index: number;
}

type DialogProps = StopPosition & { onClose: () => void };

export function PickerDialog(props: DialogProps): ReactNode {
  const [user, setUser] = useState(readTestUser);
  const start = useMutation({ mutationFn: startPicker, onSuccess: (run) => rememberTestUser(run.user) });
  const { status, error } = usePicker(start.data);
  const result = usePickResult(props, status?.picked);
  const isStarted = status && isRunning(status) && start.data?.user === user.trim();

  const action = result?.action ?? {
    label: "Start picking",
    run: () => start.mutate(user.trim()),
    isDisabled: isStarted || user.trim() === "",
  };
  return (
    <Dialog title={TITLE} action={action} mutation={{ ...start, isSuccess: false }} onClose={props.onClose}>
      <p>
        A toolbar appears in your app, for this user only. Pick the element that the stop points at. To pick further
        stops, choose “Add and continue”, and use your app as you would show it to a colleague.
      </p>
      <TextField label="User ID" hint="Your own ID in your app." autoCapitalize="off" value={user} onChange={setUser} />
      {status && (
        <Notice tone={MESSAGES[status.phase][0]}>
          {MESSAGES[status.phase][1]} {status.picked && <code>{status.picked.first.target}</code>}
          {status.picked?.first.label &&
            ` with the label “${status.picked.first.label}”. If your app has other languages, add its translations.`}
        </Notice>
      )}
      {result?.fields}
      <ErrorNotice error={error} />
    </Dialog>
  );
}

interface PickResult {
  fields: ReactNode;
  action: { label: string; run: () => void; isDisabled: boolean };
}

/** Lets the author adjust a walk, and apply it. A stop that has its pages keeps them, and the stops before it. */
function usePickResult({ stops, index, onClose }: DialogProps, picked: Picked | undefined): PickResult | undefined {
  const { isLocked, isVariant } = useContext(ContentContext);
  const isNew = !stops.value[index]?.where;
  const [setsPages, setSetsPages] = useState(isNew);
  const [setsLead, setSetsLead] = useState(isNew);
  const [marked, setMarked] = useState<boolean[]>();
  if (!picked) return undefined;

  const canAddStops = !isLocked && !isVariant;
  const found = findLead(stops.value[index - 1], picked);
  const possibleLead = canAddStops || found.stops.length === 0 ? found : NO_LEAD;
  const lead = setsLead ? possibleLead : NO_LEAD;
  const rest = canAddStops ? picked.rest : [];
  const varying = marked ?? varyingIn(picked.first.where ?? "");
  const pages = picked.page && patternOf(picked.page, varying);
  const first = { ...picked.first, where: setsPages ? pages : undefined };
  const next = applyWalk(stops.value, index, { lead, first, rest });
  const walk = [...lead.stops, { ...first, where: first.where ?? stops.value[index]?.where }, ...rest];
  const isLedByClick = next[index + lead.stops.length - 1]?.advance === "click";

  const fields = (
    <>
      {pages && <Checkbox label={`Show this stop on ${pages}`} value={setsPages} onChange={setSetsPages} />}
      {setsPages && picked.page && varying.length > 0 && (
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
      {walk.length > 1 && <WalkSummary stops={walk} start={index + 1} />}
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
    onClose();
  }
  const label = rest.length > 0 ? "Use elements" : "Use element";
  return { fields, action: { label, run, isDisabled: next.length > STOPS_MAX } };
}
