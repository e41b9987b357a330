// Reads and writes translatable texts.

import type { Binding } from "./binding";
import type { Texts } from "./payload";

/** The longest texts that the node accepts, in characters. */
export const MAX_LENGTH = { label: 60, title: 200, body: 1000 };

/** A translatable field of the payload. */
export interface TextEntry extends Binding<Texts | undefined> {
  label: string;
  size: keyof typeof MAX_LENGTH;
  isRequired?: boolean;
  /** The text is the app's own, and is never shown. Its translations cannot be missing or outdated. */
  isFromApp?: boolean;
}

export function optionalText(label: string, size: TextEntry["size"], binding: Binding<Texts | undefined>): TextEntry {
  return { ...binding, label, size };
}

export function requiredText(label: string, size: TextEntry["size"], binding: Binding<Texts>): TextEntry {
  return { ...binding, label, size, isRequired: true, set: (texts) => binding.set(texts ?? "") };
}

/** Adds the name of a question, stop or button to the labels of its texts. */
export const withPrefix = (prefix: string, entries: TextEntry[]): TextEntry[] =>
  entries.map((entry) => ({ ...entry, label: `${prefix}: ${entry.label}` }));

/** Returns the texts by language. A plain string is in the `original` language. */
export function byLanguage(texts: Texts | undefined, original: string): Map<string, string> {
  return new Map(typeof texts === "object" ? Object.entries(texts) : texts ? [[original, texts]] : []);
}

/** Sets the text in one language, or removes it if it is empty. An untranslated text is a plain string. */
export function withText(texts: Texts | undefined, lang: string, text: string, original: string): Texts | undefined {
  const filled = [...byLanguage(texts, original).set(lang, text)].filter(([, value]) => value !== "");
  if (filled.every(([tag]) => tag === original)) return filled[0]?.[1];
  // Without `lang` and English, the first entry is the original.
  return Object.fromEntries(filled.sort(([a], [b]) => Number(b === original) - Number(a === original)));
}

/** Returns the path under which the node reports a problem with the text in `lang`. */
export function textPath({ value, path }: TextEntry, lang: string, original: string): string {
  return lang === original && typeof value !== "object" ? path : `${path}.${lang}`;
}
