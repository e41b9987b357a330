import { useQuery } from "@tanstack/react-query";
import { type KeyboardEvent, type ReactNode, useState } from "react";
import { asBuiltIn } from "@/features/content/payload";
import { Button } from "@/ui/Button";
import { Checkbox, TextField } from "@/ui/Field";
import { Optional, OptionalCard } from "@/ui/Optional";
import { attributesQuery } from "./attributes";
import {
  EVENT_PREFIX,
  isEventProperty,
  RECORD_MAX,
  recordedLabel,
  recordedNames,
  ruleAttributes,
  type TargetingStepProps,
} from "./form";
import { namesIn } from "./rules/condition";

const OFFERED_MAX = 12;

type FormProps = Omit<TargetingStepProps, "definition">;

/** `isAsked` opens the card even if nothing is recorded. */
export function RecordCard({ form, onChange, isAsked }: FormProps & { isAsked: boolean }): ReactNode {
  const attributes = useQuery(attributesQuery).data?.attributes ?? [];
  const known = attributes.map(({ name }) => name);
  // Only values that several users share make a useful split, unlike an email address.
  const offered = attributes.flatMap(({ name, values }) => (values.length > 0 ? name : [])).slice(0, OFFERED_MAX);
  const recorded = recordedNames(form);
  const names = [...recorded, ...form.record.excluded, ...ruleAttributes(form), ...offered];
  return (
    <OptionalCard
      title="Attributes to record"
      isSet={isAsked || recorded.length > 0}
      description="Which attributes do you want to split the results by? They are saved with each response, and cannot be added to earlier ones. Values from the user's login are always saved."
    >
      <RecordFields {...{ form, onChange, known }} noun="Attribute" path="record" names={names} />
    </OptionalCard>
  );
}

export function EventProperties({ form, onChange, definition }: TargetingStepProps): ReactNode {
  const chosen = [...form.record.included, ...form.record.excluded].filter(isEventProperty);
  const tested = namesIn(form.trigger.match).map((name) => EVENT_PREFIX + name);
  return (
    <Optional
      title="Record the event's properties"
      isSet={chosen.length > 0 || asBuiltIn(definition.engagement.payload)?.kind === "survey"}
      description="Save details such as the ticket or the agent with each response, to filter and split the results by them."
    >
      <RecordFields {...{ form, onChange }} noun="Property" prefix={EVENT_PREFIX} names={[...chosen, ...tested]} />
    </Optional>
  );
}

interface RecordFieldsProps extends FormProps {
  noun: string;
  /** The names that have a checkbox. */
  names: string[];
  /** The start of every name, which users neither see nor have to type. */
  prefix?: string;
  known?: string[];
  path?: string;
}

function RecordFields({ form, onChange, noun, names, prefix = "", known, path }: RecordFieldsProps): ReactNode {
  const [typed, setTyped] = useState("");
  const recorded = recordedNames(form);
  const isFull = recorded.length >= RECORD_MAX;
  const canAdd = !isFull && typed.trim() !== "";
  function setRecorded(name: string, isRecorded: boolean): void {
    const included = form.record.included.filter((other) => other !== name);
    const excluded = form.record.excluded.filter((other) => other !== name);
    (isRecorded ? included : excluded).push(name);
    onChange({ ...form, record: { ...form.record, included, excluded } });
  }
  function add(): void {
    if (!canAdd) return;
    const name = typed.trim();
    setRecorded(name.startsWith(prefix) ? name : prefix + name, true);
    setTyped("");
  }
  function addOnEnter(event: KeyboardEvent): void {
    if (event.key !== "Enter" || event.nativeEvent.isComposing) return;
    event.preventDefault();
    add();
  }
  return (
    <>
      {names.length > 0 && (
        <div className="row targeting-recorded">
          {[...new Set(names)].sort().map((name) => (
            <Checkbox
              key={name}
              label={recordedLabel(name)}
              value={recorded.includes(name)}
              disabled={isFull && !recorded.includes(name)}
              onChange={(isRecorded) => setRecorded(name, isRecorded)}
            />
          ))}
        </div>
      )}
      <div className="row bottom">
        <TextField
          label={`${noun} to record`}
          path={path}
          suggestions={known?.filter((name) => !recorded.includes(name))}
          value={typed}
          onChange={setTyped}
          onKeyDown={addOnEnter}
        />
        <Button disabled={!canAdd} onClick={add}>
          Add {noun.toLowerCase()}
        </Button>
      </div>
      {isFull && <p className="text-warning">A campaign can record at most {RECORD_MAX} attributes.</p>}
    </>
  );
}
