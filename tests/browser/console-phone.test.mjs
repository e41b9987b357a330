// Every page of the console on a phone: nothing is off-screen, and pages for product teams avoid the API's terms.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser, shot } from "./lib/browser.mjs";
import { expectText, openConsole, putCampaign } from "./lib/console.mjs";
import { People } from "./lib/console-people.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const USER = "7f3c9a1e5b2d4c6f8a0e7f3c9a1e5b2d4c6f8a0e7f3c9a1e5b2d";
const COMMENT = "The export takes too long, see https://example.com/reports/2027/quarterly/export-of-all-projects";
const SURVEY = {
  kind: "survey",
  questions: [
    { id: "nps", type: "rating", score: "nps", title: "How likely are you to recommend us?" },
    { id: "why", type: "text", title: "Why?" },
  ],
};
const JARGON = /token tag|\banswer\.\w|\bengagements?\b|\bledger\b/i;

/** Each page, with a text that appears once its data has loaded. */
const TEAM_PAGES = [
  ["campaigns", "Quarterly NPS"],
  ["campaigns/nps", "Detractors"],
  ["campaigns/nps/responses", "takes too long"],
  ["campaigns/nps/settings", "Everyone"],
  ["campaigns/nps/history", /revision/i],
  ["campaigns/nps/notifications", /Slack|notification/],
  ["templates", "Custom"],
  ["campaigns/sorry/edit?step=content", "Why?"],
  ["campaigns/sorry/edit?step=audience", "known user"],
  ["campaigns/sorry/edit?step=timing", "After an event"],
  ["campaigns/sorry/edit?step=experiment", /variant/i],
  ["campaigns/sorry/edit?step=review", "known user"],
  ["users", "Find a user"],
  ["users/example.com", USER],
  [`users/${USER}`, /takes too long.*No answer to.*Timeline/],
  ["outcomes/from=newest", "takes too long"],
  ["settings", /cap/i],
];
const OPERATOR_PAGES = [
  ["overview", "Nodes ready"],
  ["nodes", "Sync p99"],
  ["shards", /Leader.*n1/],
  ["webhooks", "warehouse"],
  ["audit", "Request ID"],
];

/** Runs in the page. Lists the elements that scroll sideways, and the text and controls that leave the screen. */
function findOverflow() {
  const isOverflowing = (element) => {
    if (element.closest(".visually-hidden, svg")) return false;
    const scrolls = /auto|scroll/.test(getComputedStyle(element).overflowX) && !element.matches("input, textarea");
    const { left, right, width } = element.getBoundingClientRect();
    return (
      (scrolls && element.scrollWidth > element.clientWidth + 1) || (width > 0 && (left < 0 || right > innerWidth + 1))
    );
  };
  const found = [...document.body.querySelectorAll("*")].filter(isOverflowing);
  const names = found
    .slice(0, 3)
    .map((element) => `${element.localName}.${element.className}: ${element.textContent.slice(0, 40)}`);
  return document.documentElement.scrollWidth > innerWidth ? ["the page", ...names] : names;
}

let browser;
let node;
let people;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  people = new People(node);
});
after(() => {
  people.close();
  return Promise.all([browser.close(), node.remove()]);
});

test("every page fits 390 px and uses plain words", async (t) => {
  await putCampaign(node.api, "nps", SURVEY, { name: "Quarterly NPS" });
  const match = { $or: [{ $campaign: { id: "nps", match: { "answer.nps": { $lte: 6 } } } }, { tier: "gold" }] };
  await putCampaign(node.api, "sorry", SURVEY, { name: "Apology to detractors", audience: { match } });
  const email = "alexandra.konstantinopoulou@engineering.example.com";
  await node.api.call("PATCH", `/v1/users/${USER}/attributes`, { body: { email } });
  await people.answer(USER, "nps", 2, { nps: 3, why: COMMENT });
  const body = { url: `${node.url}/hooks/${USER}`, campaigns: ["none"] };
  const webhook = await node.api.call("PUT", "/v1/webhooks/warehouse", { body });
  assert.ok(webhook.status < 300, JSON.stringify(webhook.body));

  const page = await openConsole(t, browser, node, { key: ADMIN_KEY, viewport: { width: 390, height: 800 } });
  const main = page.getByRole("main");
  const faults = [];
  for (const entry of [...TEAM_PAGES, ...OPERATOR_PAGES]) {
    const [path, text] = entry;
    await page.goto(`${node.url}/console#/${path}`);
    await expectText(main, text);
    await until(`${path} has loaded`, async () => (await main.getByText("Loading…").count()) === 0);
    const jargon = TEAM_PAGES.includes(entry) ? (JARGON.exec(await main.innerText()) ?? []) : [];
    await main.locator("details").evaluateAll((all) => all.map((details) => details.setAttribute("open", "")));
    faults.push(...[...jargon, ...(await page.evaluate(findOverflow))].map((fault) => `${path}: ${fault}`));
    if (process.env.SHOTS) await shot(page, `console-phone-${path.replace(/\W+/g, "-")}`, { fullPage: true });
  }
  assert.deepEqual(faults, []);
});
