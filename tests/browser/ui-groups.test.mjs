// A survey that waits for its page does not block its group, with the built-in views and a real node.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { complaints, openBrowser } from "./lib/browser.mjs";
import { startNode } from "./lib/node.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

let browser, site, node;

before(async () => {
  const nodes = [];
  [browser, site] = await Promise.all([openBrowser(), startPages({ nodes })]);
  node = await startNode({ origins: [site.origin] });
  nodes.push(node.url, node.url.replace("http", "ws"));
});

after(async () => {
  await Promise.all([browser?.close(), node?.remove(), site?.close()]);
});

/** Publishes a survey for `/checkout/done` and one for every page, then opens another page and reaches the checkout. */
async function reachCheckout(user, fields) {
  for (const [id, where] of [["checkout", "/checkout/done"], ["general"]]) {
    // Different slots, so that only the group can keep the two surveys apart.
    const slot = where ? "bottom" : "corner";
    const payload = { kind: "survey", where, slot, questions: [{ id: "q", type: "text", title: id }] };
    await node.api.publish(user, { id, payload, settle_on: "completed", group: "survey", window: "30d", ...fields });
  }
  const page = await (await browser.newContext()).newPage();
  const faults = complaints(page);
  const attributes = `data-url="${node.url}" data-token-url="/engage-token?user=${user}"`;
  await page.goto(site.add({ tag: `<script type="module" src="/engage-ui.js" ${attributes}></script>` }));
  await page.getByRole("heading", { name: "general" }).waitFor();
  await until("the general survey is shown", async () => (await node.api.delivery(user, "general")).state === "shown");
  const { state, holders, waits } = await node.api.delivery(user, "checkout");
  assert.deepEqual([state, holders, waits.for], ["offered", [], "app"]);

  await page.evaluate(() => history.pushState(null, "", "/checkout/done"));
  await waitsFor(user, "group");
  assert.equal(await page.getByRole("heading", { name: "checkout" }).count(), 0);
  return { page, faults };
}

function waitsFor(user, reason) {
  return until(`the checkout survey waits for ${reason}`, async () => (await node.api.delivery(user, "checkout")).waits?.for === reason);
}

test("a survey that waits for its page lets another of its group go first, and then follows it", async () => {
  const { page, faults } = await reachCheckout("ann");
  await node.api.withdraw("ann", "general");
  await page.getByRole("heading", { name: "checkout" }).waitFor();
  assert.deepEqual(faults, []);
});

test("spacing applies when the page is reached later", async () => {
  const { page, faults } = await reachCheckout("bob", { spacing: "7d" });
  await node.api.withdraw("bob", "general");
  await waitsFor("bob", "spacing");
  await page.getByRole("heading", { name: "general" }).waitFor({ state: "detached" });
  assert.equal(await page.getByRole("heading", { name: "checkout" }).count(), 0);
  assert.deepEqual(faults, []);
});
