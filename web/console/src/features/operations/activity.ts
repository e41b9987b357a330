// The history behind the overview's charts.

import {
  ackCount,
  connectionCount,
  offerCount,
  publishCount,
  quantile,
  ratePerSecond,
  recentBuckets,
  type Sample,
  sum,
} from "./metrics";

export const POINT_INTERVAL_MS = 2000;
/** Ten minutes. */
export const POINTS_MAX = 300;
/** After a longer pause in polling, the time in between counts as unobserved. */
export const GAP_MS = 20_000;
const LATENCY_WINDOW_MS = 10_000;

export type Metric =
  "publishes" | "offers" | "acks" | "confirmP50" | "confirmP99" | "commitP99" | "syncP99" | "connections";
export type Activity = Partial<Record<Metric, number | null>>;
export type ActivityPoint = Activity & { at: number };

/** Combines the samples of all nodes. */
export function measureActivity(nodes: Sample[][], bounds: number[]): Activity {
  if (nodes.length === 0) return {};
  function rate(read: (sample: Sample) => number): number | null {
    const rates = nodes.flatMap((samples) => ratePerSecond(samples, read) ?? []);
    return rates.length > 0 ? sum(rates) : null;
  }
  function latency(name: keyof Sample["times"], share: number): number | null {
    const histograms = nodes.map((samples) => recentBuckets(samples, ({ times }) => times[name], LATENCY_WINDOW_MS));
    return quantile(histograms, bounds, share);
  }
  return {
    publishes: rate(publishCount),
    offers: rate(offerCount),
    acks: rate(ackCount),
    confirmP50: latency("confirm", 0.5),
    confirmP99: latency("confirm", 0.99),
    commitP99: latency("commit", 0.99),
    syncP99: latency("log_sync", 0.99),
    connections: sum(nodes.flatMap((samples) => samples.slice(-1)).map(connectionCount)),
  };
}

/** Keeps the points evenly spaced. A measurement fills the intervals since the previous one, unless they are a gap. */
export function appendActivity(points: ActivityPoint[], activity: Activity, now: number): ActivityPoint[] {
  const end = now - (now % POINT_INTERVAL_MS);
  const start = end - POINTS_MAX * POINT_INTERVAL_MS;
  const result = points.filter(({ at }) => at > start && at < end);
  const previous = result.at(-1)?.at ?? end;
  const filler = end - previous > GAP_MS ? {} : activity;
  for (let at = previous + POINT_INTERVAL_MS; at < end; at += POINT_INTERVAL_MS) result.push({ ...filler, at });
  return [...result, { ...activity, at: end }];
}
