/**
 * Matches language tags.
 */

/** Some servers write `de_DE`. */
export const tagOf = (lang: string): string => lang.replace(/_/g, "-");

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
  if (text.language !== reader.language || text.script !== reader.script) return prefixLength;
  return (text.region === reader.region ? 200 : 100) + prefixLength;
}

/** Returns the best of `known` for the first of the `preferred` languages that has a match. */
export function chooseLanguage(known: readonly string[], preferred: readonly string[]): string | undefined {
  for (const language of preferred) {
    const ratings = known.map((one) => rate(tagOf(one).toLowerCase(), tagOf(language).toLowerCase()));
    const best = Math.max(0, ...ratings);
    if (best) return known[ratings.indexOf(best)];
  }
  return undefined;
}
