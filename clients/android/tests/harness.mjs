// Runs a node, a fault proxy and Chromium for the Robolectric tests. It exchanges JSON lines with Harness.kt.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { startFaultProxy } from "../../../tests/browser/lib/fault-proxy.mjs";
import { startNode } from "../../../tests/browser/lib/node.mjs";
import { token } from "../../../tests/browser/lib/tokens.mjs";

const { chromium } = createRequire(new URL("../../../tests/browser/", import.meta.url))("playwright-core");
const node = await startNode({ settings: { "views.link_schemes": "acme", "limits.heartbeat": "5m", "cluster.shards": "2" } });
const proxy = await startFaultProxy(node.url);
const browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium" });
const context = await browser.newContext({ isMobile: true, hasTouch: true, reducedMotion: "reduce" });
const pages = new Map();
const write = (message) => console.log(JSON.stringify(message));

const calls = {
  url: () => proxy.url,
  fault: (name) => proxy.set(name),
  connections: () => proxy.accepted,
  inject: (text) => proxy.inject(text),
  token: (user, tag, account, seconds) => token(user, { seconds, tags: { user: tag, "account.id": account } }),
  responses: async (id) => (await node.api.call("GET", `/v1/campaigns/${id}/responses`)).body,
  delivery: (user, id) => node.api.delivery(user, id),
  devices: async (user) => (await node.api.devices(user)).length,
  async api(method, path, body) {
    const response = await node.api.call(method, path, { body });
    if (response.status >= 300) throw new Error(JSON.stringify(response.body));
  },
  async open(id, asset, channel) {
    const page = await context.newPage();
    pages.set(id, page);
    await page.exposeFunction("toHost", (text) => write({ page: id, text }));
    await page.evaluate(`void (window.${channel} = { postMessage: (text) => void toHost(text) })`);
    await page.setContent(readFileSync(new URL(`../../webview/${asset}`, import.meta.url), "utf8"));
  },
  resize: (id, width, height) => pages.get(id).setViewportSize({ width, height }),
  evaluate: (id, script) => pages.get(id).evaluate(script),
  close: (id) => pages.get(id).close(),
  shows: (id, text) => pages.get(id).getByText(text).first().isVisible(),
  isEnabled: (id, selector) => pages.get(id).locator(selector).last().isEnabled(),
  tap: (id, selector) => pages.get(id).locator(selector).last().tap(),
  fill: (id, text) => pages.get(id).getByRole("textbox").fill(text),
};

// One call at a time keeps the order of a WebView's calls.
for await (const line of createInterface(process.stdin)) {
  const [ref, name, ...args] = JSON.parse(line);
  try {
    write({ ref, result: await calls[name](...args) });
  } catch (error) {
    write({ ref, error: `${name}: ${error.message}` });
  }
}
await browser.close();
await proxy.close();
await node.remove();
