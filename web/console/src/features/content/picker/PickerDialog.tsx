import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { readTestUser, rememberTestUser } from "@/lib/testUser";
import { Dialog } from "@/ui/Dialog";
import { TextField } from "@/ui/Field";
import { ErrorNotice, Notice, type Tone } from "@/ui/Notice";
import { type StopPosition, usePickResult } from "./usePickResult";
import { isRunning, type PickerStatus, startPicker, usePicker } from "./usePicker";

const MESSAGES: Record<Exclude<PickerStatus["phase"], "picked">, [Tone, string]> = {
  waiting: ["info", "Waiting for your app. Open it in another tab, signed in as this user."],
  offered: ["info", "Switch to your app. If no toolbar appears there, the app needs the current built-in views."],
  open: ["info", "The picker is open in your app. Click an element there. Then confirm it, or add it and continue."],
  cancelled: ["warning", "The picker was cancelled in your app."],
  loadFailed: [
    "danger",
    "Your app could not load engage-picker.js. Reload the app and try again. Its browser console shows the cause.",
  ],
  invalid: ["danger", "Your app did not return a usable selector."],
  ended: ["warning", "The picker expired, or was withdrawn or replaced."],
};

export function PickerDialog({ onClose, ...position }: StopPosition & { onClose: () => void }): ReactNode {
  const [user, setUser] = useState(readTestUser);
  const start = useMutation({ mutationFn: startPicker, onSuccess: (run) => rememberTestUser(run.user) });
  const { status, error } = usePicker(start.data);
  const result = usePickResult(position, status?.picked, onClose);
  const isStarted = status && isRunning(status) && start.data?.user === user.trim();

  const action = result?.action ?? {
    label: "Start picking",
    run: () => start.mutate(user.trim()),
    isDisabled: isStarted || user.trim() === "",
  };
  return (
    <Dialog title="Pick an element" action={action} mutation={{ ...start, isSuccess: false }} onClose={onClose}>
      {result?.fields ?? (
        <>
          <p>
            A toolbar appears in your app, for this user only. Pick the element that the stop points at. To pick further
            stops, choose “Add and continue”, and use your app as you would show it to a colleague.
          </p>
          <TextField
            label="User ID"
            hint="Your own ID in your app."
            autoCapitalize="off"
            value={user}
            onChange={setUser}
          />
        </>
      )}
      {status && status.phase !== "picked" && (
        <Notice tone={MESSAGES[status.phase][0]}>{MESSAGES[status.phase][1]}</Notice>
      )}
      <ErrorNotice error={error} />
    </Dialog>
  );
}
