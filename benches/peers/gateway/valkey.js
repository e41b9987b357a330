import { Redis } from "ioredis";
import { batchWrites } from "./batch.js";

/** @typedef {(string | number)[]} Command */

const DAY_S = 86_400;
const PUBLISH_SCRIPT = `
  if not redis.call("SET", KEYS[1], "open", "NX", "EX", ${DAY_S}) then return 0 end
  redis.call("HSET", KEYS[2], ARGV[1], ARGV[2])
  return 1`;

/**
 * Opens a store whose writes resolve once the primary has synced them and a replica has received them.
 * Unlike Engage, it does not wait for the replica's sync, because WAITAOF can take a second to report that.
 * @type {(port: number) => Promise<import("./server.js").Store>}
 */
export async function openValkey(port) {
  const client = new Redis(port, "127.0.0.1");
  const script = String(await client.script("LOAD", PUBLISH_SCRIPT));
  const commit = batchWrites(async (/** @type {Command[]} */ commands) => {
    const results = (await client.pipeline(commands).call("WAIT", 1, 0).exec()) ?? [];
    for (const [error] of results) if (error) throw error;
    return commands.map((_, index) => results[index]?.[1]);
  });
  return {
    publish: async (user, id, payload) =>
      (await commit(["evalsha", script, 2, `key:${user}:${id}`, `open:${user}`, id, payload])) === 1,
    settle: (user, id) =>
      Promise.all([commit(["set", `key:${user}:${id}`, "done", "EX", DAY_S]), commit(["hdel", `open:${user}`, id])]),
    listPending: async (user) => Object.entries(await client.hgetall(`open:${user}`)),
  };
}
