// STUB
export default function OperationsPage(_: { tab: "overview" | "nodes" | "shards" }) {
  return null;
}
