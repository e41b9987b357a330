// The interface between the question types and the results page.

import type { ReactNode } from "react";
import type { Schemas } from "@/api/types";
import { formatPercent, plural } from "@/lib/format";
import type { Condition } from "../filters/filter";
import { own, type ResultQuestion } from "./model";

export type Counts = Schemas["QuestionSummary"];
export type Group = Schemas["SummaryGroup"];

/** A number that the trend plots and the split compares. */
export interface Measure {
  id: string;
  label: string;
  read: (counts: Counts) => number | null;
  format: (value: number) => string;
  domain?: [number, number];
  /** The denominator of a share. */
  basis?: string;
}

export interface CardContext {
  /** The data of the newest responses. Empty if the Comments card shows the answers. */
  latest: Record<string, unknown>[];
  /** How often the campaign was shown, or null if responses are filtered out or were removed. */
  shown: number | null;
}

export interface QuestionView {
  conditions: Condition[];
  measures: Measure[];
  /** Renders the body of the question's card. */
  render: (counts: Counts, context: CardContext) => ReactNode;
}

export function countsOf(group: Group | undefined, { key }: ResultQuestion): Counts {
  return own(group?.questions, key) ?? { count: 0, invalid: 0, counts: {} };
}

export const sum = (numbers: number[]): number => numbers.reduce((total, number) => total + number, 0);
export const countOf = ({ counts }: Counts, keys: string[]): number => sum(keys.map((key) => own(counts, key) ?? 0));

/** Returns the denominator of a question's shares: its accounts if each counts once, or else its answers. */
export const totalWeight = ({ units, count }: Counts): number => units ?? count;

/** Returns the part of `totalWeight` that selected one of `keys`. */
export function weightOf(counts: Counts, keys: string[]): number {
  const { shares } = counts;
  return shares ? totalWeight(counts) * sum(keys.map((key) => own(shares, key) ?? 0)) : countOf(counts, keys);
}

/** Formats the number of valid answers, as in `8 answers from 3 accounts`. */
export function describeAnswers({ count, units }: Counts, noun = "answer"): string {
  return plural(count, noun) + (units ? ` from ${plural(units, "account")}` : "");
}

/** Measures the share of valid answers that are one of `keys`. */
export function shareMeasure(label: string, keys: string[]): Measure {
  const read = (counts: Counts): number | null =>
    counts.count > 0 ? weightOf(counts, keys) / totalWeight(counts) : null;
  return { id: keys.join("-"), label, read, format: formatPercent, domain: [0, 1], basis: "answers" };
}
