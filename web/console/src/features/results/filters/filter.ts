// Reads the filters from the URL: `range` or `from` and `to`, and one `filter=[name, operator, value]` per condition.

import { DAY_MS, type Days, dayOf, PRESETS } from "./dates";

export const TOPIC = "$topic";
/** The attribute that names the account in which a user is working. */
export const ACCOUNT = "account.id";

const toNumber = (text = ""): number => (text.trim() === "" ? Number.NaN : Number(text));

/** Each operator's condition in the node's format. */
const OPERATORS = {
  is: (value: string) => ({ $in: [value] }),
  not: (value: string) => ({ $nin: [value] }),
  contains: (value: string) => ({ $contains: value }),
  lacks: (value: string) => ({ $not: { $contains: value } }),
  min: (value: string) => ({ $gte: toNumber(value) }),
  max: (value: string) => ({ $lte: toNumber(value) }),
  between: (value: string) => ({ $gte: toNumber(value.split("-")[0]), $lte: toNumber(value.split("-")[1]) }),
  set: () => ({ $exists: true }),
  unset: () => ({ $exists: false }),
};

export type Filter = [name: string, operator: keyof typeof OPERATORS, value: string];

/** A condition that the user can pick. Without `value`, the user types one. */
export interface Condition {
  label: string;
  operator: Filter[1];
  value?: string;
}

/** The parameters that select responses in the HTTP API. */
export interface Selection {
  from?: number;
  to?: number;
  match?: string;
}

/** The parameters that select and weight the responses of a summary. */
export type WeightedSelection = Selection & { unit?: string };

export interface Filters {
  /** The ID of a preset, or `custom`. */
  range: string;
  days: Days;
  conditions: Filter[];
  isActive: boolean;
  /** If this is set, `selection` is incomplete and must not be used. */
  error: string | null;
  selection: Selection;
  /** The summary's `unit`, if scores and shares count each account once. */
  unit?: string;
}

/** Returns the name of a filter that matches if one of these answers does. */
export const anyOf = (names: string[]): string => names.join(",");
export const namesIn = (name: string): string[] => name.split(/,(?=answer\.)/);

function toCondition([name, operator, value]: Filter): unknown {
  const $or = namesIn(name).map((one) => ({ [one]: OPERATORS[operator](value) }));
  return $or.length > 1 ? { $or } : $or[0];
}

/** Adds a filter to a selection from `readFilters`. */
export function narrow(selection: Selection, filter: Filter): Selection {
  const { $and = [] }: { $and?: unknown[] } = JSON.parse(selection.match ?? "{}");
  return { ...selection, match: JSON.stringify({ $and: [...$and, toCondition(filter)] }) };
}

function parseFilter(text: string): Filter | null {
  try {
    const parts: unknown = JSON.parse(text);
    if (!Array.isArray(parts) || parts.length !== 3 || parts.some((part) => typeof part !== "string")) return null;
    const [name, operator, value] = parts as Filter;
    if (!Object.hasOwn(OPERATORS, operator)) return null;
    return Object.values(OPERATORS[operator](value)).some(Number.isNaN) ? null : [name, operator, value];
  } catch {
    return null;
  }
}

function checkDays({ from, to }: Days): string | null {
  const isValid = (day: string): boolean => day === "" || (Date.parse(day) >= 0 && dayOf(Date.parse(day)) === day);
  if (!isValid(from) || !isValid(to)) return "Enter valid dates, in 1970 or later.";
  return from && to && from > to ? "The start date is after the end date." : null;
}

export function readFilters(params: URLSearchParams, now: number): Filters {
  const typed = { from: params.get("from") ?? "", to: params.get("to") ?? "" };
  const range = typed.from || typed.to ? "custom" : (params.get("range") ?? "");
  const preset = PRESETS.find(({ id }) => id === range);
  const days = preset?.days(now) ?? typed;
  const parsed = [...new Set(params.getAll("filter"))].map(parseFilter);
  const conditions = parsed.filter((filter) => filter !== null);
  const isBroken = parsed.includes(null) || (!preset && range !== "custom");
  const $and = conditions.map(toCondition);
  return {
    range,
    days,
    conditions,
    isActive: isBroken || conditions.length > 0 || days.from !== "" || days.to !== "",
    error: isBroken ? "This link has an invalid filter. Clear the filters to see the results." : checkDays(days),
    selection: {
      from: days.from ? Date.parse(days.from) : undefined,
      to: days.to ? Date.parse(days.to) + DAY_MS : undefined,
      match: $and.length > 0 ? JSON.stringify({ $and }) : undefined,
    },
    unit: params.get("unit") === ACCOUNT ? ACCOUNT : undefined,
  };
}
