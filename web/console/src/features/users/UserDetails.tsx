import type { ReactNode } from "react";
import type { Schemas } from "@/api/types";
import { formatBytes, formatDateTime, formatTime, NONE, plural } from "@/lib/format";
import { CardTable } from "@/ui/CardTable";
import { Facts } from "@/ui/Page";
import type { Column } from "@/ui/Table";

function describeTags(tags: Schemas["DeviceAnswer"]["tags"]): string {
  const pairs = Object.entries(tags ?? {}).map(([name, value]) => `${name}: ${[value].flat().join(", ")}`);
  return pairs.join("; ") || NONE;
}

const COLUMNS: Column<Schemas["DeviceAnswer"]>[] = [
  { header: "Device", cell: ({ device }) => device },
  { header: "Node", cell: ({ node }) => node ?? NONE },
  { header: "Visible", cell: ({ visible }) => (visible ? "Yes" : "No") },
  { header: "Since", cell: ({ connected_at }) => formatDateTime(connected_at) },
  {
    header: "Connection",
    cell: ({ lease_until }) => (lease_until ? `Lost, can resume until ${formatTime(lease_until)}` : "Open"),
  },
  { header: "Token tags", cell: ({ tags }) => describeTags(tags) },
];

export function UserDetails({ record }: { record: Schemas["UserAnswer"] }): ReactNode {
  const { shard, owner, window, buffered, devices } = record;
  const facts = {
    Shard: shard,
    Owner: owner ?? NONE,
    Window: window ? `${window.id}, ${formatDateTime(window.opened_at)} to ${formatDateTime(window.closes_at)}` : NONE,
    "Replay buffer": `${plural(buffered.deliveries, "delivery", "deliveries")}, ${formatBytes(buffered.bytes)}`,
  };
  return (
    <details className="card">
      <summary>Devices and technical details</summary>
      <div className="stack">
        <Facts items={facts} />
        <CardTable
          label="Devices"
          columns={COLUMNS}
          rows={devices}
          rowKey={({ device }) => device}
          empty="No devices."
        />
      </div>
    </details>
  );
}
