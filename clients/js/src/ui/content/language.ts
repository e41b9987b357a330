/**
 * Chooses the language of a view, and of each of its texts.
 *
 * A view is in the first of the user's languages that any of its texts has, or else in its original language. A text
 * that lacks the view's language appears in the original, or else in English, or else as its first entry.
 *
 * The console imports this file. The server follows the same rule in `src/protocol/kinds/languages`, and both are
 * tested against its `cases.json`.
 */
import type { Texts } from "./payload.ts";

/** Codes that name the same language, each with the code that stands for both. */
const ALIASES: Readonly<Record<string, string>> = { no: "nb", iw: "he", in: "id", ji: "yi", tl: "fil" };

/** The fields that hold a text, in the order in which they count as first. */
const TEXT_FIELDS = ["title", "text", "thanks", "low", "high", "button", "alt"];
/** The fields that hold one or more objects with further texts. */
const PART_FIELDS = ["questions", "choices", "stops", "items", "buttons", "image"];

/** Some servers write `de_DE`. */
export const tagOf = (lang: string): string => lang.replace(/_/g, "-");

const normalize = (lang: string): string =>
  tagOf(lang)
    .toLowerCase()
    .replace(/^\w+/, (code) => ALIASES[code] ?? code);

/** Adds the likely script and region: `zh-TW` and `zh-Hant` both become `zh-Hant-TW`. */
function expand(tag: string): Partial<Intl.Locale> {
  try {
    return new Intl.Locale(tag).maximize();
  } catch {
    // An invalid tag matches only by its spelling.
    return { language: tag };
  }
}

/** Rates how well a text in `known` suits a reader of `preferred`. The script counts most, then the region. */
function rate(known: string, preferred: string): number {
  const text = expand(known);
  const reader = expand(preferred);
  const prefixLength = `${preferred}-`.startsWith(`${known}-`) ? known.length : 0;
  if (text.language === reader.language && text.script === reader.script) {
    return (text.region === reader.region ? 200 : 100) + prefixLength;
  }
  // A reader of one written form of Norwegian also reads the other.
  return /^n[bn] n[bn]$/.test(`${text.language} ${reader.language}`) ? 1 : prefixLength;
}

/** Returns the best of `known` for the first of the `preferred` languages that has a match. */
export function chooseLanguage(known: readonly string[], preferred: readonly string[]): string | undefined {
  for (const language of preferred) {
    const ratings = known.map((one) => rate(normalize(one), normalize(language)));
    const best = Math.max(0, ...ratings);
    if (best) return known[ratings.indexOf(best)];
  }
  return undefined;
}

/** Like `chooseLanguage`, but falls back to English, and then to the first of `known`. */
export const chooseOrFallBack = (known: readonly string[], preferred: readonly string[]): string | undefined =>
  chooseLanguage(known, [...preferred, "en"]) ?? known[0];

export const directionOf = (lang: string): "ltr" | "rtl" =>
  /Arab|Hebr|Thaa|Syrc|Nkoo|Adlm/.test(`${expand(normalize(lang)).script}`) ? "rtl" : "ltr";

/** A directly published payload can have any shape. */
function textsOf(part: unknown): Texts[] {
  const fields = Object(part);
  const inner = PART_FIELDS.flatMap((name) => fields[name] ?? []).flatMap(textsOf);
  return [...TEXT_FIELDS.map((name) => fields[name]).filter(Boolean), ...inner];
}

/** Returns the languages of a payload's texts. A plain string is in the `original` language. */
export function languagesIn(payload: object, original?: string): string[] {
  const tags = textsOf(payload).flatMap((texts) => (typeof texts === "object" ? Object.keys(texts) : (original ?? [])));
  return [...new Set(tags)];
}

/** Returns `undefined` if the payload has neither `lang` nor a translation. */
export const originalLanguage = (payload: { readonly lang?: string | undefined }): string | undefined =>
  typeof payload.lang === "string" ? payload.lang : chooseOrFallBack(languagesIn(payload), []);
