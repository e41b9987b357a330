import { useMutation, useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { api, bodyOf } from "@/api/client";
import { hasCode } from "@/api/errors";
import { queryClient } from "@/api/queryClient";
import type { Schemas } from "@/api/types";
import { plural } from "@/lib/format";
import { Dialog } from "@/ui/Dialog";
import { TextField } from "@/ui/Field";
import { Warnings } from "@/ui/Notice";
import { statusQuery } from "./queries";
import type { ClusterStatus, NodeStatus } from "./status";

export interface NodeAction {
  verb: "Drain" | "Remove";
  node: NodeStatus;
}

interface NodeActionDialogProps {
  action: NodeAction;
  status: ClusterStatus;
  onStarted: (change: Schemas["ChangeAnswer"]) => void;
  onClose: () => void;
}

export function NodeActionDialog({ action, status, onStarted, onClose }: NodeActionDialogProps): ReactNode {
  const { verb, node } = action;
  const isRemoval = verb === "Remove";
  const [typedName, setTypedName] = useState("");
  const check = useQuery({
    queryKey: ["node-dry-run", verb, node.name],
    queryFn: async () => (await bodyOf(send(action, { dry_run: true }))).warnings ?? [],
    staleTime: "static",
    gcTime: 0,
    retry: false,
  });
  const start = useMutation({
    mutationFn: () => bodyOf(send(action, {})),
    onSuccess: async (change) => {
      await queryClient.invalidateQueries(statusQuery);
      onClose();
      onStarted(change);
    },
  });
  if (hasCode(check.error, "last_node")) {
    return (
      <Dialog title={`${node.name} cannot be ${isRemoval ? "removed" : "drained"}`} onClose={onClose}>
        <p>
          No other node can lead its shards. Add a node with <code>engage join</code> first.
        </p>
      </Dialog>
    );
  }
  const isDisabled = check.isLoading || (isRemoval && typedName.trim() !== node.name);
  return (
    <Dialog
      title={`${verb} ${node.name}?`}
      onClose={onClose}
      mutation={start}
      action={{ label: `${verb} node`, run: start.mutate, isDangerous: isRemoval, isDisabled }}
    >
      <p>{isRemoval ? describeRemoval(node, status) : describeDrain(node)}</p>
      {check.isLoading && <p role="status">Checking the effect on the cluster…</p>}
      <Warnings
        warnings={check.error ? [`The effect on the cluster is unknown: ${check.error.message}`] : check.data}
      />
      {isRemoval && <TextField label={`Type ${node.name} to confirm`} value={typedName} onChange={setTypedName} />}
    </Dialog>
  );
}

function send({ verb, node }: NodeAction, query: { dry_run?: true }): Promise<{ data?: Schemas["ChangeAnswer"] }> {
  const params = { path: { name: node.name }, query };
  return verb === "Drain"
    ? api.POST("/v1/cluster/nodes/{name}/drain", { params })
    : api.DELETE("/v1/cluster/nodes/{name}", { params });
}

function describeDrain({ edge, leaders, connections }: NodeStatus): string {
  const clients = `The node asks ${plural(connections ?? 0, "client")} to reconnect elsewhere.`;
  const shards = edge ? "" : `It hands ${plural(leaders, "shard")} to new leaders and keeps its replicas.`;
  return `${clients} ${shards} Restart it to end the drain.`;
}

function describeRemoval({ name, replicas }: NodeStatus, { nodes, shards }: ClusterStatus): string {
  const permanence = "Removal is permanent. To rejoin, the node needs an empty data directory.";
  if (replicas === 0) return `The node holds no replicas. ${permanence}`;
  const others = nodes.filter((node) => node.name !== name && node.state !== "leaving" && !node.edge && !node.replaced);
  return shards.some(({ voters }) => voters.includes(name) && voters.length > others.length)
    ? `No other node can take over its replicas, so each shard will have only ${others.length}. ${permanence}`
    : `Other nodes take over its ${plural(replicas, "replica")}. ${permanence}`;
}
