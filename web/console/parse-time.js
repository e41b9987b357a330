// Parses a date with an optional time of day and zone, or a relative time such as `in 2 hours`.

import { parseDuration } from "./parse-duration.js";
import { AmbiguousInput, InputError, normalize } from "./parse-input.js";
import { offsetAt, offsetsOf, offsetText } from "./time-zone.js";

const DAY_MS = 86_400_000;
const HOUR_MS = 3_600_000;
const LATEST = Date.UTC(10_000, 0, 1);
const MONTHS = "January February March April May June July August September October November December".split(" ");
const WEEKDAYS = "Sunday Monday Tuesday Wednesday Thursday Friday Saturday".split(" ");
const RELATIVE_DAYS = ["yesterday", "today", "tomorrow"];

/**
 * A zone for each abbreviation, and the offset in hours that it stands for. People also write `CET` in summer, when
 * they mean `CEST`, so the offset must agree with the zone.
 * @type {Record<string, [string, number?]>}
 */
const ABBREVIATIONS = {
  UTC: ["UTC"],
  GMT: ["UTC"],
  Z: ["UTC"],
  WET: ["Europe/Lisbon", 0],
  WEST: ["Europe/Lisbon", 1],
  BST: ["Europe/London", 1],
  CET: ["Europe/Berlin", 1],
  CEST: ["Europe/Berlin", 2],
  EET: ["Europe/Athens", 2],
  EEST: ["Europe/Athens", 3],
  JST: ["Asia/Tokyo"],
  AEST: ["Australia/Sydney", 10],
  AEDT: ["Australia/Sydney", 11],
  ET: ["America/New_York"],
  EST: ["America/New_York", -5],
  EDT: ["America/New_York", -4],
  CT: ["America/Chicago"],
  CDT: ["America/Chicago", -5],
  MT: ["America/Denver"],
  MST: ["America/Denver", -7],
  MDT: ["America/Denver", -6],
  PT: ["America/Los_Angeles"],
  PST: ["America/Los_Angeles", -8],
  PDT: ["America/Los_Angeles", -7],
};
/** Abbreviations that several zones use, with one of those zones. @type {Record<string, string>} */
const SHARED_ABBREVIATIONS = { IST: "Asia/Kolkata", CST: "America/Chicago", AST: "America/Halifax" };

const ZONE_NAME = /(?: | ?[[(])([a-z]+\/[a-z][\w+\-/ ]*)[\])]?$/i;
const ZONE_ABBREVIATION = /(?: \(?|(?<=\d))([a-z]{1,4})\)?$/i;
/** A minus sign starts an offset only where it cannot be part of the date. */
const OFFSET = /(?: ?(?:utc|gmt) ?| |(?=\+)|(?<=:\d\d(?:[.,]\d+)?|[ap]m))([+-])(\d\d?)(?::?([0-5]\d))?(?: \(.*\))?$/i;
const CLOCK =
  /(?:^|,? (?:at )?|(?<=\d)t)(\d\d?)(?::(\d\d)(?::(\d\d)(?:[.,](\d+))?)?)?(?: ?([ap])\.?m\b\.?)?(?=,? |$)/gi;

/**
 * @typedef {object} Zone
 * @property {string} [name] An IANA name.
 * @property {number} [offset] In milliseconds.
 * @property {string} [label] How the offset was written.
 */

/**
 * @param {string} text
 * @param {{zone: string, now: number, isEnd?: boolean}} options `zone` applies if the text has none. A date alone is
 *   the start of that day, or with `isEnd` the start of the next day.
 * @returns {{at: number, isDay: boolean}}
 */
export function parseTime(text, options) {
  const clean = normalize(text);
  const instant = instantOf(clean, options.now);
  const time = instant === null ? calendarTime(clean, options) : { at: instant, isDay: false };
  if (time.at < 0 || time.at > LATEST) throw badYear();
  return time;
}

const badYear = () => new InputError("the year must have four digits and be 1970 or later");

/**
 * Reads a Unix timestamp or a time relative to now.
 * @param {string} text
 * @param {number} now
 */
function instantOf(text, now) {
  if (/^\d{13}$/.test(text)) return Number(text);
  if (/^1\d{9}$/.test(text)) return Number(text) * 1_000;
  if (/^now$/i.test(text)) return now;
  const [, ahead, behind] = /^in (.+)$|^(.+) ago$/i.exec(text) ?? [];
  if (ahead) return now + parseDuration(ahead);
  return behind ? now - parseDuration(behind) : null;
}

/**
 * @param {string} text
 * @param {{zone: string, now: number, isEnd?: boolean}} options
 */
function calendarTime(text, { zone: defaultZone, now, isEnd }) {
  const extended = text
    .replace(/^(\d{4})(\d\d)(\d\d)(?=$|[t ])/i, "$1-$2-$3")
    .replace(/(?<=\dt)(\d\d)(\d\d)(\d\d)?/i, (_, hour, minute, second = "00") => `${hour}:${minute}:${second}`)
    .replace(/\bnoon\b/i, "12:00");
  const { rest, zone } = takeZone(extended, defaultZone);
  const { date, clock } = takeClock(rest);
  const today = Math.floor((now + (zone.offset ?? offsetAt(zone.name ?? "UTC", now))) / DAY_MS) * DAY_MS;
  const day = dayOf(date, today);
  if (day === null) {
    throw new InputError(`“${text}” is not a date; try 2027-01-15, 15 Jan 2027 9:00 or tomorrow 9am UTC`);
  }
  const isDay = clock === null;
  const wall = day + (clock ?? (isEnd ? DAY_MS : 0));
  return { at: wall - offsetFor(wall, zone, isDay), isDay };
}

/**
 * Splits off the zone at the end of the text.
 * @param {string} text
 * @param {string} defaultZone
 * @returns {{rest: string, zone: Zone}}
 */
function takeZone(text, defaultZone) {
  const named = ZONE_NAME.exec(text);
  const name = named?.[1].trim().replaceAll(" ", "_");
  const rest = text.slice(0, named?.index);
  const numeric = OFFSET.exec(rest);
  if (numeric) {
    const [label, sign, hours, minutes = 0] = numeric;
    if (Number(hours) > 14) throw new InputError(`“${label.trim()}” is not a valid offset from UTC`);
    const offset = Number(`${sign}1`) * (Number(hours) * HOUR_MS + Number(minutes) * 60_000);
    return { rest: rest.slice(0, numeric.index), zone: { name, offset, label: offsetText(offset) } };
  }
  const short = name ? null : ZONE_ABBREVIATION.exec(rest);
  const label = short?.[1].toUpperCase() ?? "";
  if (label in SHARED_ABBREVIATIONS) {
    throw new AmbiguousInput(`several zones are called ${label}; use a name such as ${SHARED_ABBREVIATIONS[label]}`);
  }
  if (!(label in ABBREVIATIONS)) return { rest, zone: { name: name ?? defaultZone } };
  const [zone, hours] = ABBREVIATIONS[label];
  const offset = hours === undefined ? undefined : hours * HOUR_MS;
  return { rest: rest.slice(0, short?.index), zone: { name: zone, offset, label } };
}

/**
 * Splits off the time of day, in milliseconds. A number is a time only with a colon, `am` or `pm`.
 * @param {string} text
 */
function takeClock(text) {
  const match = [...text.matchAll(CLOCK)].find(([, , minute, , , half]) => minute || half);
  if (!match) return { date: text, clock: null };
  const [hour, minute, second] = match.slice(1, 4).map((digits) => Number(digits ?? 0));
  const [fraction = "", half] = match.slice(4);
  if (minute > 59 || second > 59 || (half ? hour < 1 || hour > 12 : hour > 23)) {
    throw new InputError(`“${match[0].replace(/^\D+/, "")}” is not a time of day`);
  }
  const hours = half ? (hour % 12) + (half.toLowerCase() === "p" ? 12 : 0) : hour;
  const clock = ((hours * 60 + minute) * 60 + second) * 1_000 + Number(fraction.padEnd(3, "0").slice(0, 3));
  return { date: text.replace(match[0], "").replace(/^,? /, ""), clock };
}

/** @type {(names: string[], word: string) => number} */
const indexOfName = (names, word) =>
  word.length < 3 ? -1 : names.findIndex((name) => name.toLowerCase().startsWith(word.toLowerCase()));

/**
 * Returns the wall-clock time at which the day starts, or null if the text does not have the form of a date.
 * @param {string} text
 * @param {number} today
 */
function dayOf(text, today) {
  const relative = RELATIVE_DAYS.indexOf(text.toLowerCase());
  if (relative !== -1) return today + (relative - 1) * DAY_MS;
  const words = text
    .replace(/(?<=\d)(st|nd|rd|th)\b( of\b)?/i, "")
    .split(/[ ,./-]+/)
    .filter(Boolean);
  const weekday = indexOfName(WEEKDAYS, words[0] ?? "");
  const fields = fieldsOf(weekday === -1 ? words : words.slice(1), text);
  if (!fields) return null;
  const [year, month, day] = fields;
  if (year < 1970 || year > 9999) throw badYear();
  const date = new Date(Date.UTC(year, month - 1, day));
  if (date.getUTCMonth() !== month - 1) throw new InputError(`the date “${text}” does not exist`);
  if (weekday !== -1 && weekday !== date.getUTCDay()) {
    throw new InputError(`${day} ${MONTHS[month - 1]} ${year} is a ${WEEKDAYS[date.getUTCDay()]}; check the date`);
  }
  return date.getTime();
}

/**
 * Orders the three parts of a date as year, month and day.
 * @param {string[]} words
 * @param {string} text
 */
function fieldsOf(words, text) {
  const digits = words.filter((word) => /^\d+$/.test(word));
  const month = Math.max(...words.map((word) => indexOfName(MONTHS, word))) + 1;
  if (words.length !== 3 || digits.length !== (month > 0 ? 2 : 3)) return null;
  const yearIndex = digits.findIndex((word) => word.length > 2);
  if (yearIndex === -1) throw new AmbiguousInput(`write the year of “${text}” with four digits`);
  const year = Number(digits[yearIndex]);
  const others = digits.filter((_, index) => index !== yearIndex);
  if (others.some((word) => word.length > 2)) return null;
  const [first, second] = others.map(Number);
  if (month > 0) return [year, month, first];
  if (yearIndex === 0) return [year, first, second];
  if (yearIndex === 1) return null;
  // Every country that writes dates with dots puts the day first.
  if (/\d\. ?\d+\./.test(text) || first > 12 || first === second || first * second === 0) return [year, second, first];
  if (second > 12) return [year, first, second];
  const [dayFirst, monthFirst] = [`${first} ${MONTHS[second - 1]}`, `${second} ${MONTHS[first - 1]}`];
  throw new AmbiguousInput(`“${text}” can be two dates; write ${dayFirst} ${year} or ${monthFirst} ${year}`);
}

/**
 * Returns the one offset that applies to a wall-clock time.
 * @param {number} wall
 * @param {Zone} zone
 * @param {boolean} isDay Where the clocks change at midnight, a day starts at its first instant.
 */
function offsetFor(wall, { name, offset, label }, isDay) {
  if (name === undefined) return offset ?? 0;
  const offsets = offsetsOf(name, wall);
  if (offset !== undefined && offsets.includes(offset)) return offset;
  const clock = new Date(wall).toISOString().slice(11, 16);
  if (offsets.length === 0 && !isDay) {
    throw new AmbiguousInput(`the clocks in ${name} skip ${clock} on that day; choose an earlier or a later time`);
  }
  if (offset !== undefined) {
    throw new AmbiguousInput(`${name} is not on ${label} on that day; write either ${name} or ${offsetText(offset)}`);
  }
  if (offsets.length > 1 && !isDay) {
    const [first, second] = offsets.map(offsetText);
    throw new AmbiguousInput(`${clock} occurs twice in ${name} on that day; add ${first} or ${second}`);
  }
  return offsets[0] ?? offsetAt(name, wall - DAY_MS);
}
