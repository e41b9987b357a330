// A user's stored attributes, and the reason why each campaign is or is not shown to the user.

import { Refused } from "./api.js";
import { addressOf, titleOf } from "./campaigns.js";
import { h } from "./dom.js";
import { heading } from "./parts.js";
import { own } from "./summary.js";
import { table } from "./table.js";

/**
 * @typedef {{id: string, name: string | null, reason: string, detail: string}} Explanation
 * @typedef {{attributes?: Record<string, unknown>, campaigns?: Explanation[], error?: string}} Targeting
 */

/** @type {Record<string, [label: string, tone: string]>} */
const REASONS = {
  draft: ["draft", "plain"],
  scheduled: ["not started", "plain"],
  paused: ["paused", "busy"],
  ended: ["ended", "dim"],
  storage: ["storage full", "bad"],
  audience: ["not in audience", "dim"],
  percent: ["not in rollout", "dim"],
  trigger: ["waiting for trigger", "busy"],
  spacing: ["waiting for spacing", "busy"],
  group: ["waiting for group", "busy"],
  page: ["waiting for page", "busy"],
  offline: ["user offline", "busy"],
  device: ["no matching device", "busy"],
  open: ["open", "move"],
  settled: ["settled", "good"],
};

/**
 * Loads both parts. They exist for any valid ID, including one that has no deliveries or devices.
 * @param {import("./api.js").Api} api
 * @param {string} user
 * @param {Targeting | null} known The previous result, which is kept if the request fails.
 * @returns {Promise<Targeting | null>} Null if the ID is invalid or the node is too old.
 */
export async function readTargeting(api, user, known) {
  // A URL would resolve these to a different route.
  if (user === "." || user === "..") return null;
  const path = `v1/users/${encodeURIComponent(user)}`;
  try {
    const [{ attributes }, { campaigns }] = await Promise.all([
      api.get(`${path}/attributes`),
      api.get(`${path}/campaigns`),
    ]);
    return { attributes, campaigns };
  } catch (error) {
    if (error instanceof Refused && error.status === 401) throw error;
    if (error instanceof Refused && [400, 404].includes(error.status)) return null;
    const cause = error instanceof Error ? error.message : error;
    return { ...known, error: `Could not load the user's attributes and campaigns: ${cause}.` };
  }
}

/**
 * @param {Targeting | null} targeting
 * @param {unknown} sorts
 */
export function targetingSections(targeting, sorts) {
  const { attributes, campaigns, error } = targeting ?? {};
  /** @type {(title: string, content: unknown) => unknown} */
  const section = (title, content) =>
    h("section", { key: title }, heading(title), h("div", { class: `card user-${title.toLowerCase()}` }, content));
  return [
    error && h("p", { class: "card said bad", role: "status", key: "targeting error" }, error),
    campaigns && section("Campaigns", campaignTable(campaigns, sorts)),
    attributes && section("Attributes", attributeTable(attributes, sorts)),
  ];
}

/**
 * @param {Explanation[]} rows
 * @param {unknown} sorts
 */
function campaignTable(rows, sorts) {
  /** @type {(row: Explanation) => unknown} */
  const status = ({ reason }) => {
    const [label, tone] = own(REASONS, reason) ?? [reason, "plain"];
    return h("span", { class: `badge ${tone}` }, label);
  };
  /** @type {{key: string, label: string, cell: (row: Explanation) => unknown}[]} */
  const columns = [
    { key: "campaign", label: "Campaign", cell: (row) => h("a", { href: addressOf(row.id) }, titleOf(row)) },
    { key: "status", label: "Status", cell: status },
    { key: "reason", label: "Reason", cell: ({ detail }) => detail },
  ];
  return table({
    id: "user campaigns",
    caption: "Campaigns for this user",
    columns,
    rows,
    rowKey: (/** @type {Explanation} */ { id }) => id,
    sorts,
    empty: "There are no campaigns.",
    first: null,
  });
}

/**
 * Shows each type, because conditions distinguish 5 from "5".
 * @param {Record<string, unknown>} attributes
 * @param {unknown} sorts
 */
function attributeTable(attributes, sorts) {
  /** @type {{key: string, label: string, cell: (row: [string, unknown]) => unknown}[]} */
  const columns = [
    { key: "name", label: "Name", cell: ([name]) => h("b", {}, name) },
    { key: "value", label: "Value", cell: ([, value]) => (typeof value === "string" ? value : JSON.stringify(value)) },
    { key: "type", label: "Type", cell: ([, value]) => (Array.isArray(value) ? "list" : typeof value) },
  ];
  return table({
    id: "user attributes",
    caption: "Stored attributes",
    columns,
    rows: Object.entries(attributes),
    rowKey: (/** @type {[string, unknown]} */ [name]) => name,
    sorts,
    empty: "No attributes are stored. Tags in the user's token are not listed here.",
    first: null,
  });
}
