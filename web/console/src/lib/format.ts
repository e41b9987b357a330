// Formats numbers, times and lists for display.

import prettyBytes from "pretty-bytes";

type Optional = number | null | undefined;

/** Shown in place of an unknown value. */
export const NONE = "–";

const isKnown = (value: Optional): value is number => Number.isFinite(value);

function numberFormat(options: Intl.NumberFormatOptions): (value: Optional) => string {
  const format = new Intl.NumberFormat("en", options);
  return (value) => (isKnown(value) ? format.format(value) : NONE);
}

function timeFormat(options: Intl.DateTimeFormatOptions): (ms: Optional) => string {
  const format = new Intl.DateTimeFormat("en-GB", options);
  return (ms) => (isKnown(ms) && !Number.isNaN(new Date(ms).getTime()) ? format.format(ms) : NONE);
}

/** `1,234,567` or `4.2` */
export const formatNumber = numberFormat({ maximumFractionDigits: 1 });
/** Formats a share from 0 to 1, as in `12%`. */
export const formatPercent = numberFormat({ style: "percent" });
/** `14:02:11` */
export const formatTime = timeFormat({ timeStyle: "medium" });
/** `23 Nov 2026` */
export const formatDate = timeFormat({ dateStyle: "medium" });
/** `23 Nov 2026, 14:02` */
export const formatDateTime = timeFormat({ dateStyle: "medium", timeStyle: "short" });
/** `23 Nov 2026, 14:02:11` */
export const formatTimestamp = timeFormat({ dateStyle: "medium", timeStyle: "medium" });

const utcDateTime = timeFormat({ timeZone: "UTC", dateStyle: "medium", timeStyle: "short" });

/** `15 Jan 2027` */
export const formatUtcDate = timeFormat({ timeZone: "UTC", dateStyle: "medium" });
/** `15 Jan 2027, 14:02 UTC` */
export const formatUtcDateTime = (ms: Optional): string => (isKnown(ms) ? `${utcDateTime(ms)} UTC` : NONE);

/** The formats of one time zone. Results use UTC, like their date ranges, and all other pages use local time. */
export interface Zone {
  date: (ms: number) => string;
  dateTime: (ms: number) => string;
}

export const LOCAL_ZONE: Zone = { date: formatDate, dateTime: formatDateTime };
export const UTC_ZONE: Zone = { date: (ms) => `${formatUtcDate(ms)} (UTC)`, dateTime: formatUtcDateTime };

/** `3.45 kB` */
export const formatBytes = (bytes: Optional): string => (isKnown(bytes) ? prettyBytes(bytes) : NONE);

/** Formats a length of time in its two largest units, as in `3 min 20 s`. */
export function formatElapsed(ms: Optional): string {
  if (!isKnown(ms)) return NONE;
  const seconds = Math.max(0, Math.round(ms / 1000));
  const counts = [seconds / 86_400, (seconds / 3600) % 24, (seconds / 60) % 60, seconds % 60].map(Math.floor);
  const parts = counts.map((count, index) => (count > 0 ? `${count} ${["d", "h", "min", "s"][index]}` : ""));
  const first = parts.findIndex(Boolean);
  return first < 0 ? "0 s" : `${parts[first]} ${parts[first + 1] ?? ""}`.trim();
}

/** `a, b and c`. A list with more than `max` items ends in `and 5 more`. */
export function formatList(items: readonly string[], conjunction: "and" | "or" = "and", max = 6): string {
  const shown = items.length > max ? [...items.slice(0, max - 1), `${items.length - max + 1} more`] : items;
  return new Intl.ListFormat("en-GB", { type: conjunction === "or" ? "disjunction" : "conjunction" }).format(shown);
}

/** Replaces the middle of a text that has more than `max` characters with `…`. */
export function shorten(text: string, max: number): string {
  const characters = [...text];
  if (characters.length <= max) return text;
  const half = Math.floor((max - 1) / 2);
  return [...characters.slice(0, half), "…", ...characters.slice(-half)].join("");
}

/** `1 node`, `3 nodes` */
export function plural(count: number, one: string, many = `${one}s`): string {
  return `${formatNumber(count)} ${count === 1 ? one : many}`;
}

/** Turns an API name such as `in_progress` into `In progress`. */
export function humanize(name: string): string {
  return name.charAt(0).toUpperCase() + name.slice(1).replaceAll("_", " ");
}
