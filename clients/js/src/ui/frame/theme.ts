/**
 * Applies a payload's theme. A single publish may contain anything, so only values of a known form reach the CSS.
 */
import type { Theme } from "../content/payload.ts";

const [BLACK, WHITE] = ["#000000", "#ffffff"];
const RADIUS_MAX_PX = 48;

const matching = (pattern: RegExp, value: unknown): string => (typeof value !== "object" && pattern.exec(`${value ?? ""}`)?.[0]) || "";

/** Returns black or white, whichever has the higher WCAG contrast with a colour of six digits. */
function contrasting(color: string): string {
  const channel = (at: number): number => ((parseInt(color.slice(at, at + 2), 16) / 255 + 0.055) / 1.055) ** 2.4;
  return color && (0.2126 * channel(1) + 0.7152 * channel(3) + 0.0722 * channel(5) > 0.179 ? BLACK : WHITE);
}

/** Quotes the names that CSS would reject in a list, such as `Source Sans 3`. */
const fontList = (font: unknown): string =>
  matching(/^[\p{L}\p{M}\p{N} ._,'"-]{1,200}$/u, font)
    .replace(/['"]/g, "")
    .replace(/[^,]+/g, (name) => (CSS.supports("font-family", `${name},serif`) ? name : `"${name.trim()}"`));

/** Sets the `--theme-*` properties, which the styles use where the page has no `--engage-*` property. */
export function applyTheme(element: HTMLElement, theme: Theme | undefined): void {
  // No other colour may be derived from one that the page overrides.
  const [accent, background, ownText] = (["accent", "background", "text"] as const).map((name) => {
    const color = matching(/^#([\da-f]{3}){1,2}$/i, theme?.[name]);
    if (!color || getComputedStyle(element).getPropertyValue(`--engage-${name}`)) return "";
    return color.length > 4 ? color : color.replace(/\w/g, "$&$&");
  }) as [string, string, string];
  // The default colours change in dark mode, so the text and the background are always set together.
  const text = ownText || contrasting(background);
  const radius = matching(/^\d+(?=(px)?$)/, theme?.radius);
  const properties = {
    accent,
    "on-accent": contrasting(accent),
    background: background || contrasting(text),
    text,
    border: text && `${text}40`,
    field: text && `${text}aa`,
    scheme: text && (contrasting(text) === BLACK ? "dark" : "light"),
    radius: radius && `${Math.min(+radius, RADIUS_MAX_PX)}px`,
    font: fontList(theme?.font),
  };
  // `initial` prevents inheriting an unrelated property of the page that has the same name.
  for (const [name, value] of Object.entries(properties)) element.style.setProperty(`--theme-${name}`, value || "initial");
}
