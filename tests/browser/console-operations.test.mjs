// The console's operations pages on a real three-node cluster. Zones and a large cluster are mocked.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { startCluster } from "./lib/cluster.mjs";
import { button, checkPage, definitionOf, expectText, field, link, openConsole, putCampaign, region } from "./lib/console.mjs";
import { Member } from "./lib/crowd.mjs";
import { ADMIN_KEY } from "./lib/tokens.mjs";
import { DEADLINE_MS, until } from "./lib/wait.mjs";

let browser;
let cluster;
before(async () => {
  [browser, cluster] = await Promise.all([openBrowser(), startCluster(3)]);
});
after(() => Promise.all([browser.close(), cluster.remove()]));

const open = (t, path) => openConsole(t, browser, cluster.node("n1"), { path, key: ADMIN_KEY });
const rows = (page, name) => page.getByRole("table", { name, exact: true }).locator("tbody tr");
const nodeRow = (page, name) => rows(page, "Nodes").filter({ hasText: name });

/** Opens a mocked cluster with nine nodes in three zones and 64 shards. The test can change the returned responses. */
async function openLargeCluster(t, path) {
  const view = await cluster.api.cluster();
  const { body: metrics } = await cluster.api.call("GET", "/v1/cluster/figures");
  const names = Array.from({ length: 9 }, (_, index) => `engage-${index}`);
  view.health = { state: "healthy", problems: [] };
  view.nodes = names.map((name, id) => ({ ...view.nodes[0], id, name, state: "ready", zone: "abc"[id % 3] }));
  view.shards = Array.from({ length: 64 }, (_, shard) => {
    const voters = [0, 1, 2].map((offset) => names[(shard + offset) % 9]);
    return { ...view.shards[0], shard, voters, leader: shard === 5 ? null : voters[0], lag: shard === 7 ? 5000 : 0 };
  });
  view.zones = [..."abc"].map((name, zone) => {
    return { name, nodes: names.filter((_, id) => id % 3 === zone), shards_at_risk: [], metadata_at_risk: false };
  });
  const { figures } = metrics.nodes.find((node) => node.figures);
  const links = names.map((node) => ({ ...figures.links[0], node }));
  metrics.nodes = names.map((name, id) => ({ id, name, figures: { ...figures, links } }));
  const page = await open(t, path);
  await page.route("**/v1/cluster", (route) => route.fulfill({ json: view }));
  await page.route("**/v1/cluster/figures", (route) => route.fulfill({ json: metrics }));
  await page.reload();
  return { page, view, metrics };
}

test("the overview shows the verdict, rates and latencies", async (t) => {
  const device = await Member.join(cluster.node("n2"), "ann");
  t.after(() => device.close());
  const page = await open(t, "/overview");
  await expectText(region(page, "Cluster health"), "Healthy");
  await expectText(page.getByRole("figure", { name: "Nodes ready" }), "3 of 3");
  for (const id of ["nps", "tour", "banner"]) await cluster.api.publish("ann", { id, payload: {} });
  await expectText(region(page, "Ack-to-confirm latency"), /p50: [\d.]+ m?s/);
  await checkPage(page, "overview");
  await field(page, "Tables").check();
  await expectText(rows(page, "Throughput per second"), /:\d\d (0\.)?[1-9]/);
  await link(page, "Nodes").click();
  await expectText(nodeRow(page, "n2"), /Ready .* MB/);
  await expectText(rows(page, "Links"), /^(n\d( [\d.]+ m?s){2} ?){3}$/);
  await field(page, "Link metric").selectOption("Bytes per second");
  await expectText(rows(page, "Links"), /^(n\d( [\d.]+ k?B){2} ?){3}$/);
});

test("a hidden tab sends no requests", async (t) => {
  const page = await open(t, "/nodes");
  await page.clock.install();
  await page.reload();
  await nodeRow(page, "n1").waitFor();
  await page.evaluate(() => {
    Object.defineProperty(document, "visibilityState", { configurable: true, value: "hidden" });
    const send = window.fetch;
    window.requestCount = 0;
    window.fetch = (...request) => {
      window.requestCount += 1;
      return send(...request);
    };
  });
  await page.clock.runFor(30_000);
  assert.equal(await page.evaluate(() => window.requestCount), 0);
  await page.evaluate(() => {
    delete document.visibilityState;
    document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
  });
  await until("polling resumes", () => page.evaluate(() => window.requestCount > 0));
});

test("64 shards fit, and can be sorted and filtered", async (t) => {
  const { page } = await openLargeCluster(t, "/shards");
  await expectText(region(page, "Shards"), "64 of 64");
  await button(page, "Lag").press("Enter");
  await expectText(rows(page, "Shards").first(), /^7 .* 5,000/);
  await field(page, "Led by").selectOption("engage-7");
  await expectText(region(page, "Shards"), "7 of 64");
  await checkPage(page, "shards");
  await field(page, "Led by").selectOption("Any node");
  await field(page, "Only shards with problems").check();
  await expectText(region(page, "Shards"), "2 of 64");
  await field(page, "Led by").selectOption("No leader");
  await expectText(rows(page, "Shards"), /^5 None/);
});

test("zones at risk and missing metrics do not change the verdict", async (t) => {
  const { page, view } = await openLargeCluster(t, "/nodes");
  await expectText(region(page, "Zones"), "survives the loss of any one zone");
  Object.assign(view.zones[1], { shards_at_risk: [3, 7], metadata_at_risk: true });
  await checkPage(page, "nodes");
  await expectText(rows(page, "Zones").nth(1), "the metadata group and shards 3 and 7");
  await page.route("**/v1/cluster/figures", (route) => route.fulfill({ status: 503 }));
  await link(page, "Overview").click();
  await page.getByText("Metrics could not be loaded").waitFor();
  await expectText(region(page, "Further warnings"), "would not survive the loss of zone b");
  await expectText(region(page, "Cluster health"), "Healthy");
});

test("a drain waits for its dry run", async (t) => {
  const { page } = await openLargeCluster(t, "/nodes");
  const dialog = page.getByRole("dialog");
  const requests = [];
  await page.route("**/v1/cluster/nodes/**", (route) => requests.push(route));
  for (const [response, message] of [
    [{ json: { warnings: ["zone b would have no replicas"] } }, "Zone b would have no replicas."],
    [{ status: 503 }, "The effect on the cluster is unknown"],
  ]) {
    await button(page, "Drain engage-1").click();
    const dryRun = await until("the dry run is sent", () => requests.pop());
    assert.match(dryRun.request().url(), /engage-1\/drain\?dry_run=true$/);
    assert.ok(await button(dialog, "Drain node").isDisabled());
    await dryRun.fulfill(response);
    await expectText(dialog, message);
    assert.ok(await button(dialog, "Drain node").isEnabled());
    await button(dialog, "Cancel").click();
  }
  await button(page, "Drain engage-1").click();
  await (await until("the dry run is sent", () => requests.pop())).fulfill({ json: {} });
  await button(dialog, "Drain node").click();
  const drain = await until("the drain is sent", () => requests.pop());
  await drain.fulfill({ status: 202, json: { name: "engage-1", state: "draining", warnings: ["zone b is weaker"] } });
  await expectText(region(page, "Nodes"), "Zone b is weaker.");
});

test("dead nodes are reported on every page, including the node that serves it", async (t) => {
  const [n1, n2, n3] = cluster.nodes;
  const page = await open(t, "/nodes");
  await n3.kill();
  await expectText(nodeRow(page, "n3"), "Unreachable");
  await expectText(rows(page, "Links"), /n1 .* Down n2 .* Down/);
  await link(page, "Users").click();
  await expectText(page.getByRole("main"), "The cluster is degraded. n3: unreachable. Start the node");
  await link(page, "View cluster health").click();
  await expectText(region(page, "Cluster health"), /Degraded .* n3: unreachable.* Fewer than 3 working replicas/);
  await checkPage(page, "overview-degraded");

  await n1.kill();
  const alert = page.getByRole("alert").filter({ hasText: "has not responded since" });
  assert.equal(await alert.getByRole("link").getAttribute("href"), `${n2.url}/console`);
  await expectText(region(page, "Cluster health"), "Unknown");
  await Promise.all([n1.start(), n3.start()]);
  await alert.waitFor({ state: "detached" });
  await expectText(region(page, "Cluster health"), "Healthy");
});

test("an edit during a failover is kept, and is published once", async (t) => {
  await cluster.whole();
  await putCampaign(cluster.api, "news", { kind: "banner", title: "Before" }, { audience: "listed" });
  // The leader of shard 0 decides every change of a campaign.
  const leader = cluster.node((await cluster.api.cluster()).shards[0].leader);
  const serving = cluster.nodes.find((node) => node !== leader);
  const page = await openConsole(t, browser, serving, { path: "/campaigns/news/edit" });
  await field(page, "Title").fill("During");
  await link(page, "Review").click();
  await expectText(page.getByRole("main"), "During");
  // The leader dies just before the node gets the write.
  const isWrite = (request) => request.method() === "PUT" && !request.url().includes("dry_run");
  await page.route("**/v1/campaigns/news*", async (route) => {
    if (isWrite(route.request()) && leader.isRunning) await leader.kill();
    await route.continue();
  });
  const responded = page.waitForResponse((response) => isWrite(response.request()), { timeout: 3 * DEADLINE_MS });
  const [response] = await Promise.all([responded, button(page, "Publish changes").click()]);
  await cluster.led();
  if (!response.ok()) {
    // The election outlasted the request, which depends on the machine's speed.
    await expectText(page.getByRole("alert"), "may have been applied");
    // The console writes again only if the first write was not applied.
    await button(page, "Publish changes").click();
  }
  await button(page, "Pause").waitFor();
  assert.equal(leader.isRunning, false);
  assert.equal((await definitionOf(serving.api, "news")).engagement.payload.title, "During");
  assert.equal((await serving.api.call("GET", "/v1/campaigns/news")).body.revision, 2);
  await leader.start();
});

test("a node is drained and then removed", async (t) => {
  await cluster.whole();
  const page = await open(t, "/nodes");
  await button(page, "Drain n2").click();
  await button(page, "Drain node").click();
  await expectText(region(page, "Drain of n2"), "The node is drained");
  await expectText(page.locator(":focus"), /^Remove$/);
  await page.keyboard.press("Enter");
  await expectText(page.getByRole("dialog"), "each shard will have only 2");
  assert.ok(await button(page, "Remove node").isDisabled());
  await field(page, "Type n2 to confirm").fill("n2");
  await button(page, "Remove node").click();
  await expectText(page.locator(":focus"), /^The removal of n2 has started/);
  await nodeRow(page, "n2").waitFor({ state: "detached" });
});
