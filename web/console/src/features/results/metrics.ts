// The numbers that the trend plots and the split compares.

import { languageName } from "@/features/content/payload";
import { formatNumber, NONE } from "@/lib/format";
import { formatPeriod, type Interval, periodsBetween } from "./filters/dates";
import { LANGUAGE, type ResultQuestion, VARIANT } from "./questions/model";
import { mainRating } from "./questions/score";
import { countsOf, type Group, type Measure } from "./questions/view";
import { viewOf } from "./questions/viewOf";

export interface Metric extends Omit<Measure, "read"> {
  question?: ResultQuestion;
  read: (group: Group | undefined) => number | null;
}

export const RESPONSES: Metric = {
  id: "responses",
  label: "Responses",
  read: (group) => group?.responses ?? 0,
  format: formatNumber,
};

export function metricsOf(question: ResultQuestion): Metric[] {
  return viewOf(question).measures.map((measure) => ({
    ...measure,
    id: `${question.key}.${measure.id}`,
    question,
    read: (group) => measure.read(countsOf(group, question)),
  }));
}

/** Returns the metric with this ID. The default is the main score, or else the number of responses. */
export function findMetric(id: string | null, questions: ResultQuestion[]): Metric {
  const all = [RESPONSES, ...questions.flatMap(metricsOf)];
  const rating = mainRating(questions);
  return all.find((metric) => metric.id === id) ?? all.find(({ question }) => question === rating) ?? RESPONSES;
}

export function formatMetric({ read, format }: Metric, group: Group | undefined): string {
  const value = read(group);
  return value === null ? NONE : format(value);
}

export const splitLabel = (by: string): string => (by === LANGUAGE ? "Language" : by === VARIANT ? "Variant" : by);

export function valueLabel(value: Group["value"], by: string): string {
  if (value == null) return "(not set)";
  return (by === LANGUAGE ? languageName(value) : value) || "(empty)";
}

/** Returns the values of a split, starting with the one that has the most responses. */
export function valuesBySize(groups: Group[]): Group["value"][] {
  const sizes = new Map<Group["value"], number>();
  for (const { value, responses } of groups) sizes.set(value, (sizes.get(value) ?? 0) + responses);
  return [...sizes].sort((a, b) => b[1] - a[1]).map(([value]) => value);
}

export type TrendRow = { label: string; groups: (Group | undefined)[] };

/** Arranges groups in one row per period, with one entry per value. */
export function trendRows(groups: Group[], values: Group["value"][], interval: Interval): TrendRow[] {
  const byKey = new Map(groups.map((group) => [JSON.stringify([group.period, group.value]), group]));
  return periodsBetween(groups[0]?.period ?? "", groups.at(-1)?.period ?? "", interval).map((period) => ({
    label: formatPeriod(period, interval),
    groups: values.map((value) => byKey.get(JSON.stringify([period, value]))),
  }));
}
