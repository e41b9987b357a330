// Runs every example of docs/guides/publishing.md, and the two programs that it links to, against a real node.
// It also runs the merge request of docs/guides/targeting.md.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, request as forward } from "node:http";
import { createServer as createTcpServer } from "node:net";
import { dirname, join } from "node:path";
import { json } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { startNode } from "./lib/node.mjs";
import { clear, home } from "./lib/process.mjs";
import { PUBLISH_KEY, READ_KEY } from "./lib/tokens.mjs";

const GUIDE = readFileSync(new URL("../../docs/guides/publishing.md", import.meta.url), "utf8");
const TARGETING_GUIDE = readFileSync(new URL("../../docs/guides/targeting.md", import.meta.url), "utf8");
const [SETUP, ...BLOCKS] = [...GUIDE.matchAll(/^```(\w*)\n(.*?)^```/gms)].map(([, language, code]) => ({
  language,
  code,
}));
const INTERPRETERS = {
  sh: ["bash", "-euc"],
  python: ["python3", "-B", "-c"],
  js: [process.execPath, "--input-type=module", "-e"],
};

const REPORT = JSON.stringify({ id: "report-4", payload: { kind: "toast", title: "A report was shared" } });
const EXPORT = JSON.stringify({ id: "export-18", payload: { kind: "toast", title: "Your export is ready" } });
const PYTHON_MODULE = fileURLToPath(new URL("../../docs/examples/publish.py", import.meta.url));
const NODE_MODULE = new URL("../../docs/examples/publish.mjs", import.meta.url);

/** The code that imports each program and calls its functions. The arguments are JSON. */
const CALLS = {
  python: {
    load: `import sys
sys.path.insert(0, ${JSON.stringify(dirname(PYTHON_MODULE))})
from publish import publish, publish_many`,
    single: (user) => `print(publish(${user}, ${EXPORT})["status"])`,
    bulk: (users) => `for item in publish_many(${users}, ${REPORT}):
    print("failed:", item["user"], item["code"], item["detail"])`,
  },
  js: {
    load: `import { publish, publishMany } from ${JSON.stringify(NODE_MODULE)};`,
    single: (user) => `console.log((await publish(${user}, ${EXPORT})).status);`,
    bulk: (users) => `for (const item of await publishMany(${users}, ${REPORT})) {
  console.log("failed:", item.user, item.code, item.detail);
}`,
  },
};

/** Runs a code block and returns its output. */
async function run({ language, code }, { cwd, variables }) {
  const [program, ...options] = INTERPRETERS[language];
  const env = { PATH: process.env.PATH, ...variables };
  const { stdout } = await promisify(execFile)(program, [...options, code], { cwd, env, timeout: 120_000 });
  return stdout.trim();
}

/** Converts a documented response to a pattern, in which `…` matches any text. */
function toPattern(response) {
  const escaped = response.trim().replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  return new RegExp(`^${escaped.replaceAll("…", ".*")}$`);
}

/** Starts a proxy that replaces the node's first responses with `faults`: a status, or "drop" for no response. */
async function startProxy(context, node, faults) {
  const proxy = { url: "", requestCount: 0 };
  const server = createServer((request, response) => {
    const fault = faults[proxy.requestCount++];
    const upstream = forward(node.url + request.url, { method: request.method, headers: request.headers }, (reply) => {
      if (fault === "drop") response.destroy();
      else if (fault) response.writeHead(fault, { "Retry-After": "0" }).end();
      else reply.pipe(response.writeHead(reply.statusCode, reply.headers));
      reply.resume();
    });
    request.pipe(upstream);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close());
  proxy.url = `http://127.0.0.1:${server.address().port}`;
  return proxy;
}

/** Starts a proxy that redirects every request to the node. */
async function startRedirectingProxy(context, node, status) {
  const proxy = { url: "", requestCount: 0 };
  const server = createServer((request, response) => {
    proxy.requestCount++;
    request.resume();
    response.writeHead(status, { Location: node.url + request.url }).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close());
  proxy.url = `http://127.0.0.1:${server.address().port}`;
  return proxy;
}

/** Starts a server that accepts connections and never responds. */
async function startHungNode(context) {
  const sockets = [];
  const server = createTcpServer((socket) => socket.once("data", () => sockets.push(socket)).on("error", () => {}));
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return { url: `http://127.0.0.1:${server.address().port}`, requestCount: () => sockets.length };
}

/** Starts a stand-in for a node without a quorum: a bulk publish returns 200, and every item has a retryable error. */
async function startIsolatedNode(context) {
  const isolated = { url: "", requests: [] };
  const server = createServer(async (request, response) => {
    const { users, engagement } = await json(request);
    isolated.requests.push(users);
    const error = { id: engagement.id, status: "error", code: "unavailable", detail: "no quorum", retry_after: 0 };
    response.end(JSON.stringify({ results: users.map((user) => ({ user, ...error })) }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close());
  isolated.url = `http://127.0.0.1:${server.address().port}`;
  return isolated;
}

test("curl examples print the documented responses, with the generated key", async (context) => {
  const cwd = home();
  const node = await startNode({ settings: { "node.data_dir": join(cwd, "data"), "auth.api_keys": "" } });
  context.after(async () => {
    await node.remove();
    clear(cwd);
  });
  const setup = SETUP.code.replace("http://127.0.0.1:7400", node.url);
  assert.ok(setup.includes(node.url), "the first block sets the default URL");
  const blocks = BLOCKS.filter(({ language }) => language !== "python" && language !== "js");
  assert.match(blocks.map(({ language }) => language).join(" "), /^(sh json ?)+$/, "each command has a response");
  for (let index = 0; index < blocks.length; index += 2) {
    const output = await run({ language: "sh", code: setup + blocks[index].code }, { cwd });
    assert.match(output, toPattern(blocks[index + 1].code));
    assert.equal(JSON.parse(output).warnings, undefined);
  }
});

test("merge example moves a delivery to the user", async (context) => {
  const node = await startNode();
  context.after(() => node.remove());
  const [, code, response] = /^## Merge users\n.*?```sh\n(.*?)```\n\n```json\n(.*?)```/ms.exec(TARGETING_GUIDE);
  await node.api.publish(JSON.parse(response).from, { id: "welcome", payload: { title: "Hello" } });
  const variables = { ENGAGE_URL: node.url, ENGAGE_API_KEY: PUBLISH_KEY };
  for (const attempt of ["first attempt", "retry"]) {
    assert.equal(await run({ language: "sh", code }, { variables }), response.trim(), attempt);
  }
  assert.equal((await node.api.deliveries("ann")).length, 1);
});

for (const language of ["python", "js"]) {
  test(`${language} example in the guide publishes once, and fails on a redirect`, async (context) => {
    const node = await startNode();
    context.after(() => node.remove());
    const user = "acme/zoë #1?";
    const [example, ...others] = BLOCKS.filter((block) => block.language === language);
    assert.deepEqual(others, [], "the guide has one example per language");
    const code = example.code.replace('"ann"', JSON.stringify(user));
    const publish = (url) => run({ language, code }, { variables: { ENGAGE_URL: url, ENGAGE_API_KEY: PUBLISH_KEY } });

    const proxy = await startRedirectingProxy(context, node, 301);
    await assert.rejects(publish(proxy.url), { stderr: /(failed with|HTTP Error) 301/ });
    assert.equal(await publish(node.url), "queued");
    assert.equal(await publish(node.url), "duplicate");
    assert.equal((await node.api.deliveries(user)).length, 1);
  });

  describe(`${language} program`, () => {
    const { load, single, bulk } = CALLS[language];
    let node;

    function runWithNodes(calls, urls, key = PUBLISH_KEY) {
      const nodes = urls.length > 1 ? { ENGAGE_URLS: urls.join(",") } : { ENGAGE_URL: urls[0] };
      return run({ language, code: [load, ...calls].join("\n") }, { variables: { ...nodes, ENGAGE_API_KEY: key } });
    }

    function publish({ url, user = "ann", key }) {
      return runWithNodes([single(JSON.stringify(user))], [url], key);
    }

    /** Runs a single publish to `user`, and then a bulk publish to `users`. */
    function publishMany({ urls, user, users }) {
      return runWithNodes([single(JSON.stringify(user)), bulk(JSON.stringify(users))], urls);
    }

    function publishOnlyMany(urls, users) {
      return runWithNodes([bulk(JSON.stringify(users))], urls);
    }

    before(async () => {
      node = await startNode();
    });
    after(() => node?.remove());

    test("publishes once, and encodes the user ID", async () => {
      for (const user of ["ann", "acme/zoë #1?"]) {
        assert.equal(await publish({ url: node.url, user }), "queued");
        assert.equal(await publish({ url: node.url, user }), "duplicate");
        assert.equal((await node.api.deliveries(user)).length, 1);
      }
    });

    test("retries without creating a second delivery", async (context) => {
      const proxy = await startProxy(context, node, ["drop", 429, 502, 504]);
      assert.equal(await publish({ url: proxy.url, user: "bob" }), "duplicate");
      assert.equal((await node.api.deliveries("bob")).length, 1);
    });

    test("gives up after five attempts", async (context) => {
      const proxy = await startProxy(context, node, Array(5).fill(503));
      await assert.rejects(publish({ url: proxy.url, user: "cleo" }), { stderr: /publish failed with 503/ });
      assert.equal(proxy.requestCount, 5);
    });

    test("reports a rejection without retrying", async (context) => {
      const proxy = await startProxy(context, node, []);
      await assert.rejects(publish({ url: proxy.url, key: READ_KEY }), { stderr: /failed with 403: .*forbidden/ });
      assert.equal(proxy.requestCount, 1);
    });

    test("reports a redirect without following it", async (context) => {
      for (const status of [301, 302, 303, 307, 308]) {
        const proxy = await startRedirectingProxy(context, node, status);
        await assert.rejects(publish({ url: proxy.url, user: "max" }), { stderr: new RegExp(`failed with ${status}`) });
        assert.equal(proxy.requestCount, 1);
      }
    });

    test("prints the warning of a bulk item", async () => {
      assert.equal(await publishOnlyMany([node.url], ["nia", "oli"]), "");
      await node.api.withdraw("oli", "report-4");
      assert.match(await publishOnlyMany([node.url], ["nia", "oli"]), /^oli `id` belongs to a withdrawn delivery.+$/);
    });

    test("skips a hung node, and does not return to it", async (context) => {
      const hung = await startHungNode(context);
      assert.equal(await publishMany({ urls: [hung.url, node.url], user: "dan", users: ["eve"] }), "queued");
      assert.equal(hung.requestCount(), 1);
      for (const user of ["dan", "eve"]) assert.equal((await node.api.deliveries(user)).length, 1);
    });

    test("accepts a list of URLs with spaces and trailing slashes", async (context) => {
      const proxy = await startProxy(context, node, [503]);
      const variables = { ENGAGE_URLS: `${proxy.url}/ ${node.url}/, `, ENGAGE_API_KEY: PUBLISH_KEY };
      const code = `${load}\n${single('"lena"')}`;
      assert.equal(await run({ language, code }, { variables }), "duplicate");
      assert.equal(proxy.requestCount, 1);
    });

    test("reports a failed bulk item without retrying it", async (context) => {
      await node.api.publish("gus", { id: "report-4", payload: { title: "Other content" } });
      const proxy = await startProxy(context, node, []);
      const output = await publishMany({ urls: [proxy.url], user: "fay", users: ["gus", "hal"] });
      assert.match(output, /^queued\nfailed: gus different_engagement .+$/);
      assert.equal(proxy.requestCount, 2);
      assert.equal((await node.api.deliveries("hal")).length, 1);
    });

    test("retries bulk items on the next node", async (context) => {
      const isolated = await startIsolatedNode(context);
      assert.equal(await publishOnlyMany([isolated.url, node.url], ["ida", "jon"]), "");
      assert.deepEqual(isolated.requests, [["ida", "jon"]]);
      for (const user of ["ida", "jon"]) assert.equal((await node.api.deliveries(user)).length, 1);
    });

    test("reports a bulk item that fails five times", async (context) => {
      const isolated = await startIsolatedNode(context);
      assert.equal(await publishOnlyMany([isolated.url], ["kim"]), "failed: kim unavailable no quorum");
      assert.equal(isolated.requests.length, 5);
    });
  });
}
