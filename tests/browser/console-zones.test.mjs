// Zones, edge nodes and replaced nodes in the console, against a stand-in for the API.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser, shot } from "./lib/browser.mjs";
import { cluster, figures, node, shard } from "./lib/console-samples.mjs";
import { startConsole } from "./lib/console-site.mjs";
import { barriers } from "./lib/ui-axe.mjs";

const WARNING = "After this change, losing zone a would stop 3 shards.";
const SHARDS = Array.from({ length: 8 }, (_, number) => shard(number));
const EDGE = { edge: true, leaders: 0, replicas: 0 };
const REPLACED = { state: "unreachable", replaced: true, leaders: 0, replicas: 0, connections: null };

const zone = (name, nodes, shards = [], metadata = false) => ({ name, nodes, shards_at_risk: shards, metadata_at_risk: metadata });
const zoned = (nodes, zones) => ({ ...cluster({ nodes, shards: SHARDS }), zones });

const SPREAD = zoned(
  [node(1, { zone: "a" }), node(2, { zone: "b" }), node(3, { zone: "c" }), node(4, { zone: null, ...EDGE })],
  [zone("a", ["n1"]), zone("b", ["n2"]), zone("c", ["n3"])],
);
const AT_RISK = zoned(
  [node(1, { zone: "a" }), node(2, { zone: "b" }), node(3, { zone: "a" }), node(4, { zone: "b", ...EDGE }), node(5, { zone: "c", ...REPLACED })],
  [zone("a", ["n1", "n3"], [3, 7], true), zone("b", ["n2", "n4"], [1]), zone("c", ["n5"])],
);

let browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser?.close());

/** Opens the nodes view. `requests` records drains and removals, and `dryRun` is the response to a dry run. */
async function open(t, status, { dryRun = [200, { warnings: [WARNING] }], accepted = {}, metrics = figures(100) } = {}) {
  const requests = [];
  const change = ({ method, url }) => {
    requests.push(`${method} ${url.replace("/v1/cluster/nodes/", "")}`);
    return url.endsWith("?dry_run=true") ? dryRun : [202, accepted];
  };
  const site = await startConsole({
    "/v1/cluster": status,
    "/v1/cluster/figures": metrics,
    "/v1/cluster/nodes/n2/drain": change,
    "/v1/cluster/nodes/n5": change,
  });
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 }, colorScheme: "light" });
  t.after(() => Promise.all([page.close(), site.close()]));
  await page.goto(`${site.origin}/console#nodes`);
  await page.getByLabel(/API key/).fill("any");
  await page.keyboard.press("Enter");
  const table = page.getByRole("table", { name: "Cluster nodes" });
  await table.waitFor();
  return { page, table, requests, dialog: page.getByRole("dialog"), zones: page.getByRole("region", { name: "Zones" }) };
}

async function overview(page) {
  await page.getByRole("link", { name: /Overview/ }).click();
  return page.getByRole("main", { name: "Overview" }).innerText();
}

/** Checks accessibility and horizontal overflow, and saves a screenshot, on a desktop and on a phone. */
async function checkLayout(page, name) {
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `overflow at ${width} px`);
    await shot(page, `console-zones-${name}-${width}`);
  }
  assert.deepEqual(await barriers(page, ["wcag2a", "wcag2aa"]), []);
}

for (const [name, status] of [
  ["an older node", cluster()],
  ["a cluster without zones", zoned([1, 2, 3].map((number) => node(number, { zone: null })), [])],
]) {
  test(`${name} shows no zones and gets no dry run`, async (t) => {
    const { page, table, dialog, zones, requests } = await open(t, status);
    assert.equal(await table.getByRole("columnheader", { name: "Zone" }).count(), 0);
    assert.equal(await zones.count(), 0);
    await page.getByRole("button", { name: "Drain n2" }).click();
    await dialog.getByRole("button", { name: "Drain n2" }).click();
    await dialog.waitFor({ state: "hidden" });
    assert.deepEqual(requests, ["POST n2/drain"]);
  });
}

test("a cluster in three zones with an edge node is healthy", async (t) => {
  const { page, table, zones } = await open(t, SPREAD);
  assert.deepEqual(await table.locator("tbody td:nth-child(2)").allInnerTexts(), ["a", "b", "c", "–"]);
  assert.deepEqual(await table.getByRole("rowheader", { name: /edge/ }).allInnerTexts(), ["n4 edge"]);
  assert.match(await zones.innerText(), /The cluster survives the loss of any one zone\./);
  await checkLayout(page, "spread");
  assert.match(await overview(page), /Healthy: 4 nodes/);
});

test("zones whose loss would stop a group are listed and raise a warning", async (t) => {
  const { page, table, zones } = await open(t, AT_RISK);
  assert.deepEqual(await table.getByRole("row", { name: /replaced/ }).getByRole("rowheader").allInnerTexts(), ["n5"]);
  assert.deepEqual(await zones.locator(".risk").allInnerTexts(), [
    "The cluster would not survive the loss of zone a or b.",
    "Losing this zone would stop shards 3 and 7, and the metadata group.",
    "Losing this zone would stop shard 1.",
  ]);
  await checkLayout(page, "at-risk");
  assert.match(await overview(page), /would not survive the loss of zone a or b\. Losing zone a would stop shards 3 and 7/);
  await page.getByRole("main").getByText(/Its replicas are assigned to other nodes/).waitFor();
});

test("the metadata group alone raises the warning", async (t) => {
  const nodes = [node(1, { zone: "a" }), node(2, { zone: "a" }), node(3, { zone: null })];
  const { page } = await open(t, zoned(nodes, [zone("a", ["n1", "n2"], [], true)]));
  assert.match(await overview(page), /Losing zone a would stop the metadata group\.\s+Set node\.zone on n3\./);
});

test("edge nodes do not count toward the replication factor", async (t) => {
  const { page } = await open(t, cluster({ nodes: [node(1), node(2), node(3, EDGE)] }));
  assert.match(await overview(page), /has 2 nodes besides its edge nodes, but the replication factor is 3/);
});

test("a drain cannot be confirmed before the dry run's warnings are shown", async (t) => {
  const { page, dialog, requests } = await open(t, SPREAD);
  const held = new Promise((resolve) => page.route(/dry_run/, resolve));
  await page.getByRole("button", { name: "Drain n2" }).click();
  await dialog.getByText("Checking the effect on zones").waitFor();
  assert.ok(await dialog.getByRole("button", { name: "Drain n2" }).isDisabled());
  await (await held).continue();
  await dialog.getByText(WARNING).waitFor();
  assert.deepEqual(requests, ["POST n2/drain?dry_run=true"]);
  await dialog.getByRole("button", { name: "Drain n2" }).click();
  await dialog.waitFor({ state: "hidden" });
  assert.deepEqual(requests, ["POST n2/drain?dry_run=true", "POST n2/drain"]);
});

test("a removal shows the warnings of the dry run, then those of the response", async (t) => {
  const { page, dialog, requests } = await open(t, AT_RISK, { accepted: { warnings: ["Zone c has no node left."] } });
  await page.getByRole("button", { name: "Remove n5" }).click();
  await dialog.getByText(WARNING).waitFor();
  await checkLayout(page, "remove");
  await dialog.getByRole("textbox").fill("n5");
  await dialog.getByRole("button", { name: "Remove n5" }).click();
  await dialog.getByText(/^Removing n5/).waitFor();
  assert.equal(await dialog.getByRole("status").innerText(), "Zone c has no node left.");
  assert.deepEqual(requests, ["DELETE n5?dry_run=true", "DELETE n5"]);
});

for (const [name, options, message, dryRuns] of [
  ["a failed dry run", { dryRun: [503, { detail: "no leader" }] }, /could not be checked: no leader/, 1],
  ["an ignored dry run", { dryRun: [202, {}] }, /has already started this operation/, 1],
  ["a dry run skipped during an upgrade", { metrics: figures(100, { 3: { figures: { version: "0.9.0" } } }) }, /was not checked/, 0],
]) {
  test(`${name} is reported and does not block the drain`, async (t) => {
    const { page, dialog, requests } = await open(t, SPREAD, options);
    await page.getByRole("button", { name: "Drain n2" }).click();
    await dialog.getByText(message).waitFor();
    assert.equal(requests.length, dryRuns);
    assert.ok(await dialog.getByRole("button", { name: "Drain n2" }).isEnabled());
  });
}
