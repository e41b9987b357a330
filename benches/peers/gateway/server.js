// The baseline: one Node process in front of a store. It implements enough of Engage's protocol for
// `engage bench deliver --url`, and has no leases, outcome feed or failover.
import { createHmac } from "node:crypto";
import { createServer } from "node:http";
import { WebSocketServer } from "ws";
import { openPostgres } from "./postgres.js";
import { openValkey } from "./valkey.js";

/**
 * @typedef {object} Store Writes resolve after their commit. A failed write ends the process, and so the benchmark.
 * @property {(user: string, id: string, payload: string) => Promise<boolean>} publish Is false for a duplicate.
 * @property {(user: string, id: string) => Promise<unknown>} settle
 * @property {(user: string) => Promise<[id: string, payload: string][]>} listPending
 */

/** @type {Record<string, (port: number) => Promise<Store>>} */
const STORES = {
  postgres: (port) => openPostgres(port, { isBatched: false }),
  "postgres-batched": (port) => openPostgres(port, { isBatched: true }),
  valkey: openValkey,
  "no-store": async () => ({ publish: async () => true, settle: async () => {}, listPending: async () => [] }),
};

const [port, secret = "", storeName = "", storePort] = process.argv.slice(2);
const store = await STORES[storeName]?.(Number(storePort));
if (!store) throw new Error(`unknown store: ${storeName}`);
/** @type {Map<string, import("ws").WebSocket>} */
const sockets = new Map();

/** @type {(id: string, payload: string) => string} */
function offer(id, payload) {
  return `{"type":"offer","id":${JSON.stringify(id)},"window":"w","step":1,"steps":1,"payload":${payload}}`;
}

const http = createServer((request, response) => {
  const user = /^\/v1\/users\/([^/]+)\/engagements$/.exec(request.url ?? "")?.[1];
  if (!user) return void response.writeHead(404, { "content-length": 0 }).end();
  /** @type {Buffer[]} */
  const chunks = [];
  request.on("data", (chunk) => chunks.push(chunk));
  request.on("end", async () => {
    const { id, payload } = JSON.parse(Buffer.concat(chunks).toString());
    const text = JSON.stringify(payload);
    const isNew = await store.publish(user, id, text);
    if (isNew) sockets.get(user)?.send(offer(id, text));
    const body = JSON.stringify({ id, user, result: isNew ? "queued" : "duplicate" });
    const headers = { "content-type": "application/json", "content-length": body.length };
    response.writeHead(isNew ? 201 : 200, headers).end(body);
  });
});

new WebSocketServer({ server: http }).on("connection", (socket) => {
  let user = "";
  socket.on("error", console.error).on("message", async (frame) => {
    for (const { type, id, token } of [JSON.parse(frame.toString())].flat()) {
      if (type === "hello") {
        const [header, claims, signature] = token.split(".");
        const expected = createHmac("sha256", secret).update(`${header}.${claims}`).digest("base64url");
        if (signature !== expected) return socket.close();
        user = JSON.parse(Buffer.from(claims, "base64url").toString()).sub;
        sockets.set(user, socket);
        const offers = (await store.listPending(user)).map((entry) => offer(...entry));
        socket.send(`[${['{"type":"welcome"}', ...offers, '{"type":"caught_up"}']}]`);
      } else if (type === "ack") {
        await store.settle(user, id);
        socket.send(JSON.stringify({ type: "confirm", id, window: "w", state: "completed" }));
      }
    }
  });
});

http.listen(Number(port), "127.0.0.1", 4096);
