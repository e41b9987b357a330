// Outcomes of the past, a page at a time: the newest first, or from the oldest kept on; all, or what is asked for. The feed only goes forward: to go back, it is read from a little before.

import { OTHER_FORM, Refused } from "./api.js";
import { cursorAt, named, positions } from "./cursor.js";
import { plural } from "./format.js";

/** Outcomes of a page. */
export const PAGE = 50;
/** Most that the node gives at once. */
const LIMIT_MAX = 10_000;
/** So many are read for the newest page, or one page of each shard. */
const ROWS_MAX = 1_000;
/** Where too few are found, so many times as much is looked through next. */
const FURTHER = 8;
/** Bounds of the work for one page: how often the place to begin at is moved, and how many answers are read from there. */
const TRIES_MAX = 40;
const CALLS_MAX = 20;
/** A node looks through much before it says that there is nothing. */
const PATIENCE_MS = 30_000;

const FIELDS = ["id", "user", "outcome"];

/** What was asked for, with nothing read yet; `query` is null while nothing was. `typed`: what the fields say; `pages`: the starts of the pages up to this one; `saving`: a file on its way. */
export function asked(query) {
  return { query, typed: query ?? {}, rows: [], pages: [null], next: null, isBusy: false, trouble: null, saving: null, saved: "" };
}

/** What an address asks for, or null where it asks for nothing of the past. Pure. */
export function queryOf(argument) {
  if (argument === null) return null;
  const fields = new URLSearchParams(argument);
  const isOldest = fields.get("from") === "oldest";
  return { from: isOldest ? "oldest" : "newest", ...Object.fromEntries(FIELDS.map((name) => [name, fields.get(name)?.trim() ?? ""])) };
}

/** The address that asks for it. Pure. */
export function addressOf({ from = "newest", ...query }) {
  const fields = new URLSearchParams({ from });
  for (const name of FIELDS) if (query[name]) fields.set(name, query[name]);
  return `#outcomes/${fields}`;
}

function path(query, more = {}) {
  const fields = new URLSearchParams(more);
  for (const name of FIELDS) if (query[name]) fields.set(name, query[name]);
  const text = fields.toString();
  return text ? `v1/outcomes?${text}` : "v1/outcomes";
}

async function read(api, query, more) {
  const page = await api.get(path(query, more), { patience: PATIENCE_MS });
  return { ...page, rows: page.outcomes.map((one) => ({ ...one, key: one.cursor.split(".")[0] })) };
}

/** A page: `{rows, next}`. `start` is the `next` of the page before it, or null for the first. */
export async function page(api, query, start) {
  if (query.from === "oldest") return forward(api, query, start);
  return back(api, query, start ?? positions(await api.feedEnd()));
}

async function forward(api, query, start) {
  let after = start;
  for (let calls = 1; ; calls += 1) {
    const { rows, cursor, more } = await read(api, query, { limit: PAGE, ...(after === null ? {} : { after }) });
    if (rows.length > 0 || !more || calls === CALLS_MAX) return { rows, next: more ? cursor : null };
    after = cursor;
  }
}

/**
 * The newest before `ends`, the places of all shards. The newest of all are among the newest of each shard, so the feed is read from a little before the end of each: from further back where
 * that gives too few, from less far where it gives too many.
 */
async function back(api, query, ends) {
  const most = Math.max(ROWS_MAX, PAGE * ends.length);
  let oldest = ends.map(() => 0);
  let depth = PAGE,
    tooFew = 0,
    tooMany = Infinity;
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const starts = ends.map((end, shard) => Math.min(end, Math.max(oldest[shard], end - depth)));
    const isAll = starts.every((start, shard) => start <= oldest[shard]);
    try {
      const found = await between(api, query, starts, ends, most);
      if (found === null) tooMany = depth;
      else if (found.length >= PAGE || isAll) return newestOf(found, starts, ends, isAll);
      else tooFew = depth;
      depth = tooMany === Infinity ? depth * FURTHER : Math.ceil((tooFew + tooMany) / 2);
    } catch (error) {
      if (!(error instanceof Refused && error.problem.oldest)) throw error;
      // What is kept begins later than that, in the shards that are told a later place than was asked for.
      oldest = positions(error.problem.oldest).map((place, shard) => (place > starts[shard] ? place : oldest[shard]));
    }
  }
  throw new Error("too many outcomes to search; filter by user or engagement");
}

/** What is asked for between the places, or null where that is more than `most`. */
async function between(api, query, starts, ends, most) {
  const found = [];
  for (let after = cursorAt(starts), calls = 0; calls < CALLS_MAX; calls += 1) {
    const { rows, cursor, more } = await read(api, query, { limit: Math.min(LIMIT_MAX, most), after });
    found.push(...rows.filter((row) => isBefore(row, ends)));
    if (!more || positions(cursor).every((place, shard) => place >= ends[shard])) return found;
    if (found.length >= most) return null;
    after = cursor;
  }
  return null;
}

function isBefore(row, ends) {
  const { shard, sequence } = named(row.cursor);
  return sequence <= ends[shard];
}

/** The newest of what was found, and the places before them. */
function newestOf(found, starts, ends, isAll) {
  found.sort((one, other) => other.at - one.at || named(other.cursor).sequence - named(one.cursor).sequence);
  const rows = found.slice(0, PAGE);
  if (rows.length === found.length) return { rows, next: isAll ? null : starts };
  const next = [...ends];
  for (const { shard, sequence } of rows.map((row) => named(row.cursor))) next[shard] = Math.min(next[shard], sequence - 1);
  return { rows, next };
}

/** All that is asked for, as a file, from the oldest kept on; `progress` is told the bytes that have come. */
export function save(api, query, { signal, progress }) {
  return api.table(path(query), { signal, progress });
}

/** What the file is called. Pure. */
export function fileName(query) {
  const words = FIELDS.map((name) => query[name]).filter(Boolean);
  return `${["outcomes", ...words]
    .join(" ")
    .replace(/[^\p{L}\p{N}._-]+/gu, "-")
    .slice(0, 80)}.csv`;
}

/** What went wrong in words. `isGone`: what comes next is lost, and it goes on at `oldest`; `isOld`: nothing is wrong but the node's version. Pure. */
export function troubleOf(error) {
  if (!(error instanceof Refused)) return { said: `Could not load outcomes: ${error.message}.` };
  if (error.code === "cursor_expired") {
    const { gone, oldest = null } = error.problem;
    const what = gone > 0 ? `${plural(gone, "outcome")} after this page ${gone === 1 ? "is" : "are"}` : "The outcomes after this page are";
    return { said: `${what} no longer retained.`, isGone: true, oldest };
  }
  if (["unknown_field", OTHER_FORM].includes(error.code)) {
    return { said: "This node runs an older version that shows only live outcomes. Upgrade it to browse past outcomes.", isOld: true };
  }
  return { said: `Could not load outcomes: ${error.message}.` };
}
