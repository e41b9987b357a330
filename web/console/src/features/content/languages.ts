import { formatNumber, plural } from "@/lib/format";
import type { Problem } from "@/ui/Field";
import countryCodes from "../../../../../src/protocol/kinds/languages/country-codes.json";
import { bindPayload, PAYLOAD_PATH } from "./binding";
import { errorIf } from "./checks";
import { inspectView } from "./kinds";
import { languageName, originalLanguage, type Payload, type Texts } from "./payload";
import { byLanguage, MAX_LENGTH, type TextEntry, textPath, withText } from "./texts";

export const languagesIn = (entries: TextEntry[]): string[] =>
  entries.flatMap(({ value }) => (typeof value === "object" ? Object.keys(value) : []));

/** Returns the original language, followed by those that users can read or that were `added` in the form. */
export function languagesOf(payload: Payload, added: string[] = []): [string, ...string[]] {
  const used = languagesIn(inspectView(bindPayload(payload)).texts.filter(({ isFromApp }) => !isFromApp));
  const original = originalLanguage(payload) ?? "en";
  return [original, ...new Set([...added, ...used].filter((lang) => lang !== original))];
}

/** Returns the texts that exist in some language, but not in `lang`. */
export function missingTexts(entries: TextEntry[], lang: string, original: string): TextEntry[] {
  return entries.filter(
    ({ value, isFromApp }) => value && !isFromApp && !byLanguage(value, original).get(lang)?.trim(),
  );
}

function mapTranslated(payload: Payload, change: (texts: Record<string, string>) => Texts | undefined): Payload {
  let result = payload;
  const set = (next: Payload): void => {
    result = next;
  };
  for (const [index, { value }] of inspectView(bindPayload(payload)).texts.entries()) {
    // A binding replaces its text in the payload that it was created for, so each change needs a new one.
    if (typeof value === "object") inspectView(bindPayload(result, set)).texts[index]?.set(change(value));
  }
  return result;
}

export function removeLanguage(payload: Payload, lang: string): Payload {
  const [original] = languagesOf(payload);
  return { ...mapTranslated(payload, (texts) => withText(texts, lang, "", original)), lang: original };
}

/** Copies the translations into `lang` from `before`, even if texts have since been moved or rewritten. */
export function restoreLanguage(payload: Payload, before: Payload, lang: string): Payload {
  function textsOf(view: Payload): { path: string; source?: string; translation?: string }[] {
    const [original] = languagesOf(view);
    return inspectView(bindPayload(view)).texts.map(({ path, value }) => {
      const texts = byLanguage(value, original);
      return { path, source: texts.get(original), translation: texts.get(lang) };
    });
  }
  const [original] = languagesOf(payload);
  const current = textsOf(payload);
  const earlier = textsOf(before);
  const rewritten = earlier.filter((old) => current.every(({ source }) => source !== old.source));
  let result: Payload = { ...payload, lang: original };
  const set = (next: Payload): void => {
    result = next;
  };
  for (const [index, { path, source }] of current.entries()) {
    const same = earlier.filter((old) => old.source === source);
    const match = same.find((old) => old.path === path) ?? same[0] ?? rewritten.find((old) => old.path === path);
    const entry = inspectView(bindPayload(result, set)).texts[index];
    if (source && match?.translation) entry?.set(withText(entry.value, lang, match.translation, original));
  }
  return result;
}

/** Declares that the texts in the language `from` are written in `to`, which must have no texts. */
export function renameLanguage(payload: Payload, from: string, to: string): Payload {
  const [original] = languagesOf(payload);
  const rename = (texts: Record<string, string>): Texts =>
    Object.fromEntries(Object.entries(texts).map(([tag, text]) => [tag === from ? to : tag, text]));
  return { ...mapTranslated(payload, rename), lang: from === original ? to : original };
}

/** Declares that the original texts are written in `lang`, which must have no translations. */
export const setOriginalLanguage = (payload: Payload, lang: string): Payload =>
  renameLanguage(payload, languagesOf(payload)[0], lang);

/** If a tag starts with a country code instead of a language, returns the tag that was probably meant. */
export function intendedLanguage(tag: string): string | undefined {
  const intended: Record<string, string> = countryCodes;
  return intended[tag.toLowerCase().split("-")[0] ?? ""];
}

/** Returns a warning per country code. The node rejects it, unless the stored campaign already has it. */
export function checkCountryCodes(languages: string[]): Problem[] {
  return languages.flatMap((tag) => {
    const intended = intendedLanguage(tag);
    if (!intended) return [];
    const message = `“${tag}” is a country code, so it matches no user. Use “${intended}” for ${languageName(intended)}.`;
    return { path: `${PAYLOAD_PATH}.lang`, message, isWarning: true };
  });
}

/** Returns an error per empty or overlong text, and a warning per incomplete language. */
export function checkTexts(entries: TextEntry[], languages: [string, ...string[]]): Problem[] {
  const [original] = languages;
  const errors = entries.flatMap((entry) => {
    if (!entry.value) return errorIf(entry.isRequired, entry.path, "Enter a text.");
    const max = MAX_LENGTH[entry.size];
    const message = `Use at most ${formatNumber(max)} characters.`;
    const texts = [...byLanguage(entry.value, original)];
    return texts.flatMap(([lang, text]) => errorIf([...text].length > max, textPath(entry, lang, original), message));
  });
  const warnings = languages.flatMap((lang) => {
    const missing = missingTexts(entries, lang, original);
    const message = `${languageName(lang)} is missing ${plural(missing.length, lang === original ? "text" : "translation")}.`;
    return missing[0] ? [{ path: textPath(missing[0], lang, original), message, isWarning: true }] : [];
  });
  return [...errors, ...warnings];
}
