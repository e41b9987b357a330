// Loopback ports for nodes. Each port stays reserved until the test process exits, including while its node is down.

import { once } from "node:events";
import { connect, createServer } from "node:net";

/**
 * Reserves a port on which nothing listens.
 *
 * Node.js cannot bind a socket without using it, so an idle connection holds the port after its listener has closed.
 * The kernel then assigns the port to no other socket, but a server that sets SO_REUSEADDR can still bind it.
 */
export async function freePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  const client = connect(port, "127.0.0.1");
  const [[accepted]] = await Promise.all([once(server, "connection"), once(client, "connect")]);
  server.close();
  client.unref();
  accepted.unref();
  return port;
}
