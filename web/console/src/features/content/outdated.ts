// Finds translations whose original was rewritten. A payload has no field for that, so it follows from the edits.

import { bindPayload } from "./binding";
import { inspectView } from "./kinds";
import { languagesOf } from "./languages";
import { asBuiltIn } from "./payload";
import { byLanguage, textPath } from "./texts";

export const OUTDATED = "The original has changed since this was translated.";

/** The originals that each translation was written for. The keys are texts, so reordering questions has no effect. */
export type Sources = Record<string, string[]>;

export interface Translated {
  /** The language and the translated text. */
  key: string;
  original: string;
  path: string;
}

export function translationsOf(payload: unknown): Translated[] {
  const view = asBuiltIn(payload);
  if (!view) return [];
  const [originalLang] = languagesOf(view);
  return inspectView(bindPayload(view)).texts.flatMap((entry) => {
    if (entry.isFromApp) return [];
    const texts = byLanguage(entry.value, originalLang);
    const original = texts.get(originalLang) ?? "";
    return [...texts]
      .filter(([lang]) => lang !== originalLang)
      .map(([lang, text]) => ({ key: `${lang}:${text}`, original, path: textPath(entry, lang, originalLang) }));
  });
}

/** Returns the sources after an edit that resulted in `payload`. A new or edited translation is up to date. */
export function trackSources(before: Sources, payload: unknown): Sources {
  // JSON that is being typed is often invalid.
  if (!asBuiltIn(payload)) return before;
  const sources: Sources = {};
  for (const { key, original } of translationsOf(payload)) sources[key] = [...(sources[key] ?? []), original];
  for (const [key, originals] of Object.entries(sources)) {
    const earlier = before[key] ?? [];
    // A duplicated question shares its translations with the first one, whose original stays.
    const isCopyRewritten =
      new Set(earlier).size < earlier.length && originals.some((original) => !earlier.includes(original));
    if (isCopyRewritten || earlier.some((original) => !originals.includes(original))) sources[key] = earlier;
  }
  return sources;
}

/** Returns the translations of `payload` that any of the records has for another original. */
export function findOutdated(payload: unknown, records: Sources[]): Translated[] {
  const current = records.map((sources) => trackSources(sources, payload));
  return translationsOf(payload).filter(({ key, original }) =>
    current.some((sources) => !sources[key]?.includes(original)),
  );
}
