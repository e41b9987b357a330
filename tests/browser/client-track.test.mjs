// `track` on a page that has only the script tag, against a real node.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { complaints, openBrowser } from "./lib/browser.mjs";
import { startNode } from "./lib/node.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

let browser, site, node, page, faults;

before(async () => {
  const nodes = [];
  [browser, site] = await Promise.all([openBrowser(), startPages({ nodes })]);
  node = await startNode({ origins: [site.origin] });
  nodes.push(node.url, node.url.replace("http", "ws"));
});

afterEach(async () => {
  await page?.close();
  assert.deepEqual(faults?.splice(0) ?? [], []);
});

after(() => Promise.all([browser?.close(), node?.remove(), site?.close()]));

test("an event just before a redirect triggers a campaign on the next page, and counts once", async () => {
  await putCampaign("first", { event: "checkout", match: { total: { $gt: 50 } } }, "*/thanks");
  await putCampaign("third", { event: "checkout", count: 3 });
  const address = await open("ann");
  await page.evaluate(async () => {
    await client.ready();
    // A navigation inside `evaluate` could destroy the page before the call returns.
    addEventListener("click", () => {
      engageEvents.push(["checkout", { total: 80 }]);
      location.href += "/thanks";
    });
  });
  await page.mouse.click(1, 1);
  await page.waitForURL(`${address}/thanks`);
  await banner("first").waitFor();
  await until("the first banner has settled", async () => (await node.api.delivery("ann", "first")).state === "completed");

  await page.reload();
  await page.waitForFunction(() => window.client);
  // Stored events are sent first, so any duplicate has been counted when this call resolves.
  await page.evaluate(() => client.track("checkout"));
  const { body } = await node.api.call("GET", "/v1/users/ann/campaigns");
  assert.equal(body.campaigns.find(({ id }) => id === "third").reason, "trigger");
  await page.evaluate(() => client.track("checkout"));
  await banner("third").waitFor();
});

test("an event pushed before the script loads triggers a campaign", async () => {
  await putCampaign("early", { event: "opened" });
  await open("bea", '(window.engageEvents ??= []).push(["opened"]);');
  await banner("early").waitFor();
});

const banner = (name) => page.getByRole("region", { name });

async function putCampaign(id, trigger, where) {
  const body = { audience: "everyone", trigger, engagement: { payload: { kind: "banner", title: id, where } } };
  const response = await node.api.call("PUT", `/v1/campaigns/${id}`, { body });
  assert.ok(response.status < 300, JSON.stringify(response.body));
}

/** Opens a page that runs `script` before the script tag, and returns its URL. */
async function open(user, script = "") {
  page = await browser.newPage();
  faults = complaints(page);
  const address = site.add({
    script: `addEventListener("engage", ({ detail }) => { window.client = detail; }); ${script}`,
    tag: `<script type="module" src="/engage-ui.js" data-url="${node.url}" data-token-url="/engage-token?user=${user}"></script>`,
  });
  await page.goto(address);
  return address;
}
