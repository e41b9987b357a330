// The colours that a theme results in, and its checks. The rules follow clients/js/src/ui/frame/theme.ts.

import type { Problem } from "@/ui/Field";
import { at, type Binding } from "../binding";
import { checkImageUrl, errorIf, warningIf } from "../checks";
import type { Theme } from "../payload";

export const COLORS = ["accent", "background", "text"] as const;
export type ColorName = (typeof COLORS)[number];
type Palette = Record<ColorName, string>;

const LIGHT: Palette = { accent: "#4658d9", background: "#ffffff", text: "#1a1c22" };
const DARK: Palette = { accent: "#5767e4", background: "#1c1e26", text: "#f0f1f5" };
const FONT_NAME = /^(["']?)[\p{Alphabetic}\p{N} ._-]+\1$/u;

/** Returns a hex colour with six digits, or undefined if it is invalid. */
export function parseColor(color = ""): string | undefined {
  if (!/^#([\da-f]{3}){1,2}$/i.test(color)) return undefined;
  return color.length > 4 ? color : color.replace(/\w/g, "$&$&");
}

function luminance(color: string): number {
  function channel(start: number): number {
    const value = Number.parseInt(color.slice(start, start + 2), 16) / 255;
    return value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4;
  }
  return 0.2126 * channel(1) + 0.7152 * channel(3) + 0.0722 * channel(5);
}

/** Returns the WCAG contrast ratio, rounded down to one decimal. */
function contrast(a: string, b: string): number {
  const ratio = (luminance(a) + 0.05) / (luminance(b) + 0.05);
  return Math.floor(Math.max(ratio, 1 / ratio) * 10) / 10;
}

const contrasting = (color?: string): string | undefined => color && (luminance(color) > 0.179 ? "#000000" : "#ffffff");

export function paletteOf(theme: Theme, defaults = LIGHT): Palette {
  const [accent, background, text] = COLORS.map((name) => parseColor(theme[name]));
  return {
    accent: accent ?? defaults.accent,
    background: background ?? contrasting(text) ?? defaults.background,
    text: text ?? contrasting(background) ?? defaults.text,
  };
}

function checkContrast({ value, path }: Binding<Theme>, name: ColorName, minimum: number): Problem[] {
  const ratioIn = (palette: Palette): number => contrast(palette[name], palette.background);
  const [light, dark] = [ratioIn(paletteOf(value)), ratioIn(paletteOf(value, DARK))];
  const message =
    light < minimum
      ? `Low contrast with the background (${light}:1). Aim for ${minimum}:1 or more.`
      : `Low contrast in dark mode (${dark}:1). Set both the accent and the background colour.`;
  return warningIf(Math.min(light, dark) < minimum, `${path}.${name}`, message);
}

export function checkTheme(theme: Binding<Theme>): Problem[] {
  const { value, path } = theme;
  const hasInvalidFont = value.font?.split(",").some((name) => !FONT_NAME.test(name.trim()));
  return [
    ...COLORS.flatMap((name) =>
      errorIf(value[name] && !parseColor(value[name]), `${path}.${name}`, "Enter a colour such as #4658d9."),
    ),
    ...errorIf(hasInvalidFont, `${path}.font`, "Enter a font name such as Open Sans."),
    ...checkImageUrl(at(theme, "logo")),
    // WCAG level AA, for text and for controls.
    ...checkContrast(theme, "text", 4.5),
    ...checkContrast(theme, "accent", 3),
  ];
}
