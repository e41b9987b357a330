// Keeps the unsaved changes of a small form when the user leaves it or their session ends.
//
// The changes stay in this tab's memory, because a form can hold a credential such as a webhook's URL. The browser asks
// before it unloads the page. Saving or discarding a form frees it.

import { type Dispatch, type ReactNode, type SetStateAction, useEffect, useState } from "react";
import { useCaller } from "@/api/caller";
import { isSameJson } from "@/lib/json";
import { confirmUnload } from "@/lib/unload";
import { Notice } from "@/ui/Notice";

const forms = new Map<string, unknown>();

const askBeforeUnload = (event: BeforeUnloadEvent): void => confirmUnload(event);

function keep(key: string, form: unknown): void {
  if (form === undefined) forms.delete(key);
  else forms.set(key, form);
  if (forms.size > 0) addEventListener("beforeunload", askBeforeUnload);
  else removeEventListener("beforeunload", askBeforeUnload);
}

interface KeptForm<Form> {
  form: Form;
  setForm: Dispatch<SetStateAction<Form>>;
  /** Tells the user that the form differs from what is stored, if it was restored. */
  notice: ReactNode;
  /** Frees the changes. Call it before the form closes, if they were saved or cancelled. */
  forget: () => void;
}

/** `open` returns the first state. It gets the form that this login has left under `name`, if any. */
export function useKeptForm<Form>(
  name: string,
  open: (kept: Form | undefined) => Form,
  hasChanges: (form: Form) => boolean,
): KeptForm<Form> {
  const key = JSON.stringify([useCaller().name, name]);
  const [isRestored, setRestored] = useState(() => forms.has(key));
  const [form, setForm] = useState(() => open(forms.get(key) as Form | undefined));
  const isChanged = hasChanges(form);
  useEffect(() => {
    keep(key, isChanged ? form : undefined);
    if (!isChanged) setRestored(false);
  }, [key, form, isChanged]);
  const notice = isRestored && <Notice>Your unsaved changes were restored.</Notice>;
  return { form, setForm, notice, forget: () => keep(key, undefined) };
}

interface KeptFields<Form> extends Omit<KeptForm<Form>, "setForm"> {
  bind: <Name extends keyof Form>(name: Name) => { value: Form[Name]; onChange: (value: Form[Name]) => void };
}

/** A kept form whose fields are JSON, and independent of each other. */
export function useKeptFields<Form extends object>(name: string, initial: Form): KeptFields<Form> {
  // A colleague may change the stored values while the form is open.
  const [start] = useState(initial);
  const { setForm, ...kept } = useKeptForm<Form>(
    name,
    (form) => form ?? start,
    (form) => !isSameJson(form, start),
  );
  return {
    ...kept,
    bind: (field) => ({ value: kept.form[field], onChange: (value) => setForm({ ...kept.form, [field]: value }) }),
  };
}
