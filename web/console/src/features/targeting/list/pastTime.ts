// Reads the past times in a column of an export. The CLI has the same rules in src/cli/input/past_time.rs.
// `Date.parse` is not used, because it guesses, and differs between browsers.

export type DateOrder = "day-first" | "month-first";

const MONTHS = "january february march april may june july august september october november december".split(" ");
/** The offsets of unambiguous zone abbreviations, in hours. */
const ZONES = new Map(
  Object.entries({
    cet: 1,
    cest: 2,
    eet: 2,
    eest: 3,
    est: -5,
    edt: -4,
    cdt: -5,
    mst: -7,
    mdt: -6,
    pst: -8,
    pdt: -7,
    jst: 9,
    aest: 10,
    aedt: 11,
  }),
);
const HOUR_MS = 3_600_000;

/** In seconds, milliseconds or microseconds. */
const UNIX_TIME = /^(\d{10}|\d{13}|\d{16})(?:[.,](\d*))?$/;
const EITHER_ORDER = /^(\d\d?)[/-](\d\d?)[/-](\d{4}|\d\d)(?!\d)/;
/** Weekdays, and the extra words in `3rd of December`. */
const FILLER = /^(mon|tue|wed|thu|fri|sat|sun)[a-z]*[,. ]+|(?<=\d)(st|nd|rd|th)\b( of)?/g;
const DATES = [
  /^(?<year>\d{4})(?<month>\d\d)(?<day>\d\d)(?!\d)/,
  /^(?<year>\d{4})[-/. ]+(?<month>\d\d?|[a-z]{3,})[-/. ]+(?<day>\d\d?)(?!\d)/,
  /^(?<day>\d\d?)[-/.](?<month>\d\d?|[a-z]{3})[-/.](?<year>\d{4}|\d\d)(?![\d:])/,
  /^(?<day>\d\d?)\. (?<month>\d\d?)\. (?<year>\d{4})(?!\d)/,
  /^(?<day>\d\d?)[-/. ]*(?<month>[a-z]{3,})[-/., ]*(?<year>\d{4})(?!\d)/,
  /^(?<month>[a-z]{3,})[-/. ]*(?<day>\d\d?)[-/., ]+(?<year>\d{4})(?!\d)/,
];
const CLOCK =
  /^[, ]*(?:(?:at |t)?(\d\d?)(?:[:.]?(\d\d)(?::?(\d\d)(?:[.,](\d+))?)?|(?= ?[ap]\.?m)) ?(?:([ap])\.?m\b\.?)?)?[, ]*(.*)$/;
const OFFSET = /^(?:z|(?:utc|gmt)? ?(?:([+-])([01]?\d)(?::?([0-5]\d))?(?: [a-z]+| ?[[(].*[\])])?)?)$/;

const normalize = (cell: string): string =>
  cell
    .normalize("NFKC")
    .replace(/[\u2010-\u2013\u2212]/g, "-")
    .replace(/\s+/g, " ")
    .trim()
    .toLowerCase();

/** Returns the order that the cells prove, or any order if it does not matter. Otherwise returns an ambiguous cell. */
export function detectOrder(cells: string[]): { order?: DateOrder; ambiguous?: string } {
  const proofs = new Map<DateOrder, string>();
  let ambiguous: string | undefined;
  for (const cell of cells) {
    const [, first = 0, second = 0, year = 0] = EITHER_ORDER.exec(normalize(cell))?.map(Number) ?? [];
    const lower = Math.min(first, second);
    if (first === second || lower < 1 || lower > 12 || Math.max(first, second) > 31) continue;
    if (second > 12) proofs.set("month-first", cell);
    // `26/12/03` proves nothing, because it may start with the year.
    else if (first > 12 && year > 99) proofs.set("day-first", cell);
    else ambiguous ??= cell;
  }
  if (proofs.size === 1) return { order: [...proofs.keys()][0] };
  ambiguous ??= proofs.get("month-first");
  return ambiguous ? { ambiguous } : { order: "day-first" };
}

/** Returns the time in a cell, or the reason why it has none. A time without a zone is in UTC. */
export function readPastTime(cell: string, order: DateOrder, now: number): number | string {
  const at = readTime(normalize(cell), order);
  if (Number.isNaN(at) || at < 0) return "is not a valid date. Write it like 2026-12-03 or 2026-12-03 14:05 +01:00.";
  return at > now ? "is in the future." : at;
}

function readTime(cell: string, order: DateOrder): number {
  const unix = UNIX_TIME.exec(cell);
  if (unix) return Number(`${unix[1]}${unix[2] ?? ""}000`.slice(0, 13));
  const text = cell.replace(EITHER_ORDER, order === "day-first" ? "$1.$2.$3" : "$2.$1.$3").replace(FILLER, "");
  const date = DATES.find((pattern) => pattern.test(text))?.exec(text);
  // `detectOrder` ignores a date like `Thu 03/12/2026`, so its order is unknown.
  if (!date?.groups || EITHER_ORDER.test(text)) return NaN;
  const [, hour = "0", minute = "0", second = "0", fraction = "", half, zone = ""] =
    CLOCK.exec(text.slice(date[0].length)) ?? [];
  if (Number(hour) > (half ? 12 : 23) || Number(minute) > 59 || Number(second) > 60) return NaN;
  const hours = half ? (Number(hour) % 12) + (half === "p" ? 12 : 0) : Number(hour);
  const clockMs = Date.UTC(1970, 0, 1, hours, Number(minute), Number(second), Number(`${fraction}000`.slice(0, 3)));
  return toUtc(startOfDay(date.groups) + clockMs, zone);
}

function startOfDay({ year = "", month = "", day }: Record<string, string>): number {
  const index = Number(month) ? Number(month) - 1 : MONTHS.findIndex((name) => name.startsWith(month));
  const start = new Date(0).setUTCFullYear(Number(year.padStart(4, "20")), index, Number(day));
  return new Date(start).getUTCMonth() === index ? start : NaN;
}

/** Converts a time on the clocks of `zone`. */
function toUtc(local: number, zone: string): number {
  if (!zone.includes("/") || OFFSET.test(zone)) return local - offsetMs(zone);
  try {
    return local - namedOffsetMs(zone, local - namedOffsetMs(zone, local));
  } catch {
    // The zone is unknown.
    return NaN;
  }
}

function offsetMs(zone: string): number {
  const [match, sign, hours = 0, minutes = 0] = OFFSET.exec(zone) ?? [];
  if (match === undefined) return (ZONES.get(zone) ?? NaN) * HOUR_MS;
  return (sign === "-" ? -1 : 1) * (Number(hours) * HOUR_MS + Number(minutes) * 60_000);
}

/** Creating a format for each row would take seconds. */
const zoneFormats = new Map<string, Intl.DateTimeFormat>();

function namedOffsetMs(timeZone: string, at: number): number {
  const format = zoneFormats.get(timeZone) ?? new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" });
  zoneFormats.set(timeZone, format);
  return offsetMs(normalize(format.format(at)).replace(/.*gmt/, ""));
}
