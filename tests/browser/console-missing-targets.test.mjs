// A tour's missing targets, from a real page to the console's funnel and the command line.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { button, expectText, openConsole, putCampaign, region } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { binary } from "./lib/process.mjs";
import { EDITOR_KEY } from "./lib/tokens.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

test("the funnel counts the users who never found a stop's target", async (t) => {
  const nodes = [];
  const [browser, site] = await Promise.all([openBrowser(), startPages({ nodes })]);
  const node = await startNode({ origins: [site.origin] });
  t.after(() => Promise.all([browser.close(), node.remove(), site.close()]));
  nodes.push(node.url, node.url.replace("http", "ws"));
  const putTour = (id, stops) => {
    const engagement = { steps: stops.length, settle_on: "completed" };
    return putCampaign(node.api, id, { kind: "tour", if_missing: "wait", stops }, { engagement });
  };
  const expectTotals = (id, expected) =>
    until(`${id} has ${expected}`, async () => {
      const { shown, missing } = (await node.api.call("GET", `/v1/campaigns/${id}`)).body.totals;
      return `shown ${shown}, missing ${missing}` === expected;
    });
  const absent = { title: "Export", target: "#absent" };
  await putTour("elsewhere", [{ ...absent, where: "/reports" }]);
  await putTour("single", [absent]);
  await putTour("double", [{ title: "Search", target: "#late" }, absent]);

  const app = await browser.newPage();
  const attributes = `data-url="${node.url}" data-token-url="/engage-token?user=ann"`;
  await app.goto(site.add({ tag: `<script type="module" src="/engage-ui.js" ${attributes}></script>` }));
  await expectTotals("double", "shown 0, missing 1,0");
  await expectTotals("single", "shown 0, missing 1");

  await app.reload();
  await app.evaluate(() => {
    document.body.prepend(Object.assign(document.createElement("input"), { id: "late" }));
  });
  await button(app, "Next").click();
  await expectTotals("double", "shown 1, missing 0,1");
  await expectTotals("elsewhere", "shown 0, missing 0");

  const page = await openConsole(t, browser, node, { path: "/campaigns/single" });
  await expectText(region(page, "Funnel"), /1\. Export.*\b1 never found the target/);
  const args = ["campaign", "show", "double", "--url", node.url, "--key", EDITOR_KEY];
  const output = execFileSync(binary(), args, { encoding: "utf8" });
  assert.match(output, /^missing targets 0\/1$/m);
});
