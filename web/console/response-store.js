// The usage of the response store, and the warning that the campaign pages show when it fills up.

import { h } from "./dom.js";
import { bytes, percent } from "./format.js";

/**
 * @typedef {object} StoreStatus
 * @property {{bytes: number, max_bytes: number, full: boolean}} [usage]
 * @property {string} [error]
 * @property {number} at When the status was read.
 */

const WARNING_RATIO = 0.8;
/** The usage is part of the campaign list, which is too large to poll as often as a single campaign. */
const MAX_AGE_MS = 30_000;
const ADVICE = "Raise responses.max_bytes, or delete campaigns whose results you no longer need.";

/**
 * Returns the store's status for the page of one campaign. While the store is full, it is always read again.
 * @param {import("./api.js").Api} api
 * @param {StoreStatus | null} known
 * @param {import("./results.js").Campaign} campaign
 * @returns {Promise<StoreStatus>}
 */
export async function readStore(api, known, campaign) {
  const at = Date.now();
  const isFull = campaign.blocked_by === "storage" || known?.usage?.full;
  if (known && at - known.at < MAX_AGE_MS && !isFull) return known;
  try {
    return { usage: (await api.get("v1/campaigns")).storage, at };
  } catch (error) {
    return { ...known, error: error instanceof Error ? error.message : String(error), at };
  }
}

/** @param {StoreStatus | null} status */
export function storeWarning(status) {
  const { usage, error } = status ?? {};
  /** @type {(tone: string, ...content: unknown[]) => unknown} */
  const notice = (tone, ...content) => h("p", { class: `card notice ${tone}`, role: "status", key: " store" }, content);
  if (usage && (usage.full || usage.bytes >= usage.max_bytes * WARNING_RATIO)) {
    const size = `${bytes(usage.bytes)} of ${bytes(usage.max_bytes)}`;
    const effect = "campaigns that collect responses are not offered to more users. Stored responses are kept.";
    if (usage.full) {
      const title = `The response store is full (${size}).`;
      return notice("bad", h("b", {}, title), ` Until there is space, ${effect} ${ADVICE}`);
    }
    const title = `The response store is ${percent(usage.bytes / usage.max_bytes)} full (${size}).`;
    return notice("busy", h("b", {}, title), ` When it is full, ${effect} ${ADVICE}`);
  }
  return error ? notice("busy", `Could not check the usage of the response store: ${error}.`) : null;
}
