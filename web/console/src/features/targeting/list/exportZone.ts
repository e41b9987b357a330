// The time zones in exports. The CLI has the same rules in src/cli/input/export_zone.rs.
//
// An hour hardly matters for a finish date. So an abbreviation is a fixed offset in every season, and a written offset
// wins over a name.

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

/** Offsets in minutes, with their abbreviations. */
const ABBREVIATIONS: [number, string[]][] = [
  [-600, ["hst"]],
  [-540, ["akst"]],
  [-480, ["pst", "akdt"]],
  [-420, ["mst", "pdt"]],
  [-360, ["cst", "mdt"]],
  [-300, ["est", "cdt", "cot", "pet"]],
  [-240, ["ast", "edt", "clt"]],
  [-210, ["nst"]],
  [-180, ["adt", "art", "brt", "clst"]],
  [-150, ["ndt"]],
  [0, ["wet"]],
  [60, ["bst", "cet", "met", "mez", "wat", "west"]],
  [120, ["cat", "cest", "eet", "mest", "mesz", "sast"]],
  [180, ["eat", "eest", "idt", "msk", "trt"]],
  [240, ["gst"]],
  [300, ["pkt"]],
  [330, ["ist"]],
  [420, ["ict", "wib"]],
  [480, ["awst", "hkt", "myt", "pht", "sgt"]],
  [540, ["jst", "kst"]],
  [570, ["acst"]],
  [600, ["aest"]],
  [630, ["acdt"]],
  [660, ["aedt"]],
  [720, ["nzst"]],
  [780, ["nzdt"]],
];
/** Abbreviations that other zones use too. For example, CST is also the time of China. */
const SHARED_ABBREVIATIONS = ["ast", "bst", "cst", "ist"];
/** Abbreviations whose offset depends on the season. */
const REGIONS = new Map([
  ["et", "America/New_York"],
  ["ct", "America/Chicago"],
  ["mt", "America/Denver"],
  ["pt", "America/Los_Angeles"],
]);

/** `z`, `utc`, `gmt+1` or `-05:00`, which a name may follow. */
const OFFSET =
  /^(?:z|utc|gmt|(?:utc|gmt)? ?(?<sign>[+-])(?<hours>[01]\d|\d(?!\d))(?::?(?<minutes>[0-5]\d))?)(?:$|[ [(]+\p{L})/u;

export interface Zone {
  /** Returns the offset in milliseconds of a time on the zone's clocks. */
  offsetMs: (local: number) => number;
  /** Whether the time may be in another zone. */
  isGuessed: boolean;
}

/** Reads the text after a time, in lower case. No text means UTC. Returns undefined for an unknown zone. */
export function readZone(text: string): Zone | undefined {
  const writtenMs = readOffsetMs(text);
  if (writtenMs !== undefined) return { offsetMs: () => writtenMs, isGuessed: false };
  const name = text.replace(/^[[(]|[\])]$/g, "").replaceAll(" ", "_");
  if (name === "") return { offsetMs: () => 0, isGuessed: true };
  const [minutes] = ABBREVIATIONS.find(([, names]) => names.includes(name)) ?? [];
  if (minutes !== undefined) {
    return { offsetMs: () => minutes * MINUTE_MS, isGuessed: SHARED_ABBREVIATIONS.includes(name) };
  }
  const format = offsetFormat(REGIONS.get(name) ?? name);
  return format && { offsetMs: (local) => namedOffsetMs(format, local), isGuessed: false };
}

function readOffsetMs(text: string): number | undefined {
  const groups = OFFSET.exec(text)?.groups;
  if (!groups) return undefined;
  const { sign, hours = "0", minutes = "0" } = groups;
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * MINUTE_MS;
}

/** Creating a format for each row would take seconds. */
const formats = new Map<string, Intl.DateTimeFormat | undefined>();

function offsetFormat(timeZone: string): Intl.DateTimeFormat | undefined {
  if (!formats.has(timeZone)) formats.set(timeZone, createOffsetFormat(timeZone));
  return formats.get(timeZone);
}

function createOffsetFormat(timeZone: string): Intl.DateTimeFormat | undefined {
  // Some browsers have their own meanings for three letters, such as the Solomon Islands for Samoa's SST.
  if (timeZone.length <= 3 && !["utc", "gmt"].includes(timeZone)) return undefined;
  try {
    return new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" });
  } catch {
    // The zone is unknown.
    return undefined;
  }
}

/** When the clocks change, a time that occurs twice or never has the offset from before the change. */
function namedOffsetMs(format: Intl.DateTimeFormat, local: number): number {
  function offsetAt(instant: number): number {
    const text = format.format(instant).toLowerCase().replace("\u2212", "-");
    return readOffsetMs(text.slice(text.indexOf("gmt"))) ?? NaN;
  }
  const before = offsetAt(local - DAY_MS);
  if (offsetAt(local - before) === before) return before;
  const after = offsetAt(local + DAY_MS);
  return offsetAt(local - after) === after ? after : before;
}
