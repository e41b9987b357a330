// Zones: whether the cluster survives the loss of any one of them, as a section of the nodes view and as a health rule.

import { h } from "./dom.js";
import { list } from "./format.js";
import { heading } from "./parts.js";
import { watch } from "./trouble.js";

/**
 * @typedef {{name: string, nodes: string[], shards_at_risk: number[], metadata_at_risk: boolean}} Zone
 * @typedef {{name: string, zone?: string | null, edge?: boolean}} ClusterNode
 * @typedef {{nodes: ClusterNode[], shards: unknown[], zones?: Zone[]}} Cluster Older nodes omit `zones`.
 */

/** With fewer zones, one of them always holds at least half of a shard's replicas. */
const ZONES_MIN = 3;
const SHARDS_LISTED_MAX = 12;

/** @param {Zone} zone */
const isCritical = (zone) => zone.shards_at_risk.length > 0 || zone.metadata_at_risk;

/**
 * Names the groups that would lose their quorum with a zone, such as "shards 3 and 7, and the metadata group".
 * @param {Zone} zone
 * @param {Cluster} cluster
 */
function groupsAtRisk({ shards_at_risk: shards, metadata_at_risk: metadata }, cluster) {
  if (shards.length === 0) return "the metadata group";
  const numbers = `${shards.length === 1 ? "shard" : "shards"} ${list(shards.map(String), SHARDS_LISTED_MAX)}`;
  const named = shards.length === cluster.shards.length ? "all shards" : numbers;
  return metadata ? `${named}${named.includes(" and ") ? "," : ""} and the metadata group` : named;
}

/** @param {Zone[]} critical */
function riskSummary(critical) {
  const names = critical.map(({ name }) => name);
  return `The cluster would not survive the loss of zone ${list(names, names.length, "or")}`;
}

/** @param {Cluster} cluster */
function remedy({ nodes }) {
  const holders = nodes.filter((node) => !node.edge);
  const unzoned = holders.filter((node) => !node.zone).map(({ name }) => name);
  if (unzoned.length > 0) return `Set node.zone on ${list(unzoned)}. Replicas need at least ${ZONES_MIN} zones.`;
  if (new Set(holders.map(({ zone }) => zone)).size < ZONES_MIN)
    return `Add nodes so that at least ${ZONES_MIN} zones can hold replicas.`;
  return (
    "Replicas are spread over zones automatically. If this warning persists, check that every zone has a ready node " +
    "and that the replication factor is at least 3."
  );
}

/**
 * The health rule: warns if the loss of one zone would stop a shard or the metadata group.
 * @param {{cluster: Cluster}} look
 */
export function zoneLoss({ cluster }) {
  const critical = (cluster.zones ?? []).filter(isCritical);
  if (critical.length === 0) return [];
  const effects = critical.map((zone) => `Losing zone ${zone.name} would stop ${groupsAtRisk(zone, cluster)}.`);
  return watch("zone loss", riskSummary(critical), effects.join(" "), remedy(cluster));
}

/**
 * The section of the nodes view, or false if no node has a zone.
 * @param {Cluster} cluster
 */
export function zonesSection(cluster) {
  const { zones = [] } = cluster;
  if (zones.length === 0) return false;
  const critical = zones.filter(isCritical);
  const summary = critical.length > 0 ? riskSummary(critical) : "The cluster survives the loss of any one zone";
  const row = (/** @type {Zone} */ zone) =>
    h(
      "li",
      { key: zone.name },
      h("b", {}, zone.name),
      h("span", { class: "dim" }, zone.nodes.join(", ")),
      isCritical(zone) && h("span", { class: "risk" }, `Losing this zone would stop ${groupsAtRisk(zone, cluster)}.`),
    );
  return h(
    "section",
    { key: "zones", "aria-label": "Zones" },
    heading("Zones"),
    h(
      "div",
      { class: "card zones" },
      h("h3", { class: critical.length > 0 ? "risk" : "safe" }, `${summary}.`),
      critical.length > 0 && h("p", { class: "dim" }, remedy(cluster)),
      h("ul", {}, zones.map(row)),
    ),
  );
}
