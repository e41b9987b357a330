// The console's frame: login, roles, URLs and how the bundle is served.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request } from "node:http";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { button, checkPage, expectText, field, link, logIn, openConsole, putCampaign, region } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY, EDITOR_KEY, PUBLISH_KEY, READ_KEY } from "./lib/tokens.mjs";

let browser;
let node;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
});
after(() => Promise.all([browser.close(), node.remove()]));

test("login explains why a key is rejected", async (t) => {
  const page = await openConsole(t, browser, node, { key: null });
  for (const [key, message] of [
    ["wrong", "Invalid API key"],
    [PUBLISH_KEY, "Log in with a read, editor or admin key"],
    ["ключ", "Invalid API key"],
  ]) {
    await field(page, "API key").fill(key);
    await button(page, "Log in").click();
    await expectText(page.getByRole("alert"), message);
  }
  await checkPage(page, "login");
  await logIn(page, ` ${EDITOR_KEY} `);
  await expectText(page.getByRole("banner"), node.address);
});

test("the console works without the functions that the oldest supported browsers lack", async (t) => {
  const page = await openConsole(t, browser, node, { path: "/nodes", key: null });
  await page.addInitScript(() => {
    delete AbortSignal.any;
    for (const name of ["toReversed", "toSorted", "toSpliced", "with"]) delete Array.prototype[name];
  });
  await page.reload();
  await logIn(page, ADMIN_KEY);
  await page.getByRole("table").first().waitFor();
  const copies = await page.evaluate((list) => [list.toReversed(), list.toSorted(), list.toSpliced(1, 1), list.with(-1, 0), list], [2, 3, 1]);
  assert.deepEqual(copies, [[1, 3, 2], [1, 2, 3], [2, 1], [2, 3, 0], [2, 3, 1]]);
});

test("the first page transfers at most 250 KB, and a reload takes its files from the cache", async (t) => {
  const page = await openConsole(t, browser, node);
  async function transferredBytes() {
    await page.getByRole("link", { name: /^NPS/ }).waitFor();
    const entries = await page.evaluate(() => performance.getEntriesByType("resource").map((entry) => entry.toJSON()));
    return entries.filter(({ name }) => !/\/v1\/|\/sso$/.test(name)).reduce((sum, entry) => sum + entry.transferSize, 0);
  }
  if (process.env.CONSOLE_DIR) return t.skip("the node does not serve this bundle");
  const bytes = await transferredBytes();
  t.diagnostic(`${bytes} bytes`);
  assert.ok(bytes > 50_000 && bytes <= 250_000, `${bytes} bytes`);
  await page.reload();
  assert.equal(await transferredBytes(), 0);
});

test("URLs of earlier versions open their pages", async (t) => {
  const id = "a/b%2F?ü";
  await putCampaign(node.api, id, { kind: "banner", title: "Hello" });
  const page = await openConsole(t, browser, node, { key: ADMIN_KEY });
  for (const [hash, title] of [
    ["overview", /Overview|Operations/],
    ["campaigns", "Campaigns"],
    ["nodes", /Nodes|Operations/],
    [`campaigns/${encodeURIComponent(id)}`, id],
    ["shards", /Shards|Operations/],
    ["users", "Users"],
    ["users/ann%40example.com", "ann@example.com"],
    ["outcomes", "Outcomes"],
    ["webhooks", "Webhooks"],
    ["audit", "Audit log"],
    ["unknown", "Campaigns"],
  ]) {
    await page.goto(`${node.url}/console#${hash}`);
    await expectText(page.getByRole("heading", { level: 1 }), title);
  }
});

test("a page that the role cannot use names the required role", async (t) => {
  const page = await openConsole(t, browser, node, { key: READ_KEY, path: "/nodes" });
  await expectText(page.getByRole("main"), "requires the admin role");
  assert.equal(await link(page, "Operations").count(), 0);
  await page.goto(`${node.url}/console#/new?template=nps`);
  await expectText(page.getByRole("main"), "requires the editor or admin role");
});

test("the console works under a proxy's path prefix", async (t) => {
  const proxy = createServer((incoming, outgoing) => {
    const [, path] = /^\/engage(\/.*)$/.exec(incoming.url) ?? [];
    if (!path) return outgoing.writeHead(404).end();
    const upstream = request(node.url + path, { method: incoming.method, headers: incoming.headers }, (response) =>
      response.pipe(outgoing.writeHead(response.statusCode, response.headers)),
    );
    incoming.pipe(upstream.on("error", () => outgoing.destroy()));
  }).listen(0, "127.0.0.1");
  t.after(() => proxy.close().closeAllConnections());
  await once(proxy, "listening");
  const url = `http://127.0.0.1:${proxy.address().port}/engage`;
  const page = await openConsole(t, browser, { url }, { path: "/new?template=nps" });
  await region(page, "Preview").getByText(/^How likely/).waitFor();
});
