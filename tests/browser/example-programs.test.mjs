// The manual's example programs lose nothing when a node fails at the worst moment. A stand-in picks that moment.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

async function setUp(t, program, path, respond) {
  const cwd = mkdtempSync(join(tmpdir(), "engage-example-"));
  const server = createServer(respond).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => {
    server.close();
    rmSync(cwd, { recursive: true });
  });
  const env = { ...process.env, no_proxy: "*", ENGAGE_URL: `http://127.0.0.1:${server.address().port}`, ENGAGE_API_KEY: "key" };
  const run = (...args) => promisify(execFile)(program, [fileURLToPath(new URL(path, import.meta.url)), ...args], { cwd, env });
  return { cwd, run };
}

test("consumer.mjs keeps a page whose cursor only some shards have stored", async (t) => {
  const pages = ['{"cursor":"a.1"}\n{"cursor":"b.1"}\n', '{"cursor":"a.1"}\n'];
  const { cwd, run } = await setUp(t, process.execPath, "../../docs/examples/consumer.mjs", ({ method }, response) =>
    method === "GET" ? response.end(pages.shift()) : response.writeHead(503).end("no leader"),
  );
  while (pages.length > 0) await assert.rejects(run(), /no leader/);
  assert.match(readdirSync(cwd).map((name) => readFileSync(join(cwd, name), "utf8")).join(""), /b\.1/);
});

test("sync.py fails if a page ends between two chunks", async (t) => {
  const { run } = await setUp(t, "python3", "../../docs/examples/sync.py", (_, response) =>
    response.setHeader("Engage-Cursor", "next").write('{"change":"delete","key":"a"}\n', () => response.socket.end()),
  );
  await assert.rejects(run("copy.db"), /IncompleteRead/);
});

test("sync.py names the cause of a failure in one line", async (t) => {
  const { run } = await setUp(t, "python3", "../../docs/examples/sync.py", (request) => request.socket.destroy());
  await assert.rejects(run("copy.db"), { code: 1, stderr: /^cannot read from http:.+\n$/ });
  await assert.rejects(run("missing/copy.db"), { code: 1, stderr: /^cannot update the database: .+\n$/ });
});
