// Labelled form controls. They use the browser's own inputs, which work with every keyboard and screen reader.

import { type ComponentProps, createContext, type MouseEvent, type ReactNode, useContext, useId } from "react";

/** A mistake in a form. An error blocks saving, and a warning does not. */
export interface Problem {
  /** The field's path in the request, as the node reports it. */
  path: string;
  message: string;
  isWarning?: boolean;
}

/** The problems of a form. Each field shows the one that has its `path`. */
export const ProblemsContext = createContext<readonly Problem[]>([]);

export interface FieldProps {
  label: string;
  /** Shows the label only to screen readers. */
  hideLabel?: boolean;
  hint?: ReactNode;
  path?: string;
}

interface ControlProps {
  id: string;
  "data-path": string | undefined;
  "aria-describedby": string;
  "aria-invalid": boolean;
}

/** Adds a label, a hint and a problem to the control that `children` renders. */
export function Field(props: FieldProps & { children: (control: ControlProps) => ReactNode }): ReactNode {
  const { label, hideLabel, hint, path, children } = props;
  const id = useId();
  const problems = useContext(ProblemsContext).filter((problem) => problem.path === path);
  const error = problems.find((problem) => !problem.isWarning);
  const problem = error ?? problems[0];
  return (
    <div className="field">
      <label htmlFor={id} className={hideLabel ? "visually-hidden" : undefined}>
        {label}
      </label>
      {children({ id, "data-path": path, "aria-describedby": `${id}-notes`, "aria-invalid": error !== undefined })}
      <div id={`${id}-notes`} className="notes small">
        {problem && <p className={error ? "text-danger" : "text-warning"}>{problem.message}</p>}
        {hint && <p className="muted">{hint}</p>}
      </div>
    </div>
  );
}

type InputProps<Tag extends "input" | "textarea" | "select", Value> = FieldProps &
  Omit<ComponentProps<Tag>, "value" | "onChange"> & { value: Value; onChange: (value: Value) => void };

/** An `input` of any text-like `type`, including `number` and `date`. */
export function TextField(props: InputProps<"input", string> & { suggestions?: readonly string[] }): ReactNode {
  const { label, hideLabel, hint, path, onChange, suggestions, ...input } = props;
  const listId = useId();
  return (
    <Field {...{ label, hideLabel, hint, path }}>
      {(control) => (
        <>
          <input
            autoComplete="off"
            list={suggestions && listId}
            onChange={(event) => onChange(event.target.value)}
            {...control}
            {...input}
          />
          {suggestions && (
            <datalist id={listId}>
              {[...new Set(suggestions)].map((suggestion) => (
                <option key={suggestion} value={suggestion} />
              ))}
            </datalist>
          )}
        </>
      )}
    </Field>
  );
}

export function TextArea({
  label,
  hideLabel,
  hint,
  path,
  onChange,
  ...input
}: InputProps<"textarea", string>): ReactNode {
  return (
    <Field {...{ label, hideLabel, hint, path }}>
      {(control) => <textarea rows={2} onChange={(event) => onChange(event.target.value)} {...control} {...input} />}
    </Field>
  );
}

export function FileField(props: FieldProps & { accept?: string; onChange: (file?: File) => void }): ReactNode {
  const { accept, onChange, ...field } = props;
  // Otherwise the browser reports no change if a corrected file is chosen under the same name.
  function clear(event: MouseEvent<HTMLInputElement>): void {
    event.currentTarget.value = "";
    onChange();
  }
  return (
    <Field {...field}>
      {(control) => (
        <input
          type="file"
          accept={accept}
          onClick={clear}
          onChange={(event) => onChange(event.target.files?.[0])}
          {...control}
        />
      )}
    </Field>
  );
}

/** Labels by value. Use pairs if values come from users, because an object reorders numeric keys. */
export type Options<Value extends string> = Partial<Record<Value, string>> | (readonly [Value, string])[];

function toPairs<Value extends string>(options: Options<Value>): (readonly [Value, string])[] {
  return Array.isArray(options) ? options : (Object.entries(options) as [Value, string][]);
}

export function Select<Value extends string>(
  props: InputProps<"select", Value> & { options: Options<NoInfer<Value>> },
): ReactNode {
  const { label, hideLabel, hint, path, onChange, options, ...select } = props;
  return (
    <Field {...{ label, hideLabel, hint, path }}>
      {(control) => (
        <select onChange={(event) => onChange(event.target.value as Value)} {...control} {...select}>
          {toPairs<Value>(options).map(([value, text]) => (
            <option key={value} value={value}>
              {text}
            </option>
          ))}
        </select>
      )}
    </Field>
  );
}

interface ChoiceProps<Value> {
  label: string;
  value: Value;
  onChange: (value: Value) => void;
  disabled?: boolean;
}

export function Checkbox({
  label,
  hint,
  value,
  onChange,
  disabled,
}: ChoiceProps<boolean> & { hint?: ReactNode }): ReactNode {
  const hintId = useId();
  return (
    <div className="checkbox">
      <label>
        <input
          type="checkbox"
          checked={value}
          disabled={disabled}
          aria-describedby={hint ? hintId : undefined}
          onChange={(event) => onChange(event.target.checked)}
        />
        {label}
      </label>
      {hint && (
        <p id={hintId} className="muted small">
          {hint}
        </p>
      )}
    </div>
  );
}

/** Radio buttons that look like a row of toggles. Only screen readers get the label. */
export function Segmented<Value extends string>(
  props: ChoiceProps<Value> & { options: Options<NoInfer<Value>> },
): ReactNode {
  const name = useId();
  return (
    <fieldset className="segmented" aria-label={props.label} disabled={props.disabled}>
      {toPairs<Value>(props.options).map(([value, text]) => (
        <label key={value} className={value === props.value ? "selected" : undefined}>
          <input type="radio" name={name} checked={value === props.value} onChange={() => props.onChange(value)} />
          {text}
        </label>
      ))}
    </fieldset>
  );
}
