import { type ReactNode, useEffect, useRef, useState } from "react";
import type { Schemas } from "@/api/types";
import { plural } from "@/lib/format";
import { CardTable } from "@/ui/CardTable";
import { Notice, Warnings } from "@/ui/Notice";
import { Card } from "@/ui/Page";
import { LinksCard } from "./LinksCard";
import { type NodeAction, NodeActionDialog } from "./NodeActionDialog";
import { NodeTable } from "./NodeTable";
import { type ClusterStatus, isDrained, loadOf, type NodeStatus } from "./status";
import { groupsAtRisk, zoneRisk } from "./zones";

export function NodesTab({ status }: { status: ClusterStatus }): ReactNode {
  const [action, setAction] = useState<NodeAction | null>(null);
  const [change, setChange] = useState<Schemas["ChangeAnswer"] | null>(null);
  const isRemoval = change?.state === "leaving";
  const removalNotice = useRef<HTMLParagraphElement>(null);
  useEffect(() => {
    if (change) removalNotice.current?.focus();
  }, [change]);
  return (
    <>
      {status.nodes.map((node) => node.state === "draining" && <DrainCard key={node.id} node={node} />)}
      <Card title="Nodes">
        {isRemoval && (
          <p ref={removalNotice} tabIndex={-1}>
            The removal of {change.name} has started. A node leaves this list when it holds no more replicas.
          </p>
        )}
        <Warnings warnings={change?.warnings} />
        <NodeTable status={status} onAction={setAction} />
      </Card>
      {status.zones.length > 0 && <ZonesCard status={status} />}
      {status.nodes.length > 1 && <LinksCard status={status} />}
      {action && (
        <NodeActionDialog action={action} status={status} onStarted={setChange} onClose={() => setAction(null)} />
      )}
    </>
  );
}

function DrainCard({ node }: { node: NodeStatus }): ReactNode {
  return (
    <Card title={`Drain of ${node.name}`}>
      <progress aria-label="Drain progress" value={1 - loadOf(node) / Math.max(1, node.loadBeforeDrain)} />
      <p role="status">
        {isDrained(node)
          ? "The node is drained. You can stop it for maintenance or remove it. A restart returns it to service."
          : `The node still leads ${plural(node.leaders, "shard")} and has ${plural(node.connections ?? 0, "client")}.`}
      </p>
    </Card>
  );
}

function ZonesCard({ status }: { status: ClusterStatus }): ReactNode {
  const risk = zoneRisk(status);
  return (
    <Card title="Zones">
      <Notice tone={risk ? "warning" : "good"}>
        {risk ? `${risk.title}. ${risk.advice}` : "The cluster survives the loss of any one zone."}
      </Notice>
      <CardTable
        label="Zones"
        rows={status.zones}
        rowKey={(zone) => zone.name}
        columns={[
          { header: "Zone", cell: (zone) => <strong>{zone.name}</strong> },
          { header: "Nodes", cell: (zone) => zone.nodes.join(", ") },
          { header: "Losing it would stop", cell: (zone) => groupsAtRisk(zone, status.shards.length) || "nothing" },
        ]}
      />
    </Card>
  );
}
