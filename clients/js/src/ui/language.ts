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

/** Rates how well a text in `known` suits a reader of `wanted`. The script counts most, then the region. */
function rate(known: string, wanted: string): number {
  const text = expand(known);
  const reader = expand(wanted);
  const prefixLength = `${wanted}-`.startsWith(`${known}-`) ? known.length : 0;
  if (text.language !== reader.language || text.script !== reader.script) return prefixLength;
  return (text.region === reader.region ? 200 : 100) + prefixLength;
}

/** Returns the best of `known` for the first of the `wanted` languages that has a match. */
export function chooseLanguage(known: readonly string[], wanted: readonly string[]): string | undefined {
  for (const want of wanted) {
    const ratings = known.map((one) => rate(tagOf(one).toLowerCase(), tagOf(want).toLowerCase()));
    const best = Math.max(0, ...ratings);
    if (best) return known[ratings.indexOf(best)];
  }
  return undefined;
}
