// The Results tab of an app whose tokens name an account: the unhappiest accounts, and one weight per account.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { checkPage, expectText, field, link, MARKUP, openConsole, putCampaign, region } from "./lib/console.mjs";
import { People } from "./lib/console-people.mjs";
import { startNode } from "./lib/node.mjs";
import { READ_KEY } from "./lib/tokens.mjs";

const SURVEY = {
  kind: "survey",
  questions: [
    { id: "nps", type: "rating", score: "nps", title: "Recommend?" },
    { id: "why", type: "text", title: "Why?", optional: true },
  ],
};
const SWITCH = "Count each account once";

let browser;
let node;
let people;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  people = new People(node);
  for (const id of ["nps", "consumer"]) await putCampaign(node.api, id, SURVEY);
  for (const [user, account, nps, why] of [
    ["ann", "big", 10, "Fast"],
    ["bob", "big", 10, null],
    ["cy", "big", 9, null],
    ["dee", "big", 10, null],
    ["eve", "small", 0, "Too slow"],
    ["fay", "small", 3, null],
    ["gus", MARKUP, 7, null],
    ["hal", undefined, 10, null],
  ]) {
    if (account) people.setTags(user, { "account.id": account });
    await people.answer(user, "nps", 2, { nps, why });
  }
  await people.answer("hal", "consumer", 2, { nps: 10, why: null });
});
after(() => {
  people.close();
  return Promise.all([browser.close(), node.remove()]);
});

const open = (t, path) => openConsole(t, browser, node, { path: `/campaigns/${path}`, key: READ_KEY });
const stat = (page, name) => page.getByRole("figure", { name, exact: true });

test("the unhappiest account comes first, and links to its comments", async (t) => {
  const page = await open(t, "nps");
  const accounts = region(page, "Accounts");
  await expectText(accounts, `small −100 2 Read comments ${MARKUP} 0 1 big +100 4 Read comments`);
  await expectText(accounts, "Not listed: 1 response without an account.");
  await checkPage(page, "results-accounts");
  await link(accounts.getByRole("row").filter({ has: link(page, "small") }), "Read comments").click();
  await expectText(region(page, "Responses"), /1–1 of 1.* Too slow/);
});

test("scores, shares and sample sizes can count each account once", async (t) => {
  const page = await open(t, "nps?view=table");
  await expectText(stat(page, "NPS"), "+37.5 8 answers");
  await field(page, SWITCH).click();
  await expectText(stat(page, "NPS"), "+25 4 accounts");
  await expectText(stat(page, "Responses"), "Responses 8");
  await expectText(region(page, "Trend"), "+25 (n = 4)");
  await expectText(region(page, "1. Recommend?"), /8 answers from 4 accounts .* Detractors 1 25% Passives 1 25% Promoters 2 50%/);
  await checkPage(page, "results-weighted");

  await page.reload();
  await expectText(stat(page, "NPS"), "+25 4 accounts");
  await field(page, SWITCH).click();
  await expectText(stat(page, "NPS"), "+37.5 8 answers");
});

test("a survey without accounts shows neither the list nor the checkbox", async (t) => {
  const page = await open(t, "consumer");
  await expectText(stat(page, "NPS"), "+100 1 answer");
  assert.deepEqual([await region(page, "Accounts").count(), await field(page, SWITCH).count()], [0, 0]);
});
