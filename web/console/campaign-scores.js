// Loads the scores for the campaign list. A summary reads every response, so only campaigns on screen are loaded.

import { PATIENCE_MS, pathOf } from "./campaigns.js";
import { h } from "./dom.js";
import { plural } from "./format.js";
import { questionsOf } from "./payload-questions.js";
import { countsOf, scoreOf } from "./summary.js";

/**
 * @typedef {import("./payload-questions.js").Question} Question
 * @typedef {{id: string, kind?: string | null, created_at: number, revision: number, responses: number | null}} Listed
 *
 * @typedef {object} Entry
 * @property {string} edition The campaign and revision that `question` belongs to.
 * @property {Question | null} [question] The scored question, or null if the survey has no rating.
 * @property {number | null} [responses] The number of responses when the score was requested.
 * @property {number | null} [score]
 * @property {string} [error]
 * @property {number} pausedUntil
 */

const CONCURRENCY = 3;
/** A score is loaded again no sooner than `PAUSE_FACTOR` times as long as its last request took. */
const PAUSE_FACTOR = 10;
const RETRY_MS = 15_000;

/** @type {(campaign: Listed) => string} */
const editionOf = ({ created_at, revision }) => `${created_at} ${revision}`;

/**
 * `responses` is null during an upgrade. Requesting a summary then would switch the cluster to the new formats and
 * prevent a rollback.
 * @type {(campaign: Listed) => boolean}
 */
const mayHaveScore = ({ kind, responses }) => kind === "survey" && (responses ?? 0) > 0;

/**
 * Returns the first NPS, CSAT or CES question, or else the first rating.
 * @param {import("./payload-questions.js").Payload} payload
 */
function scoredQuestion(payload) {
  const ratings = questionsOf(payload).filter(({ type }) => type === "rating");
  return ratings.find(({ score }) => score !== null) ?? ratings[0] ?? null;
}

export class Scores {
  #api;
  #render;
  /** @type {Listed[]} */
  #campaigns = [];
  /** @type {Map<string, Entry>} */
  #entries = new Map();
  /** @type {Set<string>} */
  #loading = new Set();
  /** @type {Set<Element>} */
  #onScreen = new Set();
  /** @type {IntersectionObserver | undefined} */
  #observer;

  /**
   * @param {import("./api.js").Api} api
   * @param {() => void} render
   */
  constructor(api, render) {
    this.#api = api;
    this.#render = render;
  }

  /**
   * Takes the latest campaign list, and loads the scores that are missing or out of date.
   * @param {Listed[]} campaigns
   */
  update(campaigns) {
    this.#campaigns = campaigns.filter(mayHaveScore);
    const ids = new Set(this.#campaigns.map(({ id }) => id));
    for (const id of this.#entries.keys()) if (!ids.has(id)) this.#entries.delete(id);
    this.#loadNext();
  }

  /** Starts no more requests until the next `update`. Loaded scores are kept. */
  stop() {
    this.#campaigns = [];
  }

  /**
   * Returns the score and the number of responses of a campaign.
   * @param {Listed} campaign
   */
  view(campaign) {
    const { id, responses, created_at: createdAt } = campaign;
    const entry = this.#entries.get(id);
    const isCurrent = mayHaveScore(campaign) && entry?.edition.startsWith(`${createdAt} `);
    const observe = (/** @type {Element} */ node) => this.#observe(node);
    return h(
      "p",
      { class: "campaign-score", key: "score" },
      mayHaveScore(campaign) && h("span", { "data-campaign": id, key: "marker", foreign: observe }),
      entry && isCurrent ? scoreText(entry) : null,
      " ",
      responses ? h("span", { class: "hint", key: "responses" }, plural(responses, "response")) : null,
    );
  }

  /** @param {Element} marker */
  #observe(marker) {
    this.#observer ??= new IntersectionObserver(
      (changes) => {
        for (const { target, isIntersecting } of changes) this.#onScreen[isIntersecting ? "add" : "delete"](target);
        this.#loadNext();
      },
      { rootMargin: "300px" },
    );
    this.#observer.observe(marker);
  }

  #loadNext() {
    const visible = new Set([...this.#onScreen].map((marker) => marker.getAttribute("data-campaign")));
    const due = this.#campaigns.filter((campaign) => visible.has(campaign.id) && this.#isDue(campaign));
    // Missing scores come first, so that busy campaigns at the top cannot starve the others.
    due.sort((one, other) => Number(this.#entries.has(one.id)) - Number(this.#entries.has(other.id)));
    for (const campaign of due.slice(0, CONCURRENCY - this.#loading.size)) this.#load(campaign);
  }

  /** @param {Listed} campaign */
  #isDue(campaign) {
    if (this.#loading.has(campaign.id)) return false;
    const entry = this.#entries.get(campaign.id);
    if (entry?.edition !== editionOf(campaign)) return true;
    const isStale = entry.error !== undefined || (entry.question !== null && entry.responses !== campaign.responses);
    return isStale && Date.now() >= entry.pausedUntil;
  }

  /** @param {Listed} campaign */
  async #load(campaign) {
    const { id, responses } = campaign;
    const edition = editionOf(campaign);
    const previous = this.#entries.get(id);
    const startedAt = Date.now();
    let question = previous?.edition === edition ? previous.question : undefined;
    this.#loading.add(id);
    try {
      question ??= scoredQuestion((await this.#api.get(pathOf(id))).engagement.payload);
      const summary = question && (await this.#api.get(pathOf(id, "summary"), { patience: PATIENCE_MS }));
      const score = question && countsOf(summary.groups[0], question).score;
      const pausedUntil = Date.now() + (Date.now() - startedAt) * PAUSE_FACTOR;
      this.#entries.set(id, { edition, question, responses, score, pausedUntil });
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      this.#entries.set(id, { edition, question, error: message, pausedUntil: Date.now() + RETRY_MS });
    }
    this.#loading.delete(id);
    this.#render();
    this.#loadNext();
  }
}

/** @param {Entry} entry */
function scoreText({ question, score = null, error }) {
  if (error !== undefined) return h("span", { class: "hint bad", key: "error" }, `Could not load the score: ${error}.`);
  if (!question) return null;
  const { name, hint, format } = scoreOf(question);
  return h("span", { key: "value", title: `${question.title} (${hint})` }, name, " ", h("b", {}, format(score)));
}
