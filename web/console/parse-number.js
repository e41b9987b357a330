// Parses numbers with digit groups, a decimal point or comma, and suffixes such as `k`.

import { AmbiguousInput, InputError, normalize } from "./parse-input.js";

/** The power of ten of each suffix. */
const SUFFIXES = new Map(Object.entries({ k: 3, thousand: 3, m: 6, mio: 6, million: 6, millions: 6, billion: 9 }));
const NUMBER = /^([+-]?)([.,]?\d(?:[\d.,'’_ ]*\d)?)(?:e([+-]?\d{1,3})| ?([a-z]+))?$/i;
const PLAIN = /^(\d*)(?:[.,](\d+))?$/;
/** Groups of three digits, or the Indian grouping, with an optional fraction after a different separator. */
const GROUPED = /^([1-9]\d{0,2}([.,'’_ ])(?:(?:\d{3}\2)*|(?:\d{2}\2)+)\d{3})(?:(?!\2)[.,](\d+))?$/;
/** One point or comma before three digits can be a group separator or a decimal mark. */
const GROUP_OR_FRACTION = /^[1-9]\d{0,2}(?!,000)[.,]\d{3}$/;

/**
 * Parses a number that may have a fraction.
 * @param {string} text
 */
export function parseDecimal(text) {
  return parse(text, true);
}

/**
 * Parses a whole number. A fraction is not valid here, so `1,500` and `1.500` both mean 1500.
 * @param {string} text
 */
export function parseWhole(text) {
  const value = parse(text, false);
  if (!Number.isInteger(value)) throw new InputError(`“${text.trim()}” is not a whole number`);
  return value;
}

/**
 * @param {string} text
 * @param {boolean} allowsFraction
 */
function parse(text, allowsFraction) {
  const clean = normalize(text);
  const [, sign, digits = "", exponent, suffix] = NUMBER.exec(clean) ?? [];
  const power = suffix ? SUFFIXES.get(suffix.toLowerCase()) : Number(exponent ?? 0);
  const grouped = GROUPED.exec(digits);
  const plain = PLAIN.exec(digits);
  if (digits === "" || power === undefined || !(grouped || plain)) {
    throw new InputError(clean === "" ? "enter a number" : `“${clean}” is not a number`);
  }
  if ((allowsFraction || power !== 0) && GROUP_OR_FRACTION.test(digits)) {
    const [whole, fraction] = [digits.replace(/\D/, ""), Number(digits.replace(",", "."))];
    const fix = String(fraction).length === digits.length ? `${fraction}0` : fraction;
    throw new AmbiguousInput(`“${digits}” can be a whole number or a decimal; write ${whole} or ${fix}`);
  }
  const [whole, fraction] = grouped ? [grouped[1].replace(/\D/g, ""), grouped[3]] : [plain?.[1], plain?.[2]];
  const value = Number(`${sign}${whole || 0}.${fraction ?? 0}e${power}`);
  if (Math.abs(value) > Number.MAX_SAFE_INTEGER) throw new InputError(`“${clean}” is too large`);
  // Adding zero turns -0 into 0.
  return value + 0;
}
