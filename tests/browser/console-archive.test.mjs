// Archiving in the console, and the warnings about a full ledger and evictions.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  expectText,
  field,
  link,
  MARKUP,
  openConsole,
  putCampaign,
  region,
} from "./lib/console.mjs";
import { People } from "./lib/console-people.mjs";
import { press } from "./lib/keyboard.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY, READ_KEY } from "./lib/tokens.mjs";

const BANNER = { kind: "banner", text: "Maintenance tonight" };
const SURVEY = { kind: "survey", questions: [{ id: "nps", type: "rating", score: "nps", title: "Recommend us?" }] };
const EVICTION_WARNING_COUNT = 900;

let browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser.close());

async function setUp(t, settings) {
  const node = await startNode({ settings });
  const people = new People(node);
  t.after(() => {
    people.close();
    return node.remove();
  });
  return { node, people };
}

async function patch(node, id, body) {
  const response = await node.api.call("PATCH", `/v1/campaigns/${id}`, { body });
  assert.equal(response.status, 200, JSON.stringify(response.body));
}

test("a campaign is archived once its follow-up has ended, and keeps its results", async (t) => {
  const { node, people } = await setUp(t);
  await putCampaign(node.api, "nps", SURVEY, { name: "Quarterly NPS" });
  await people.answer("ann", "nps", 1, { nps: 9 });
  const audience = { match: { $campaign: { id: "nps", match: { state: "completed" } } } };
  await putCampaign(node.api, "thanks", BANNER, { name: MARKUP, audience });
  const page = await openConsole(t, browser, node, { path: "/campaigns/nps" });
  const dialog = page.getByRole("dialog");
  await press(button(page, "More"));
  await press(page.getByRole("menuitem", { name: "Archive" }));
  await expectText(dialog, /This ends the campaign.*Kept.*Removed.*Archiving is permanent/);
  await press(button(dialog, "Archive campaign"));
  assert.equal(await link(dialog.getByRole("alert"), MARKUP).getAttribute("href"), "#/campaigns/thanks");
  await checkPage(page, "archive-in-use");

  await patch(node, "thanks", { ended: true });
  await press(button(dialog, "Archive campaign"));
  await expectText(page.getByRole("status"), /Archived.*was archived on/);
  await expectText(page.getByRole("figure", { name: "Responses", exact: true }), /Responses 1\b/);
  await checkPage(page, "archived");
  assert.equal(await link(page, "Edit").or(button(page, "Pause")).count(), 0);
  await link(page, "Notifications").click();
  await expectText(page.getByRole("main"), "gets no new responses");
  await button(page, "More").click();
  await expectText(page.getByRole("menuitem"), /^Duplicate Download as file View outcomes Delete$/);
});

test("archived campaigns load on demand, keep their IDs and take no follow-ups", async (t) => {
  const { node } = await setUp(t);
  await putCampaign(node.api, "notice", BANNER, { name: "Old notice" });
  await patch(node, "notice", { archived: true });
  const page = await openConsole(t, browser, node);
  // A cluster with only archived campaigns is not a new one.
  await link(page, "Archived 1").waitFor();
  assert.equal(await region(page, "Install Engage").count(), 0);

  await putCampaign(node.api, "current", BANNER);
  const names = page.getByRole("table").getByRole("link");
  await expectText(names, /^current$/);
  const queries = new Set();
  page.on("request", (request) => {
    const { pathname, search } = new URL(request.url());
    if (pathname === "/v1/campaigns") queries.add(search);
  });
  await page.reload();
  await expectText(names, /^current$/);
  assert.deepEqual([...queries], ["?archived=false"]);
  await link(page, "All").click();
  await page.getByRole("row").filter({ hasText: "Archived" }).waitFor();
  await link(page, "Archived 1").click();
  await expectText(names, /^Old notice$/);
  await checkPage(page, "campaigns-archived");

  await page.goto(`${node.url}/console#/new?template=banner`);
  await field(page, "Name").fill("Notice");
  await link(page, "Review").click();
  await expectText(region(page, "Summary"), "ID notice-2");
  await link(page, "Audience").click();
  await press(field(page, "Users who match rules"));
  await press(button(page, "Add campaign rule"));
  await expectText(field(page, "Campaign").getByRole("option"), /^Choose… current$/);
});

test("a full ledger links to the campaigns to archive, for every role", async (t) => {
  const limits = { "cluster.shards": "1", "limits.ledger_bytes_per_shard": "1MiB", "buffer.max_bytes": "64KiB" };
  const { node, people } = await setUp(t, limits);
  await putCampaign(node.api, "nps", SURVEY, { name: "Quarterly NPS" });
  await people.answer("ann", "nps", 1, { nps: 9 });
  await patch(node, "nps", { ended: true });
  await putCampaign(node.api, "checkout", BANNER, { trigger: { event: "checkout" } });
  const body = { id: "large", payload: "x".repeat(15_000) };
  for (let index = 0; index < 80; index += 1) {
    const { status } = await node.api.call("POST", `/v1/users/user-${index}/engagements`, { body });
    assert.ok(status < 300 || status === 507, `status ${status}`);
  }
  const reader = await openConsole(t, browser, node, { key: READ_KEY });
  const advice = "Start with these ended campaigns: Quarterly NPS (1 user).";
  await expectText(reader.getByRole("status"), advice);
  await link(reader, "checkout").click();
  await expectText(reader.getByRole("alert"), "memory limit");
  await expectText(reader.getByRole("status"), advice);
  await checkPage(reader, "campaign-ledger-full");

  const admin = await openConsole(t, browser, node, { key: ADMIN_KEY, path: "/overview" });
  const suggestion = link(region(admin, "Cluster health"), "Quarterly NPS").first();
  await suggestion.waitFor();
  await checkPage(admin, "overview-ledger-full");
  await suggestion.click();
  await expectText(admin.getByRole("heading", { level: 1 }), "Quarterly NPS");
  await link(admin.getByRole("status").filter({ hasText: /The cluster is (degraded|unavailable)/ }), "Quarterly NPS").waitFor();
});

test("creating a campaign near the limit shows the warning about evictions", async (t) => {
  const { node } = await setUp(t, { "cluster.shards": "1" });
  for (let start = 0; start < EVICTION_WARNING_COUNT; start += 20) {
    const ids = Array.from({ length: 20 }, (_, index) => `old-${start + index}`);
    await Promise.all(ids.map((id) => putCampaign(node.api, id, BANNER).then(() => patch(node, id, { ended: true }))));
  }
  const page = await openConsole(t, browser, node, { path: "/new?template=banner" });
  await button(page, "Save draft").click();
  await expectText(page.getByRole("status"), /campaigns are stored.*evicts/);
  await checkPage(page, "editor-eviction");
  await link(page, "Close editor").click();
  await link(page, "Review and launch").waitFor();
  await expectText(page.getByRole("status"), /campaigns are stored.*evicts/);
});
