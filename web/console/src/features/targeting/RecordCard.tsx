import { useQuery } from "@tanstack/react-query";
import { type KeyboardEvent, type ReactNode, useState } from "react";
import { Button } from "@/ui/Button";
import { Checkbox, TextField } from "@/ui/Field";
import { OptionalCard } from "@/ui/Optional";
import { attributesQuery } from "./attributes";
import { RECORD_MAX, recordedNames, ruleAttributes, type TargetingStepProps } from "./form";

const OFFERED_MAX = 12;

/** `isAsked` opens the card even if nothing is recorded. */
export function RecordCard({
  form,
  onChange,
  isAsked,
}: Omit<TargetingStepProps, "definition"> & { isAsked: boolean }): ReactNode {
  const [typed, setTyped] = useState("");
  const attributes = useQuery(attributesQuery).data?.attributes ?? [];
  const known = attributes.map(({ name }) => name);
  // Only values that several users share make a useful split, unlike an email address.
  const offered = attributes.flatMap(({ name, values }) => (values.length > 0 ? name : [])).slice(0, OFFERED_MAX);
  const recorded = recordedNames(form);
  const names = [...new Set([...recorded, ...form.record.excluded, ...ruleAttributes(form), ...offered])].sort();
  const isFull = recorded.length >= RECORD_MAX;
  const canAdd = !isFull && typed.trim() !== "";
  function setRecorded(name: string, isRecorded: boolean): void {
    const included = form.record.included.filter((other) => other !== name);
    const excluded = form.record.excluded.filter((other) => other !== name);
    (isRecorded ? included : excluded).push(name);
    onChange({ ...form, record: { included, excluded } });
  }
  function add(): void {
    if (!canAdd) return;
    setRecorded(typed.trim(), true);
    setTyped("");
  }
  function addOnEnter(event: KeyboardEvent): void {
    if (event.key !== "Enter" || event.nativeEvent.isComposing) return;
    event.preventDefault();
    add();
  }
  return (
    <OptionalCard
      title="Attributes to record"
      isSet={isAsked || recorded.length > 0}
      description="Which attributes do you want to split the results by? They are saved with each response, and cannot be added to earlier ones. Values from the user's login are always saved."
    >
      {names.length > 0 && (
        <div className="row targeting-recorded">
          {names.map((name) => (
            <Checkbox
              key={name}
              label={name}
              value={recorded.includes(name)}
              disabled={isFull && !recorded.includes(name)}
              onChange={(isRecorded) => setRecorded(name, isRecorded)}
            />
          ))}
        </div>
      )}
      <div className="row bottom">
        <TextField
          label="Attribute to record"
          path="record"
          suggestions={known.filter((name) => !recorded.includes(name))}
          value={typed}
          onChange={setTyped}
          onKeyDown={addOnEnter}
        />
        <Button disabled={!canAdd} onClick={add}>
          Add attribute
        </Button>
      </div>
      {isFull && <p className="text-warning">A campaign can record at most {RECORD_MAX} attributes.</p>}
    </OptionalCard>
  );
}
