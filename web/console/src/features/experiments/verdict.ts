// Describes an experiment's result in plain English. The node computes the statistics.

import { formatList, formatNumber, plural } from "@/lib/format";
import type { VariantResult } from "./queries";

/** The node compares two variants once each has this many users who converted, and as many who did not. */
const USERS_MIN = 10;

export interface NamedResult extends VariantResult {
  /** `variant b` or `the control group` */
  name: string;
}

export function describeVerdict(baseline: NamedResult, results: NamedResult[]): string {
  const clauses = results.flatMap(({ name, verdict, difference }) => {
    const points = plural(Math.abs(100 * (difference ?? 0)), "percentage point");
    return verdict === "better" || verdict === "worse" ? [`${name} converts ${verdict} by about ${points}`] : [];
  });
  if (clauses.length === 0) return `There is no clear difference from ${baseline.name} yet.`;
  return `Compared with ${baseline.name}, ${formatList(clauses, "and", Infinity)}.`;
}

/** Returns one sentence for each variant that keeps a comparison undecided. */
export function describeMissing(results: NamedResult[]): string[] {
  return results.flatMap(({ name, matured, matured_converted, interval, verdict }) => {
    const subject = name.charAt(0).toUpperCase() + name.slice(1);
    const [converted, others] = [USERS_MIN - matured_converted, USERS_MIN - (matured - matured_converted)];
    const needs = [
      ...(converted > 0 ? [plural(converted, "more user who converts", "more users who convert")] : []),
      ...(others > 0 ? [plural(others, "more user who does not convert", "more users who do not convert")] : []),
    ];
    if (needs.length > 0) return [`${subject} needs ${formatList(needs)}.`];
    if (!interval || verdict !== "undecided") return [];
    return [`${subject} needs more users: its difference could be anywhere from ${formatRange(interval)} points.`];
  });
}

/** Formats a difference of rates in percentage points, as in `+2.5`. */
export const formatPoints = (value: number): string => (value < 0 ? "−" : "+") + formatNumber(Math.abs(100 * value));
export const formatRange = (interval: number[]): string => interval.map(formatPoints).join(" to ");
