// A loopback TCP proxy that injects network faults between one client and one HTTP server. It needs only Node.js.

import { once } from "node:events";
import { connect, createServer } from "node:net";

/**
 * | Fault          | Open connections                      | New connections                          |
 * |----------------|---------------------------------------|------------------------------------------|
 * | `none`         | Resume. Half-open ones are reset.     | Work                                     |
 * | `stall`        | Hold their data until the fault ends  | Hold their data until the fault ends     |
 * | `half-open`    | Lose all data, and never close        | Work                                     |
 * | `kill`         | Are reset                             | Are reset                                |
 * | `portal`       | Are reset                             | Get a captive portal's page, status 403  |
 * | `no-websocket` | Are reset                             | Work, except that WebSockets get a 403   |
 */
export const FAULTS = ["none", "stall", "half-open", "kill", "portal", "no-websocket"];

const FORBIDDEN = "HTTP/1.1 403 Forbidden\r\ncontent-type: text/html\r\nconnection: close\r\n\r\n<h1>Wi-Fi login</h1>";

/** Starts a proxy for the server at the URL `target`. */
export async function startFaultProxy(target) {
  const server = createServer({ noDelay: true }).listen(0, "127.0.0.1");
  await once(server, "listening");
  return new FaultProxy(server, new URL(target));
}

class FaultProxy {
  fault = "none";
  /** The number of requests that got a 403. */
  refused = 0;
  /** The number of connections that clients have opened. */
  accepted = 0;
  #server;
  #target;
  #connections = new Set();
  /** A promise that is pending during a stall. */
  #stall;
  #endStall;

  constructor(server, target) {
    this.url = `http://127.0.0.1:${server.address().port}`;
    this.#server = server.on("connection", (client) => this.#serve(client));
    this.#target = target;
  }

  /** Replaces the current fault with one of `FAULTS`. */
  set(fault) {
    if (!FAULTS.includes(fault)) throw new Error(`unknown fault "${fault}"; hint: use one of ${FAULTS.join(", ")}`);
    if (fault === "stall" && this.fault === "stall") return;
    this.fault = fault;
    if (fault === "stall") {
      this.#stall = new Promise((resolve) => {
        this.#endStall = resolve;
      });
      return;
    }
    for (const connection of this.#connections) {
      if (fault === "half-open") connection.isHalfOpen = true;
      else if (fault !== "none" || connection.isHalfOpen) this.#reset(connection);
    }
    this.#endStall?.();
  }

  /** Sends new connections to the server at another URL, as a load balancer does. */
  retarget(target) {
    this.#target = new URL(target);
  }

  /** Sends a text frame to the client on each WebSocket. The server must not be in the middle of a frame. */
  inject(text) {
    const payload = Buffer.from(text);
    const { length } = payload;
    const header = length < 126 ? [0x81, length] : [0x81, 126, length >> 8, length & 0xff];
    for (const { client, isWebSocket } of this.#connections) {
      if (isWebSocket && client.writable) client.write(Buffer.concat([Buffer.from(header), payload]));
    }
  }

  async close() {
    this.set("kill");
    await once(this.#server.close(), "close");
  }

  async #serve(client) {
    const connection = { client, upstream: undefined, isHalfOpen: false };
    client.on("error", () => {});
    this.accepted += 1;
    if (this.fault === "kill") return this.#reset(connection);
    this.#connections.add(connection);
    await this.#relay(connection, client, (chunk) => {
      if (connection.upstream) connection.upstream.write(chunk);
      else if (!client.writableEnded) this.#route(connection, chunk);
    });
    // The server must not notice that the client has left a half-open connection.
    if (connection.isHalfOpen) return;
    connection.upstream?.end();
    this.#connections.delete(connection);
  }

  /** Rejects a connection or connects it to the server, depending on its first chunk. */
  async #route(connection, head) {
    const { client } = connection;
    connection.isWebSocket = /^upgrade: websocket/im.test(head);
    if (this.fault === "portal" || (this.fault === "no-websocket" && connection.isWebSocket)) {
      this.refused += 1;
      client.end(FORBIDDEN);
      return;
    }
    const upstream = connect({ host: this.#target.hostname, port: this.#target.port, noDelay: true });
    connection.upstream = upstream.on("error", () => {});
    upstream.write(head);
    await this.#relay(connection, upstream, (chunk) => client.write(chunk));
    if (!connection.isHalfOpen) client.end();
  }

  /** Passes the data of `socket` to `deliver` until it closes. A stall delays both the data and the close. */
  async #relay(connection, socket, deliver) {
    try {
      for await (const chunk of socket) {
        await this.#stall;
        if (this.#connections.has(connection) && !connection.isHalfOpen) deliver(chunk);
      }
    } catch {
      // A reset ends the connection like a close.
    }
    await this.#stall;
  }

  #reset(connection) {
    this.#connections.delete(connection);
    // Node.js cannot reset a socket while it is shutting down.
    if (connection.client.writable) connection.client.resetAndDestroy();
    else connection.client.destroy();
    connection.upstream?.destroy();
  }
}
