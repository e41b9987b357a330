import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { fetchSettings } from "@/api/settings";
import { isSameJson } from "@/lib/json";
import { Button } from "@/ui/Button";
import { Checkbox, Field, Select, TextField } from "@/ui/Field";
import { OptionalCard } from "@/ui/Optional";
import { at, type Binding, optionalObject } from "../binding";
import { StringInput } from "../fields/inputs";
import type { Payload, Theme } from "../payload";
import { ImageUrlInput } from "./image";
import { COLORS, type ColorName, paletteOf, parseColor } from "./theme";

const COLOR_LABELS: Record<ColorName, string> = {
  accent: "Accent colour",
  background: "Background colour",
  text: "Text colour",
};
const FONTS = {
  "": "System font",
  "Helvetica, Arial, sans-serif": "Helvetica",
  "Verdana, sans-serif": "Verdana",
  "Georgia, serif": "Georgia",
  "Menlo, Consolas, monospace": "Monospace",
};

export function AppearanceCard(view: Binding<Payload>): ReactNode {
  const theme = optionalObject(at(view, "theme"));
  const team = useQuery({ queryKey: ["team-theme"], queryFn: fetchSettings });
  const hasOwnTheme = view.value.theme && !team.isPending && !isSameJson(view.value.theme, team.data?.settings.theme);
  return (
    <OptionalCard title="Appearance" isSet={view.value.format || hasOwnTheme}>
      <ThemeFields {...theme} />
      <Checkbox
        label="Formatted text"
        hint="Write **bold**, *italics* or [a link](https://example.com). Start a line with - or 1. for a list. Titles stay plain."
        value={view.value.format === "markdown"}
        onChange={(isOn) => at(view, "format").set(isOn ? "markdown" : undefined)}
      />
      <Button onClick={() => theme.set({})}>Reset theme</Button>
    </OptionalCard>
  );
}

export function ThemeFields(theme: Binding<Theme>): ReactNode {
  const palette = paletteOf(theme.value);
  const radius = Number.parseInt(String(theme.value.radius ?? 14), 10);
  return (
    <>
      <div className="fields">
        {COLORS.map((name) => (
          <ColorInput key={name} label={COLOR_LABELS[name]} swatch={palette[name]} {...at(theme, name)} />
        ))}
      </div>
      <div className="fields">
        <TextField
          type="range"
          className="content-slider"
          label="Corner radius"
          path={`${theme.path}.radius`}
          hint={`${radius} px`}
          max={48}
          value={String(radius)}
          onChange={(text) => at(theme, "radius").set(Number(text))}
        />
        <FontInput {...at(theme, "font")} />
      </div>
      <ImageUrlInput label="Logo URL" {...at(theme, "logo")} />
    </>
  );
}

function ColorInput(props: Binding<string | undefined> & { label: string; swatch: string }): ReactNode {
  const { label, swatch, value = "", path, set } = props;
  // Design tools copy colours without the #.
  const setText = (text: string): void => set(parseColor(`#${text}`) ? `#${text}` : text || undefined);
  return (
    <Field label={label} path={path}>
      {(control) => (
        <div className="content-color">
          <input
            type="color"
            aria-label={`${label} picker`}
            value={swatch}
            onChange={({ target }) => set(target.value)}
          />
          <input
            {...control}
            autoComplete="off"
            spellCheck={false}
            placeholder="Automatic"
            value={value}
            onChange={({ target }) => setText(target.value.trim())}
          />
        </div>
      )}
    </Field>
  );
}

function FontInput(font: Binding<string | undefined>): ReactNode {
  const { value = "", set } = font;
  // The name field stays while it is empty.
  const [wantsName, setWantsName] = useState(false);
  const isCustom = wantsName || !Object.hasOwn(FONTS, value);
  function choose(choice: string): void {
    setWantsName(choice === "custom");
    set(choice === "custom" ? undefined : choice || undefined);
  }
  return (
    <>
      <Select
        label="Font"
        options={{ ...FONTS, custom: "Another font" }}
        value={isCustom ? "custom" : value}
        onChange={choose}
      />
      {isCustom && (
        <StringInput
          {...font}
          label="Font name"
          hint="A font that your app already uses. The preview shows it only if it is installed."
          onFocus={() => setWantsName(true)}
        />
      )}
    </>
  );
}
