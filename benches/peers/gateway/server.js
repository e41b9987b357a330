// A hand-built baseline: one Node process in front of Valkey. It implements enough of Engage's protocol for
// `engage bench deliver --url`, and has no leases, outcome feed or failover.
import { createHmac } from "node:crypto";
import { createServer } from "node:http";
import { Redis } from "ioredis";
import { WebSocketServer } from "ws";

/** @typedef {(string | number)[]} Command */

const [port, valkeyPort, secret = ""] = process.argv.slice(2);
const DAY_S = 86_400;
const store = new Redis(Number(valkeyPort), "127.0.0.1");
const publishScript = await store.script(
  "LOAD",
  `if not redis.call("SET", KEYS[1], "open", "NX", "EX", ${DAY_S}) then return 0 end
   redis.call("HSET", KEYS[2], ARGV[1], ARGV[2])
   return 1`,
);
/** @type {Map<string, import("ws").WebSocket>} */
const sockets = new Map();
/** @type {{commands: Command[], resolve: (result: unknown) => void}[]} */
const queue = [];
let isFlushing = false;

/**
 * Resolves with the first command's result, once the primary has synced all commands and a replica has received them.
 * Unlike Engage, it does not wait for the replica's sync, because WAITAOF can take a second to report that.
 * @type {(...commands: Command[]) => Promise<unknown>}
 */
function commit(...commands) {
  if (!isFlushing) setImmediate(flush);
  isFlushing = true;
  return new Promise((resolve) => queue.push({ commands, resolve }));
}

/** @type {() => Promise<void>} */
async function flush() {
  while (queue.length > 0) {
    const batch = queue.splice(0);
    const pipeline = store.pipeline(batch.flatMap((item) => item.commands));
    const results = (await pipeline.call("WAIT", 1, 0).exec()) ?? [];
    for (const [error] of results) if (error) throw error;
    let index = 0;
    for (const { commands, resolve } of batch) {
      resolve(results[index]?.[1]);
      index += commands.length;
    }
  }
  isFlushing = false;
}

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
    const isNew = await commit(["evalsha", String(publishScript), 2, `key:${user}:${id}`, `open:${user}`, id, text]);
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
        const offers = Object.entries(await store.hgetall(`open:${user}`)).map((entry) => offer(...entry));
        socket.send(`[${['{"type":"welcome"}', ...offers, '{"type":"caught_up"}']}]`);
      } else if (type === "ack") {
        await commit(["set", `key:${user}:${id}`, "done", "EX", DAY_S], ["hdel", `open:${user}`, id]);
        socket.send(JSON.stringify({ type: "confirm", id, window: "w", state: "completed" }));
      }
    }
  });
});

http.listen(Number(port), "127.0.0.1", 4096);
