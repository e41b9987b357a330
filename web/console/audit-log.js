// Loads the audit log, and filters and pages it in the browser.

import { PATIENCE_MS } from "./campaigns.js";

/** @typedef {{at: number, key: string, action: string, target: string, request_id: string, count: number}} AuditEntry */

const PAGE_ROWS = 50;

export class AuditLog {
  /** @type {AuditEntry[] | null} Newest first, or null until loaded. */
  entries = null;
  error = "";
  isLoading = false;
  filter = { text: "", action: "" };
  #page = 0;
  #api;
  #render;

  /**
   * @param {import("./api.js").Api} api
   * @param {() => void} render
   */
  constructor(api, render) {
    this.#api = api;
    this.#render = render;
  }

  /** The current page of the entries that match the filter. `offset` is the number of matches before it. */
  get page() {
    const text = this.filter.text.trim().toLowerCase();
    const matches = (this.entries ?? []).filter(
      ({ key, action, target, request_id: requestId }) =>
        ["", action].includes(this.filter.action) &&
        [key, action, target, requestId].some((field) => field.toLowerCase().includes(text)),
    );
    const offset = this.#page * PAGE_ROWS;
    return { rows: matches.slice(offset, offset + PAGE_ROWS), offset, total: matches.length };
  }

  /** Loads all entries and returns to the first page. The log has up to 10,000 entries, so it is not polled. */
  async load() {
    if (this.isLoading) return;
    this.isLoading = true;
    this.#render();
    try {
      this.entries = (await this.#api.get("v1/audit", { patience: PATIENCE_MS })).entries;
      this.error = "";
      this.#page = 0;
    } catch (error) {
      this.error = `Could not load the audit log: ${error instanceof Error ? error.message : error}.`;
    }
    this.isLoading = false;
    this.#render();
  }

  /** @param {{text?: string, action?: string}} change */
  setFilter(change) {
    this.filter = { ...this.filter, ...change };
    this.#page = 0;
    this.#render();
  }

  /** @param {1 | -1} direction 1 for older entries, or -1 for newer ones. */
  turnPage(direction) {
    const page = this.#page + direction;
    if (page < 0 || page * PAGE_ROWS >= this.page.total) return;
    this.#page = page;
    this.#render();
  }
}
