// The numbers that the trend plots and the split compares.

import type { Campaign } from "@/api/types";
import { languageName } from "@/features/content/payload";
import { recordedLabel } from "@/features/targeting/form";
import { formatNumber, NONE } from "@/lib/format";
import { formatPeriod, type Interval, periodOf, periodsBetween } from "./filters/dates";
import type { Selection } from "./filters/filter";
import { LANGUAGE, type ResultQuestion, VARIANT } from "./questions/model";
import { headlineOf, mainRating } from "./questions/score";
import { countsOf, type Group, type Measure, sum } from "./questions/view";
import { viewOf } from "./questions/viewOf";

export interface Metric extends Omit<Measure, "read"> {
  question?: ResultQuestion;
  /** The rows of a grid, if the metric is their average. */
  rows?: ResultQuestion[];
  /** The title of the question or grid. */
  subject?: string;
  read: (group: Group | undefined) => number | null;
  /** Returns the denominator of a share that is not of a question's answers. */
  sizeOf?: (group: Group | undefined) => number;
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
    subject: question.title,
    read: (group) => measure.read(countsOf(group, question)),
  }));
}

export function allMetrics(questions: ResultQuestion[]): Metric[] {
  const headline = headlineOf(questions);
  const grid = headline && headline.ratings.length > 1 ? [{ ...headline, id: "grid", rows: headline.ratings }] : [];
  return [RESPONSES, ...grid, ...questions.flatMap(metricsOf)];
}

/** Counts the answers, users or accounts from which a metric is computed. */
export function countAnswers(
  { sizeOf, domain, question, rows = question ? [question] : [] }: Metric,
  group: Group | undefined,
): number {
  if (sizeOf) return sizeOf(group);
  const counts = rows.map((row) => countsOf(group, row));
  // Only scores and shares have a domain, and only they are weighted. An account counts once for all rows of a grid.
  if (domain && group?.units != null) return Math.max(0, ...counts.map(({ units }) => units ?? 0));
  return sum(counts.map(({ count }) => count));
}

/** Names the denominator of a share. */
export function basisOf({ basis }: Metric, groups: Group[]): string | undefined {
  return basis === "answers" && groups.some(({ units }) => units != null) ? "accounts" : basis;
}

/** Returns the metric with this ID. The default is the main score, or else the first metric. */
export function findMetric(id: string | null, questions: ResultQuestion[], all = allMetrics(questions)): Metric {
  const rating = mainRating(questions);
  return (
    all.find((metric) => metric.id === id) ?? all.find(({ question, rows }) => rows || question === rating) ?? RESPONSES
  );
}

export function formatMetric({ read, format }: Metric, group: Group | undefined): string {
  const value = read(group);
  return value === null ? NONE : format(value);
}

export const splitName = ({ key }: ResultQuestion): string => `answer.${key}`;

export const splitQuestion = (by: string, questions: ResultQuestion[]): ResultQuestion | undefined =>
  questions.find((question) => splitName(question) === by);

export function splitLabel(by: string, questions: ResultQuestion[] = []): string {
  if (by === LANGUAGE) return "Language";
  return by === VARIANT ? "Variant" : (splitQuestion(by, questions)?.title ?? recordedLabel(by));
}

export function valueLabel(value: Group["value"], by: string, questions: ResultQuestion[] = []): string {
  const question = splitQuestion(by, questions);
  if (value == null) return question ? "(no answer)" : "(not set)";
  if (question && "choices" in question) return question.choices.find(({ key }) => key === value)?.text ?? value;
  return (by === LANGUAGE ? languageName(value) : value) || "(empty)";
}

/** Returns the values of a split, starting with the one that has the most responses. */
export function valuesBySize(groups: Group[]): Group["value"][] {
  const sizes = new Map<Group["value"], number>();
  for (const { value, responses } of groups) sizes.set(value, (sizes.get(value) ?? 0) + responses);
  return [...sizes].sort((a, b) => b[1] - a[1]).map(([value]) => value);
}

/** The first and last millisecond of a span. */
export type Span = { from: number; to: number };

/** Returns when the campaign could collect responses. If the time of its end is unknown, `to` is its start. */
export function activeTime({ created_at, starts_at, ends_at, ended_by, state }: Campaign, now: number): Span {
  const from = Math.max(created_at, starts_at ?? 0);
  if (state !== "ended") return { from, to: now };
  return { from, to: ended_by === "ends_at" && ends_at ? ends_at - 1 : from };
}

/** Returns the part of the date range in which the campaign was active. */
export function trendSpan(campaign: Campaign, { from = 0, to = Infinity }: Selection, now: number): Span {
  const active = activeTime(campaign, now);
  return { from: Math.max(active.from, from), to: Math.min(active.to, to - 1) };
}

export type TrendRow = { period: string; label: string; groups: (Group | undefined)[] };

/** Arranges groups in one row per period, with one entry per value. The rows cover the groups and all of `span`. */
export function trendRows(groups: Group[], values: Group["value"][], interval: Interval, span: Span): TrendRow[] {
  const ends = span.from <= span.to ? [span.from, span.to].map((ms) => periodOf(ms, interval)) : [];
  const periods = [...ends, ...groups.flatMap(({ period }) => period ?? [])].sort();
  const byKey = new Map(groups.map((group) => [JSON.stringify([group.period, group.value]), group]));
  return periodsBetween(periods[0] ?? "", periods.at(-1) ?? "", interval).map((period) => ({
    period,
    label: formatPeriod(period, interval),
    groups: values.map((value) => byKey.get(JSON.stringify([period, value]))),
  }));
}
