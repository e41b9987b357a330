// How the cluster is, and how it has been for the last minutes.

import { chart } from "./chart.js";
import { h } from "./dom.js";
import { bytes, count, plural, rate, took } from "./format.js";
import { heading, tile, troubles } from "./parts.js";

const CHARTS = [
  {
    id: "flow",
    title: "Throughput per second",
    show: rate,
    least: 1,
    lines: [
      { field: "publishes", label: "publishes", className: "one" },
      { field: "offers", label: "offers", className: "two" },
      { field: "acks", label: "confirmed acks", className: "three" },
    ],
  },
  {
    id: "confirm",
    title: "Ack-to-confirm latency",
    show: took,
    least: 0.001,
    lines: [
      { field: "confirm50", label: "p50", className: "one" },
      { field: "confirm99", label: "p99", className: "two" },
    ],
  },
  {
    id: "commit",
    title: "Commit and disk latency",
    show: took,
    least: 0.001,
    lines: [
      { field: "commit99", label: "commit p99", className: "one" },
      { field: "sync99", label: "sync p99", className: "two" },
    ],
  },
  { id: "connections", title: "Client connections", show: count, least: 10, lines: [{ field: "connections", label: "open", className: "one" }] },
];

export function overview(app, actions) {
  const { verdict, history, now } = app;
  return [
    h(
      "section",
      { class: `card verdict ${verdict.level}`, key: "verdict", "aria-labelledby": "verdict" },
      h("h2", { id: "verdict" }, verdict.sentence),
      verdict.troubles.length > 0 && troubles(verdict.troubles),
    ),
    h("dl", { class: "tiles", key: "tiles" }, tiles(app)),
    h(
      "section",
      { key: "charts" },
      heading("Recent activity"),
      h(
        "div",
        { class: "charts" },
        CHARTS.map((one) =>
          chart({
            ...one,
            points: history.points,
            now,
            ui: { cursor: app.ui.cursor, setCursor: actions.setCursor, isTable: app.ui.tables.has(one.id), toggleTable: () => actions.toggleTable(one.id) },
          }),
        ),
      ),
    ),
  ];
}

function tiles({ cluster, figures, history }) {
  const ready = cluster.nodes.filter((node) => node.state === "ready").length;
  const led = cluster.shards.filter((shard) => shard.leader !== null).length;
  const measured = (figures?.nodes ?? []).map((node) => node.figures).filter(Boolean);
  const owned = measured.flatMap((node) => node.shards);
  const sum = (list, field) => list.reduce((all, one) => all + (one[field] ?? 0), 0);
  const now = history.points.at(-1) ?? {};
  return [
    tile("Nodes ready", `${ready} of ${cluster.nodes.length}`),
    tile("Shards with a leader", `${led} of ${cluster.shards.length}`),
    tile("Users", sum(cluster.shards, "users")),
    tile("Buffered deliveries", sum(owned, "buffered_deliveries"), bytes(sum(owned, "buffered_bytes"))),
    tile("Connections", now.connections ?? null, now.acks > 0 && `${rate(now.acks)} acks/s`),
    tile("Memory", bytes(sum(measured, "memory_bytes")), `on ${plural(measured.length, "node")}`),
  ];
}
