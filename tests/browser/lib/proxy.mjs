import { startFaultProxy } from "./fault-proxy.mjs";

/** Starts a proxy for a node that forwards HTTP and rejects WebSockets, as some office networks do. */
export async function startProxy(node) {
  const proxy = await startFaultProxy(node.url);
  proxy.set("no-websocket");
  return proxy;
}
