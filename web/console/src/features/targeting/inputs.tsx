// Number, date and duration inputs that report text which the browser cannot parse as `BAD_INPUT`.

import { type ComponentProps, type ReactNode, type SyntheticEvent, useRef } from "react";
import { Button } from "@/ui/Button";
import { Field, type FieldProps } from "@/ui/Field";
import { BAD_INPUT, splitDuration, UNITS } from "./values";
import "./targeting.css";

interface ValueProps {
  value: string;
  onChange: (value: string) => void;
  placeholder?: string;
}

const LIMITS = { number: { step: "any" }, date: { max: "9999-12-31" }, "datetime-local": { max: "9999-12-31T23:59" } };

type CheckedProps = ValueProps & { type: keyof typeof LIMITS };

function CheckedInput({
  value,
  onChange,
  ...props
}: CheckedProps & Omit<ComponentProps<"input">, "onChange">): ReactNode {
  function report({ currentTarget }: SyntheticEvent<HTMLInputElement>): void {
    const next = currentTarget.validity.badInput ? BAD_INPUT : currentTarget.value;
    if (next !== value) onChange(next);
  }
  // A partly typed date fires no input event. After a change of step it also looks empty, so only deleting clears it.
  return (
    <input
      {...props}
      {...LIMITS[props.type]}
      value={value === BAD_INPUT ? "" : value}
      onChange={report}
      onInput={report}
      onKeyUp={(event) => (value !== BAD_INPUT || ["Backspace", "Delete"].includes(event.key)) && report(event)}
      onBlur={(event) => event.currentTarget.validity.badInput && report(event)}
    />
  );
}

export function CheckedField({ label, hideLabel, hint, path, ...props }: FieldProps & CheckedProps): ReactNode {
  const input = useRef<HTMLInputElement>(null);
  function clear(): void {
    if (input.current) input.current.value = "";
    input.current?.focus();
    props.onChange("");
  }
  return (
    <Field {...{ label, hideLabel, hint, path }}>
      {(control) => (
        <>
          <CheckedInput ref={input} {...control} {...props} />
          {props.value === BAD_INPUT && <Button onClick={clear}>Clear</Button>}
        </>
      )}
    </Field>
  );
}

export function DurationField({ value, onChange, placeholder, ...field }: FieldProps & ValueProps): ReactNode {
  const { amount, unit } = splitDuration(value);
  return (
    <Field {...field}>
      {(control) => (
        <div className="targeting-duration">
          <CheckedInput
            {...control}
            type="number"
            placeholder={placeholder}
            value={amount}
            onChange={(next) => onChange(next + unit.symbol)}
          />
          <select
            aria-label={`${field.label} unit`}
            value={unit.symbol}
            onChange={(event) => onChange(amount + event.target.value)}
          >
            {UNITS.filter((option) => option.symbol !== "ms" || option === unit).map(({ symbol, name }) => (
              <option key={symbol} value={symbol}>
                {name}s
              </option>
            ))}
          </select>
        </div>
      )}
    </Field>
  );
}

type Binding<Value> = { path: string; value: Value; onChange: (value: Value) => void };

/** Returns a function that gives the props of the field for one key of `form`. */
export function bindFields<Form>(form: Form, onChange: (form: Form) => void, pathPrefix = "") {
  return <Key extends keyof Form & string>(key: Key): Binding<Form[Key]> => ({
    path: pathPrefix + key,
    value: form[key],
    onChange: (value) => onChange({ ...form, [key]: value }),
  });
}
