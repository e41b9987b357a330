// Form controls for a `Binding`. They leave empty and default values out of the payload.

import { type ComponentProps, type ReactNode, useContext, useRef } from "react";
import { Button } from "@/ui/Button";
import { Checkbox, Select, TextArea, TextField } from "@/ui/Field";
import type { Binding } from "../binding";
import { lacksScheme } from "../checks";
import { byLanguage, type TextEntry, textPath, withText } from "../texts";
import { ContentContext } from "./context";

/** Edits a text in the original language, or its translation into `lang`. */
export function TextInput(props: { entry: TextEntry; lang?: string; hideLabel?: boolean; hint?: string }): ReactNode {
  const { entry, lang, hideLabel, hint } = props;
  const { original } = useContext(ContentContext);
  const texts = byLanguage(entry.value, original);
  const tag = lang ?? original;
  const Control = entry.size === "body" ? TextArea : TextField;
  return (
    <Control
      label={entry.label}
      hideLabel={hideLabel}
      path={textPath(entry, tag, original)}
      lang={tag}
      dir="auto"
      hint={lang ? <span className="user-text">{texts.get(original)}</span> : hint}
      placeholder={lang && "Not translated"}
      value={texts.get(tag) ?? ""}
      onChange={(text) => entry.set(withText(entry.value, tag, text, original))}
    />
  );
}

export function TextInputs({ entries, lang }: { entries: TextEntry[]; lang?: string }): ReactNode {
  return entries.map((entry) => <TextInput key={entry.path} entry={entry} lang={lang} />);
}

type InputProps<T> = Binding<T | undefined> & Omit<ComponentProps<typeof TextField>, "value" | "onChange">;

/** Edits a selector, link or pattern. */
export function StringInput({ value = "", set, ...props }: InputProps<string>): ReactNode {
  return (
    <TextField spellCheck={false} value={value} onChange={(text) => set(text.trimStart() || undefined)} {...props} />
  );
}

export function NumberInput({ value, set, ...props }: InputProps<number>): ReactNode {
  const change = (text: string): void => set(text ? Number(text) : undefined);
  return <TextField type="number" value={String(value ?? "")} onChange={change} {...props} />;
}

export function LinkInput({ value, path, set }: Binding<string | undefined>): ReactNode {
  const input = useRef<HTMLInputElement>(null);
  function addScheme(): void {
    set(`https://${value}`);
    input.current?.focus();
  }
  return (
    <StringInput
      {...{ value, path }}
      set={(href) => set(href?.trim())}
      ref={input}
      label="Link"
      placeholder="https://… or /page"
      hint={lacksScheme(value) && <Button onClick={addScheme}>Add https://</Button>}
    />
  );
}

type DefaultProps<T> = Binding<T | undefined> & { label: string; fallback?: NoInfer<T>; hint?: string };

export function FlagInput({ label, hint, value, set, fallback = false }: DefaultProps<boolean>): ReactNode {
  const change = (isOn: boolean): void => set(isOn === fallback ? undefined : isOn);
  return <Checkbox label={label} hint={hint} value={value ?? fallback} onChange={change} />;
}

export function OptionInput<T extends string>(
  props: DefaultProps<T> & { fallback: NoInfer<T>; options: Record<NoInfer<T>, string> },
): ReactNode {
  const { value, set, fallback, ...select } = props;
  return (
    <Select<T> {...select} value={value ?? fallback} onChange={(next) => set(next === fallback ? undefined : next)} />
  );
}

/** Selects a value whose default is none of the `options`. `unset` is the label of that default. */
export function OverrideInput<T extends string>(
  props: Binding<T | undefined> & { label: string; unset: string; options: Record<NoInfer<T>, string> },
): ReactNode {
  const { value, set, unset, options, ...select } = props;
  return (
    <Select<string>
      {...select}
      options={{ "": unset, ...options }}
      value={value ?? ""}
      onChange={(next) => set((next as T) || undefined)}
    />
  );
}

/** Selects an integer. Without a `fallback`, it also offers "Any". A value outside the range stays visible. */
export function IntegerInput(props: DefaultProps<number> & { range: [number, number] }): ReactNode {
  const { value, set, fallback, range, ...select } = props;
  const current = String(value ?? fallback ?? "");
  const numbers = Array.from({ length: range[1] - range[0] + 1 }, (_, index) => String(range[0] + index));
  const values = new Set([...(fallback === undefined ? [""] : []), ...numbers, current]);
  const options = [...values].map((text) => [text, text || "Any"] as const);
  return (
    <Select {...select} options={options} value={current} onChange={(text) => set(text ? Number(text) : undefined)} />
  );
}
