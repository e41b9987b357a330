import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { readTestUser, rememberTestUser } from "@/lib/testUser";
import { Dialog } from "@/ui/Dialog";
import { Checkbox, TextField } from "@/ui/Field";
import { ErrorNotice, Notice, type Tone } from "@/ui/Notice";
import { type Binding, patch } from "../binding";
import type { Stop } from "../payload";
import { PageFields } from "./PageFields";
import { guessVarying, patternOf, segmentsOf } from "./pages";
import { labelAfterPick, type Picked } from "./picked";
import { isRunning, type PickerStatus, startPicker, usePicker } from "./usePicker";

const MESSAGES: Record<PickerStatus["phase"], [Tone, string]> = {
  waiting: ["info", "Waiting for your app. Open it in another tab, signed in as this user."],
  offered: ["info", "Switch to your app. If no toolbar appears there, the app needs the current built-in views."],
  open: ["info", "The picker is open in your app. Click an element there, and confirm it."],
  picked: ["good", "You picked"],
  cancelled: ["warning", "The picker was cancelled in your app."],
  loadFailed: [
    "danger",
    "Your app could not load engage-picker.js. Reload the app and try again. Its browser console shows the cause.",
  ],
  invalid: ["danger", "Your app did not return a usable selector."],
  ended: ["warning", "The picker expired, or was withdrawn or replaced."],
};

/** Whether a segment varies, as the author has last marked it. The stops of a tour usually share their workspace. */
const earlierMarks = new Map<string, boolean>();

export function PickerDialog({ stop, onClose }: { stop: Binding<Stop>; onClose: () => void }): ReactNode {
  const [user, setUser] = useState(readTestUser);
  const [setsPages, setSetsPages] = useState(!stop.value.where);
  const [marked, setMarked] = useState<boolean[]>();
  const start = useMutation({ mutationFn: startPicker, onSuccess: (run) => rememberTestUser(run.user) });
  const { status, error } = usePicker(start.data);
  const picked = status?.picked;
  const isStarted = status && isRunning(status) && start.data?.user === user.trim();
  const segments = segmentsOf(picked?.page ?? "");
  const guessed = guessVarying(picked?.page ?? "", start.data?.user ?? "", picked?.records ?? []);
  const varying = marked ?? segments.map((segment, index) => earlierMarks.get(segment) ?? guessed[index] === true);
  const pages = picked?.page && patternOf(picked.page, varying);

  function apply({ target, label }: Picked): void {
    if (marked) for (const [index, segment] of segments.entries()) earlierMarks.set(segment, marked[index] === true);
    const where = (setsPages && pages) || stop.value.where;
    stop.set(patch(stop.value, { target, label: labelAfterPick(stop.value.label, label), where }));
    onClose();
  }

  const action = picked
    ? { label: "Use element", run: () => apply(picked) }
    : { label: "Start picking", run: () => start.mutate(user.trim()), isDisabled: isStarted || user.trim() === "" };
  return (
    <Dialog title="Pick an element" action={action} mutation={{ ...start, isSuccess: false }} onClose={onClose}>
      <p>A toolbar appears in your app, for this user only. Use it to click the element that the stop points at.</p>
      <TextField label="User ID" hint="Your own ID in your app." autoCapitalize="off" value={user} onChange={setUser} />
      {status && (
        <Notice tone={MESSAGES[status.phase][0]}>
          {MESSAGES[status.phase][1]} {picked && <code>{picked.target}</code>}
          {picked?.label && ` with the label “${picked.label}”. If your app has other languages, add its translations.`}
        </Notice>
      )}
      {pages && <Checkbox label={`Show this stop on ${pages}`} value={setsPages} onChange={setSetsPages} />}
      {setsPages && picked?.page && varying.length > 0 && (
        <PageFields page={picked.page} varying={varying} onChange={setMarked} />
      )}
      <ErrorNotice error={error} />
    </Dialog>
  );
}
