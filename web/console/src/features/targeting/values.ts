// Converts the text of number, duration, time and list inputs to API values and back.

import { formatNumber, plural } from "@/lib/format";
import type { Problem } from "@/ui/Field";

/** The text of a number or date input that the browser cannot parse, and would report as empty. */
export const BAD_INPUT = "?";

/** Runs a parser. If it throws, adds the error to `problems` and returns undefined. */
export function tryParse<T>(problems: Problem[], path: string, parse: () => T): T | undefined {
  try {
    return parse();
  } catch (error) {
    problems.push({ path, message: error instanceof Error ? error.message : String(error) });
    return undefined;
  }
}

export function parseInteger(text: string, min: number, max = Infinity): number | undefined {
  if (text === "") return undefined;
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= min && value <= max) return value;
  const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${formatNumber(max)}`;
  throw new Error(`Enter a whole number ${range}.`);
}

export function parsePercent(text: string): number | undefined {
  if (text === "") return undefined;
  const value = Number(text);
  if (value >= 0 && value <= 100 && Number(value.toFixed(2)) === value) return value;
  throw new Error("Enter a number from 0 to 100, with at most two decimals.");
}

export const UNITS = [
  { symbol: "d", name: "day", ms: 86_400_000 },
  { symbol: "h", name: "hour", ms: 3_600_000 },
  { symbol: "m", name: "minute", ms: 60_000 },
  { symbol: "s", name: "second", ms: 1000 },
  { symbol: "ms", name: "millisecond", ms: 1 },
] as const;

/** Splits a duration such as `90d`. In a form, the amount can also be empty, a fraction or `BAD_INPUT`. */
export function splitDuration(text: string): { amount: string; unit: (typeof UNITS)[number] } {
  const unit = UNITS.findLast(({ symbol }) => text.endsWith(symbol));
  return unit ? { amount: text.slice(0, -unit.symbol.length), unit } : { amount: text, unit: UNITS[0] };
}

export function toMs(duration: string): number {
  const { amount, unit } = splitDuration(duration);
  return Math.round(Number(amount) * unit.ms);
}

const largestUnit = (ms: number): (typeof UNITS)[number] => UNITS.find((unit) => ms % unit.ms === 0) ?? UNITS[4];

/** `90 days` */
export function describeDuration(duration: string): string {
  const ms = toMs(duration);
  const unit = largestUnit(ms);
  return Number.isNaN(ms) ? duration : plural(ms / unit.ms, unit.name);
}

export function parseDuration(text: string, { min = "1s", max = "366d" } = {}): string | undefined {
  if (splitDuration(text).amount === "") return undefined;
  const ms = toMs(text);
  if (Number.isNaN(ms) || ms < 0) throw new Error("Enter a positive number.");
  if (ms < toMs(min)) throw new Error(`Enter at least ${describeDuration(min)}.`);
  if (ms > toMs(max)) throw new Error(`Enter at most ${describeDuration(max)}.`);
  const unit = largestUnit(ms);
  return /^\d+[a-z]+$/.test(text) ? text : `${ms / unit.ms}${unit.symbol}`;
}

/** Returns the value of a `datetime-local` input. */
export function toLocalTime(ms: number | null | undefined): string {
  if (!ms) return "";
  const shifted = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  return Number.isNaN(shifted.getTime()) ? BAD_INPUT : shifted.toISOString().slice(0, 16);
}

export function parseLocalTime(text: string): number | undefined {
  if (text === "") return undefined;
  const date = new Date(text);
  if (Number.isNaN(date.getTime())) throw new Error("Enter a complete date and time.");
  if (date.getFullYear() < 2001) throw new Error("Enter a year from 2001 on.");
  if (toLocalTime(date.getTime()) !== text) throw new Error("The clocks skip this time. Choose another one.");
  return date.getTime();
}

const QUOTED = /^"(?:[^"\\]|\\["\\bfnrt]|\\u[\da-f]{4})*"$/;

/** Quotes a value that would otherwise be trimmed, split or rejected. */
export const quote = (text: string): string =>
  /^$|^[\s<>=!≤≥]|\s$|[",;\p{Cc}]/u.test(text) ? JSON.stringify(text) : text;

export function unquote(text: string): string {
  if (QUOTED.test(text)) return JSON.parse(text);
  if (text.startsWith('"')) throw new Error("Add the closing quote.");
  if (/^([<>≤≥=]+\s*[-+.]?\d|!=)/.test(text)) {
    throw new Error("To compare, use a rule with an operator such as “is more than”. To match this text, quote it.");
  }
  return text;
}

export function parseList(text: string): string[] {
  const items = (text.match(/\s*"(?:[^"\\]|\\.)*"\s*(?=,|$)|[^,]+/g) ?? []).map((item) => item.trim()).filter(Boolean);
  if (items.length === 0 || items.some((item) => item.includes(";") && !QUOTED.test(item))) {
    throw new Error("Enter values separated by commas. Quote a value that has a comma or semicolon.");
  }
  return items.map(unquote);
}
