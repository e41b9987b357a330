/**
 * Parses numbers as users type them. `<input type="number">` cannot do this: it silently drops the separators that the
 * browser's own locale does not use, so `1,5` becomes `15`.
 */

const DIGIT = /\p{Nd}/u;

/** An integer in groups of three digits, or in the Indian grouping. All groups use the same separator. */
const GROUPED = /^[1-9]\d{0,2}(\D)(\d{3}\1)*\d{3}$|^[1-9]\d?(,\d\d)+,\d{3}$/;

/** The separator can mark decimals or thousands. */
const AMBIGUOUS = /^[1-9]\d{0,2}[.,]\d{3}$/;

/** Unicode encodes the digits of each script as a run from 0 to 9. */
function digitValue(digit: string): string {
  const code = digit.codePointAt(0) as number;
  let offset = 0;
  while (DIGIT.test(String.fromCodePoint(code - offset - 1))) offset++;
  return `${offset % 10}`;
}

/** Splits the text into its sign and the rest, with ASCII digits. Marks that can only group digits become spaces. */
function normalize(text: string): readonly [sign: string, body: string] {
  const plain = text
    .replace(/\p{Cf}/gu, "")
    .trim()
    .replace(/\p{Nd}/gu, digitValue)
    .replace(/[，،]/g, ",")
    .replace(/．/g, ".")
    .replace(/[\s'’٬]/g, " ");
  return [/^[-−–－]/.test(plain) ? "-" : "", plain.replace(/^[-−–－+＋] ?/, "")];
}

function decimalMark(lang: string): string {
  try {
    return (1.5).toLocaleString(lang, { numberingSystem: "latn" } as Intl.NumberFormatOptions).charAt(1);
  } catch {
    // The page's `lang` is not a valid language tag.
    return ".";
  }
}

/**
 * Returns the number with ASCII digits, a decimal point and no grouping, or `undefined` if the text is not clearly one
 * number. `1,234` is accepted only if every language in `langs` uses that separator for decimals.
 */
export function parseNumber(text: string, langs: readonly string[]): string | undefined {
  const [sign, body] = normalize(text);
  if (AMBIGUOUS.test(body)) {
    return langs.every((lang) => body.includes(decimalMark(lang))) ? sign + body.replace(",", ".") : undefined;
  }
  if (!body.includes("٫") && GROUPED.test(body)) return sign + body.replace(/\D/g, "");
  const [, whole = "", mark = "", fraction = ""] = /^([\d., ]*?)(?:([.,٫])(\d*))?$/.exec(body) ?? [];
  const isValid = /^\d*$/.test(whole) ? whole || fraction : GROUPED.test(whole) && !whole.includes(mark);
  return isValid ? `${sign}${whole.replace(/\D/g, "") || 0}${fraction && `.${fraction}`}` : undefined;
}

/** Formats a result of `parseNumber` for the first language, so that it parses to the same value again. */
export function formatNumber(number: string, langs: readonly [string, ...string[]]): string {
  const text = number.replace(".", decimalMark(langs[0]));
  return parseNumber(text, langs) || !AMBIGUOUS.test(normalize(text)[1]) ? text : `${text}0`;
}

/** Two valid spellings to suggest for rejected text. If the text is ambiguous, they are its two readings. */
export function suggestNumbers(text: string, lang: string): readonly [integer: string, decimal: string] {
  const [sign, body] = normalize(text);
  if (!AMBIGUOUS.test(body)) return ["1500", `1${decimalMark(lang)}5`];
  return [sign + body.replace(/\D/, ""), sign + (body.endsWith("0") ? body.replace(/[.,]?0+$/, "") : `${body}0`)];
}
