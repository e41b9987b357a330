// Loads the results of one campaign and holds the selections of its results page.

import { Refused } from "./api.js";
import { answersNot, PATIENCE_MS, pathOf } from "./campaigns.js";
import { daysOf, rangeError, rangeQuery } from "./date-range.js";
import { questionsOf } from "./payload-questions.js";

/** The number of responses in the table of latest responses. */
export const LATEST_ROWS = 50;
/** The number of latest responses that free text is taken from. This is the API's maximum. */
const TEXT_ROWS = 1_000;
/** A refresh waits at least this long after the previous one, and `PAUSE_FACTOR` times as long as that one took. */
const PAUSE_MIN_MS = 2_000;
const PAUSE_FACTOR = 5;
/** A repeated ack can change an answer without changing the campaign's totals, so results also expire. */
const MAX_AGE_MS = 60_000;

/**
 * @typedef {import("./summary.js").Summary} Summary
 * @typedef {import("./summary.js").ResponseLine} ResponseLine
 *
 * @typedef {object} Campaign
 * @property {string} id
 * @property {number} revision
 * @property {number} created_at
 * @property {number | null} responses Null until all shards have the response store.
 * @property {number | null} deleted_at
 * @property {string | null} ended_by
 * @property {string | null} blocked_by
 * @property {{open: number, waiting: number, offered: number, completed: number, steps: number[]}} totals
 * @property {{payload: import("./payload-questions.js").Payload, settle_on: string, window?: string}} engagement
 *
 * @typedef {object} Selection
 * @property {import("./date-range.js").DateRange} range
 * @property {string} interval `day`, `week` or `month`.
 * @property {string} by The attribute to split by, or empty.
 * @property {string} trendQuestion A question ID, or empty for the first question.
 * @property {string} splitQuestion
 * @property {string | null} period The period that is selected in the trend chart.
 */

/**
 * @template T
 * @typedef {object} Loaded
 * @property {T} [data] The last successful response. It stays while the node is unavailable.
 * @property {string} [error] Why the last request failed.
 * @property {Campaign} [campaign] The campaign as it was when `data` was requested.
 */

/** @typedef {Loaded<unknown> & {version: string | null, at: number}} Entry */

/** @type {(campaign: Campaign) => string} */
const versionOf = ({ created_at, revision, responses, totals }) =>
  JSON.stringify([created_at, revision, responses, totals]);

export class Results {
  /** @type {Selection} */
  selection = {
    range: { preset: "all", from: "", to: "" },
    interval: "day",
    by: "",
    trendQuestion: "",
    splitQuestion: "",
    period: null,
  };
  #api;
  #render;
  #now;
  /** @type {Campaign | null} */
  #campaign = null;
  /** @type {Map<string, Entry>} Responses by request path. Only the paths of the current selection are kept. */
  #entries = new Map();
  /** @type {{path: string, abort: AbortController} | null} */
  #request = null;
  #pausedUntil = 0;

  /**
   * @param {import("./api.js").Api} api
   * @param {() => void} render
   * @param {() => number} now
   */
  constructor(api, render, now = Date.now) {
    this.#api = api;
    this.#render = render;
    this.#now = now;
  }

  /** The first and last selected day. */
  get days() {
    return daysOf(this.selection.range, this.#now());
  }

  /** The data of each part of the page. A part is empty until it has been loaded for the current selection. */
  get parts() {
    const paths = this.#paths();
    const entry = (/** @type {string} */ name) => this.#entries.get(paths[name]) ?? {};
    return {
      allTime: /** @type {Loaded<Summary>} */ (entry("allTime")),
      summary: /** @type {Loaded<Summary>} */ (entry("summary")),
      latest: /** @type {Loaded<ResponseLine[]>} */ (entry("latest")),
      trend: /** @type {Loaded<Summary>} */ (entry("trend")),
      split: /** @type {Loaded<Summary>} */ (entry("split")),
    };
  }

  /**
   * Changes the selection and immediately loads the parts that depend on the change.
   * @param {Partial<Selection>} change
   */
  select(change) {
    this.selection = { ...this.selection, ...change };
    this.#render();
    return this.#load(false);
  }

  /**
   * Takes the campaign's current state and reloads the parts that may have changed.
   * @param {Campaign} campaign
   */
  refresh(campaign) {
    this.#campaign = campaign;
    return this.#load(this.#now() >= this.#pausedUntil);
  }

  /** Cancels loading until the next `refresh`. */
  stop() {
    this.#campaign = null;
    this.#request?.abort.abort();
    this.#request = null;
  }

  /**
   * Returns the request path of each part, in loading order. Parts with the same path share one request.
   * @returns {Record<string, string>}
   */
  #paths() {
    if (!this.#campaign) return {};
    const { id, engagement } = this.#campaign;
    const { days } = this;
    const allTime = pathOf(id, "summary");
    if (rangeError(days)) return { allTime };
    const { interval, by } = this.selection;
    const hasText = questionsOf(engagement.payload).some(
      ({ type, choices }) => type === "text" || choices.some((choice) => choice.id === "other"),
    );
    return {
      summary: rangePath(id, "summary", days),
      latest: rangePath(id, "responses", days, { limit: String(hasText ? TEXT_ROWS : LATEST_ROWS) }),
      trend: rangePath(id, "summary", days, { interval }),
      ...(by ? { split: rangePath(id, "summary", days, { by }) } : {}),
      allTime,
    };
  }

  /**
   * Loads missing parts, and outdated ones if `includeOutdated` is set. Each request may scan all responses of the
   * campaign, so only one is in flight.
   * @param {boolean} includeOutdated
   */
  async #load(includeOutdated) {
    const wanted = Object.values(this.#paths());
    for (const path of this.#entries.keys()) if (!wanted.includes(path)) this.#entries.delete(path);
    if (this.#request && wanted.includes(this.#request.path)) return;
    this.#request?.abort.abort();
    const outdated = new Set(includeOutdated ? wanted.filter((path) => this.#isOutdated(path)) : []);
    let busyMs = 0;
    for (;;) {
      const paths = this.#paths();
      const path = Object.values(paths).find((one) => outdated.has(one) || !this.#entries.has(one));
      this.#request = null;
      if (!path || !this.#campaign) return;
      outdated.delete(path);
      const abort = new AbortController();
      this.#request = { path, abort };
      const startedAt = this.#now();
      const entry = await this.#fetch(path, path === paths.latest, this.#campaign, abort.signal);
      if (abort.signal.aborted) return;
      this.#entries.set(path, entry);
      busyMs += entry.error ? 0 : entry.at - startedAt;
      this.#pausedUntil = Math.max(this.#pausedUntil, entry.at + Math.max(PAUSE_MIN_MS, PAUSE_FACTOR * busyMs));
      this.#render();
    }
  }

  /** @param {string} path */
  #isOutdated(path) {
    const entry = this.#entries.get(path);
    if (!entry || !this.#campaign) return false;
    return entry.version !== versionOf(this.#campaign) || this.#now() - entry.at >= MAX_AGE_MS;
  }

  /**
   * @param {string} path
   * @param {boolean} isLines
   * @param {Campaign} campaign
   * @param {AbortSignal} cancel
   * @returns {Promise<Entry>}
   */
  async #fetch(path, isLines, campaign, cancel) {
    const signal = AbortSignal.any([cancel, AbortSignal.timeout(PATIENCE_MS)]);
    const version = versionOf(campaign);
    try {
      const data = isLines ? await collect(this.#api.lines(path, { signal })) : await this.#api.get(path, { signal });
      return { data, campaign, version, at: this.#now() };
    } catch (cause) {
      const failure = { error: answersNot(cause), at: this.#now() };
      if (cause instanceof Refused && cause.status === 400) return { ...failure, version };
      // Without a version, the next refresh retries.
      return { ...this.#entries.get(path), ...failure, version: null };
    }
  }
}

/**
 * Returns the path of a campaign's `summary` or `responses` for a range of days.
 * @param {string} id
 * @param {string} resource
 * @param {{from: string, to: string}} days
 * @param {Record<string, string>} parameters
 */
export function rangePath(id, resource, days, parameters = {}) {
  const query = new URLSearchParams({ ...rangeQuery(days), ...parameters }).toString();
  return `${pathOf(id, resource)}${query && `?${query}`}`;
}

/** @param {AsyncIterable<unknown>} lines */
async function collect(lines) {
  const all = [];
  for await (const line of lines) all.push(line);
  return all;
}
