// The guide "Test your app". Its React Native example runs in clients/react-native.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Api } from "./lib/api.mjs";
import { freePort } from "./lib/ports.mjs";
import { clear, home, Process } from "./lib/process.mjs";
import { setUpViews } from "./lib/ui-live.mjs";
import { until } from "./lib/wait.mjs";

const GUIDE = readFileSync(new URL("../../docs/guides/testing.md", import.meta.url), "utf8");
const live = setUpViews();

test("the in-memory node is empty at each start", async (t) => {
  const address = `127.0.0.1:${await freePort()}`;
  const environment = {
    ...Object.fromEntries([...GUIDE.matchAll(/^export (\w+)=(.+)$/gm)].map(([, name, value]) => [name, value])),
    ENGAGE_HTTP__LISTEN: address,
    ENGAGE_CLUSTER__LISTEN: `127.0.0.1:${await freePort()}`,
  };
  const api = new Api(`http://${address}`, environment.ENGAGE_AUTH__API_KEYS.split(":")[1]);
  const directory = home();
  t.after(() => clear(directory));
  for (let start = 0; start < 2; start++) {
    const node = new Process({ args: ["serve"], environment, home: directory });
    try {
      await until(() => `the node is ready: ${node.log()}`, () => fetch(`${api.url}/readyz`).then(({ ok }) => ok, () => false));
      assert.equal((await api.call("GET", "/v1/users/ann/engagements/hello")).status, 404);
      await api.publish("ann", { id: "hello", payload: {} });
    } finally {
      await node.kill();
    }
  }
});

test("the views show nothing without constructable style sheets, and the client works", async () => {
  await live.publish({ kind: "banner", title: "Hello" });
  const page = await live.open({
    script: `delete Document.prototype.adoptedStyleSheets;
      delete CSSStyleSheet.prototype.replaceSync;
      console.warn = (text) => { window.warning = text; };`,
  });
  await page.evaluate(() => window.engage.track("loaded"));
  assert.match(await page.evaluate(() => window.warning), /the views are off/);
  assert.equal(await page.locator("engage-view").count(), 0);
});
