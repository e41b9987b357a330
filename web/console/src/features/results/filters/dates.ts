// Date ranges and periods. All days are in UTC, like the node's summaries.

export const DAY_MS = 86_400_000;
export const INTERVALS = { day: "Day", week: "Week", month: "Month", quarter: "Quarter" };
export type Interval = keyof typeof INTERVALS;

/** The first and last day as `YYYY-MM-DD`. An empty string leaves that end open. */
export interface Days {
  from: string;
  to: string;
}

export const dayOf = (ms: number): string => new Date(ms).toISOString().slice(0, 10);

function lastDays(now: number, count: number): Days {
  return { from: dayOf(now - (count - 1) * DAY_MS), to: dayOf(now) };
}

/** Returns the calendar period of `length` months that is `offset` periods after the current one. */
function months(now: number, length: number, offset: number): Days {
  const year = new Date(now).getUTCFullYear();
  const first = (Math.floor(new Date(now).getUTCMonth() / length) + offset) * length;
  return { from: dayOf(Date.UTC(year, first)), to: dayOf(Date.UTC(year, first + length, 0)) };
}

export const PRESETS: { id: string; label: string; days: (now: number) => Days }[] = [
  { id: "", label: "All time", days: () => ({ from: "", to: "" }) },
  ...[7, 30, 90].map((count) => ({
    id: `${count}d`,
    label: `Last ${count} days`,
    days: (now: number) => lastDays(now, count),
  })),
  ...Object.entries({ month: 1, quarter: 3, year: 12 }).flatMap(([unit, length]) => [
    { id: `this-${unit}`, label: `This ${unit}`, days: (now: number) => months(now, length, 0) },
    { id: `last-${unit}`, label: `Last ${unit}`, days: (now: number) => months(now, length, -1) },
  ]),
];

/** Returns the node's name for the period that contains `ms`. */
export function periodOf(ms: number, interval: Interval): string {
  const date = new Date(ms);
  switch (interval) {
    case "day":
      return dayOf(ms);
    case "week": {
      // An ISO week belongs to the year of its Thursday.
      const thursday = ms + (4 - (date.getUTCDay() || 7)) * DAY_MS;
      const year = new Date(thursday).getUTCFullYear();
      const week = Math.floor((thursday - Date.UTC(year)) / (7 * DAY_MS)) + 1;
      return `${year}-W${String(week).padStart(2, "0")}`;
    }
    case "month":
      return dayOf(ms).slice(0, 7);
    case "quarter":
      return `${date.getUTCFullYear()}-Q${Math.floor(date.getUTCMonth() / 3) + 1}`;
  }
}

/** Lists all periods from `first` to `last`, because a summary omits those without responses. */
export function periodsBetween(first: string, last: string, interval: Interval): string[] {
  const periods = new Set<string>();
  const end = Date.UTC(Number.parseInt(last, 10) + 1);
  for (let ms = Date.UTC(Number.parseInt(first, 10)); ms < end; ms += DAY_MS) periods.add(periodOf(ms, interval));
  return [...periods].filter((period) => first <= period && period <= last);
}

const dayFormat = new Intl.DateTimeFormat("en-GB", { timeZone: "UTC", dateStyle: "medium" });

/** `15 Jan 2027`, `W03 2027`, `Jan 2027` or `Q1 2027` */
export function formatPeriod(period: string, interval: Interval): string {
  if (interval === "week" || interval === "quarter") return period.split("-").reverse().join(" ");
  const day = dayFormat.format(Date.parse(period));
  return interval === "day" ? day : day.replace("1 ", "");
}

/** `1 Apr 2027 to 30 Jun 2027 (UTC)`. Both days must be valid or empty. */
export function describeDays({ from, to }: Days): string {
  const [first, last] = [from, to].map((day) => day && formatPeriod(day, "day"));
  if (!first) return last ? `Up to ${last} (UTC)` : "All time";
  return last ? `${first} to ${last} (UTC)` : `From ${first} (UTC)`;
}

const shortDayFormat = new Intl.DateTimeFormat("en-GB", { timeZone: "UTC", day: "numeric", month: "short" });

/** `1 Apr – 30 Jun`, with years unless both times are in the current year. */
export function formatDays(first: number, last: number): string {
  const isThisYear = new Date(first).getUTCFullYear() === new Date().getUTCFullYear();
  return (isThisYear ? shortDayFormat : dayFormat).formatRange(first, last);
}

/** Chooses an interval that gives a readable number of points. */
export function intervalFor(spanMs: number): Interval {
  if (spanMs <= 35 * DAY_MS) return "day";
  return spanMs <= 120 * DAY_MS ? "week" : "month";
}
