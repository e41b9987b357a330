import pg from "pg";
import { batchWrites } from "./batch.js";

/** @typedef {import("./server.js").Store} Store */

const POOL_SIZE = 32;
// A settled delivery loses its payload but keeps its row, so that a repeated publish is still a duplicate.
const SCHEMA = "CREATE TABLE deliveries (user_id text, id text, payload text, PRIMARY KEY (user_id, id))";
const STATEMENTS = {
  listPending: "SELECT id, payload FROM deliveries WHERE user_id = $1 AND payload IS NOT NULL",
  publish: "INSERT INTO deliveries VALUES ($1, $2, $3) ON CONFLICT DO NOTHING",
  settle: "UPDATE deliveries SET payload = NULL WHERE user_id = $1 AND id = $2",
  publishAll: `INSERT INTO deliveries SELECT * FROM unnest($1::text[], $2::text[], $3::text[])
               ON CONFLICT DO NOTHING RETURNING user_id, id`,
  settleAll: `UPDATE deliveries SET payload = NULL FROM unnest($1::text[], $2::text[]) AS acks (ack_user_id, ack_id)
              WHERE user_id = ack_user_id AND id = ack_id RETURNING user_id, id`,
};

/**
 * Opens a store that runs one prepared statement per write, or one per batch of writes.
 * @type {(port: number, options: {isBatched: boolean}) => Promise<Store>}
 */
export async function openPostgres(port, { isBatched }) {
  const pool = new pg.Pool({ host: "127.0.0.1", port, user: "postgres", max: POOL_SIZE, idleTimeoutMillis: 0 });
  // Each connection is a server process, which must exist before the benchmark starts for its CPU time to count.
  const clients = await Promise.all(Array.from({ length: POOL_SIZE }, () => pool.connect()));
  for (const client of clients) client.release();
  await pool.query(SCHEMA);

  /** @type {(name: keyof typeof STATEMENTS, values: unknown[]) => Promise<pg.QueryResult>} */
  const execute = (name, values) => pool.query({ name, text: STATEMENTS[name], values });

  /**
   * Returns a function that writes one row, and resolves with whether the row changed.
   * @type {(name: "publish" | "settle") => (...row: string[]) => Promise<boolean>}
   */
  function createWriter(name) {
    if (!isBatched) return async (...row) => (await execute(name, row)).rowCount === 1;
    const write = batchWrites(async (/** @type {string[][]} */ rows) => {
      const columns = (rows[0] ?? []).map((_, column) => rows.map((row) => row[column]));
      const result = await execute(`${name}All`, columns);
      const changed = new Set(result.rows.map((row) => `${row.user_id}/${row.id}`));
      // Deleting the key makes a repeat within the batch a duplicate.
      return rows.map(([user, id]) => changed.delete(`${user}/${id}`));
    });
    return (...row) => write(row);
  }

  return {
    publish: createWriter("publish"),
    settle: createWriter("settle"),
    listPending: async (user) => (await execute("listPending", [user])).rows.map((row) => [row.id, row.payload]),
  };
}
