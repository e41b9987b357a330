/**
 * How long something lives, from the durations of a publish (CONTRACT §3). It reads no clock.
 */
const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const LONGEST = "366d";

function msOf(duration: string): number {
  const [, count, unit = ""] = /^(\d+)(ms|s|m|h|d)$/.exec(duration) ?? [];
  if (!count) throw new Error(`${JSON.stringify(duration)} is not a valid duration; hint: use a value such as "90s" or "24h"`);
  return Number(count) * (UNITS[unit] as number);
}

/** How long an engagement may be delivered, in ms. Throws where a node would refuse it. */
export function lifeOf({ window = "24h", ttl }: { readonly window?: string; readonly ttl?: string }): number {
  const ms = msOf(window === "forever" ? LONGEST : window);
  if (ms < 1_000 || ms > msOf(LONGEST)) throw new Error(`window must be between 1s and ${LONGEST}, or "forever"; got ${window}`);
  return Math.min(ms, ttl === undefined ? ms : msOf(ttl));
}
