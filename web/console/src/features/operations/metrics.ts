// Derives rates and latencies from the nodes' cumulative counters and histograms.

import type { Schemas } from "@/api/types";
import { formatNumber, NONE } from "@/lib/format";

/** One reading of a node's metrics. */
export type Sample = Schemas["NodeFiguresAnswer"];

const SAMPLES_KEPT_MS = 60_000;
const RATE_WINDOW_MS = 3000;

export const sum = (values: number[]): number => values.reduce((total, value) => total + value, 0);

export const publishCount = (sample: Sample): number => sum(Object.values(sample.counts.publishes));
export const offerCount = (sample: Sample): number => sample.counts.offers;
export const ackCount = (sample: Sample): number => sample.counts.acks.confirm ?? 0;
export const connectionCount = (sample: Sample): number => sum(Object.values(sample.connections));
export const diskUsage = ({ disk }: Sample): number | null =>
  disk?.all_bytes ? 1 - disk.free_bytes / disk.all_bytes : null;
export const linkTo = (sample: Sample, name: string): Schemas["LinkAnswer"] | undefined =>
  sample.links.find((link) => link.node === name);

/** Keeps one minute of samples, oldest first. A restart resets the counters, so it discards the earlier samples. */
export function appendSample(samples: Sample[], next: Sample): Sample[] {
  if (samples.some(({ up_ms }) => up_ms > next.up_ms)) return [next];
  return [...samples.filter(({ up_ms }) => up_ms < next.up_ms && next.up_ms - up_ms <= SAMPLES_KEPT_MS), next];
}

/** Returns the samples at both ends of the latest `windowMs`, or of as much of it as was recorded. */
function windowEnds(samples: Sample[], windowMs: number): [Sample, Sample] | null {
  const [first, last] = [samples[0], samples.at(-1)];
  if (!first || !last || first === last) return null;
  return [samples.findLast(({ up_ms }) => last.up_ms - up_ms >= windowMs) ?? first, last];
}

/** Returns how much a counter grew in the last minute. */
export function increase(samples: Sample[], read: (sample: Sample) => number): number {
  const ends = windowEnds(samples, SAMPLES_KEPT_MS);
  return ends ? Math.max(0, read(ends[1]) - read(ends[0])) : 0;
}

export function ratePerSecond(samples: Sample[], read: (sample: Sample) => number): number | null {
  const ends = windowEnds(samples, RATE_WINDOW_MS);
  return ends && (increase(ends, read) * 1000) / (ends[1].up_ms - ends[0].up_ms);
}

/** Returns how much each bucket of a histogram grew. */
export function recentBuckets(
  samples: Sample[],
  read: (sample: Sample) => number[],
  windowMs = SAMPLES_KEPT_MS,
): number[] {
  const [before = [], after = []] = windowEnds(samples, windowMs)?.map(read) ?? [];
  return after.map((count, index) => Math.max(0, count - (before[index] ?? 0)));
}

/** Interpolates a quantile of several histograms together. Values above the last bound count as that bound. */
export function quantile(histograms: number[][], bounds: number[], share: number): number | null {
  let remaining = share * sum(histograms.flat());
  if (remaining === 0) return null;
  let lower = 0;
  for (const [index, upper] of bounds.entries()) {
    const count = sum(histograms.map((buckets) => buckets[index] ?? 0));
    if (count >= remaining) return lower + ((upper - lower) * remaining) / count;
    remaining -= count;
    lower = upper;
  }
  return lower;
}

export function formatLatency(seconds: number | null | undefined): string {
  if (seconds == null) return NONE;
  return seconds >= 1 ? `${formatNumber(seconds)} s` : `${Number((seconds * 1000).toPrecision(2))} ms`;
}
