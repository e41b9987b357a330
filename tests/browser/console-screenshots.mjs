// Takes the manual's screenshots of the console and the survey page:
// node --experimental-websocket tests/browser/console-screenshots.mjs
// They look best with the font Inter installed.

import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { openBrowser } from "./lib/browser.mjs";
import { openConsole, putCampaign } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { NPS_ID, startNodeWithNpsQuarter } from "./lib/nps-quarter.mjs";

const CSAT = {
  kind: "survey",
  lang: "en",
  questions: [{ id: "csat", type: "rating", score: "csat", look: "stars", title: "How was checkout?" }],
};
const TARGETING = {
  name: "Checkout CSAT",
  audience: { match: { plan: "pro", seats: { $gt: 5 }, signed_up: { $olderThan: "30d" } } },
  percent: 10,
  record: ["plan", "seats", "signed_up"],
  trigger: { event: "checkout", match: { total: { $gt: 50 } }, count: 3, delay: "10s" },
};

test("screenshots", async (t) => {
  const [browser, { node, responses }] = await Promise.all([openBrowser(), startNodeWithNpsQuarter()]);
  const page = await openConsole(t, browser, node, { reducedMotion: "reduce" });
  t.after(() => Promise.all([browser.close(), node.remove()]));
  async function take(name, path, height, ...texts) {
    await page.setViewportSize({ width: 1280, height });
    await page.goto(`${node.url}/console#${path}`);
    for (const text of texts) await page.getByText(text).filter({ visible: true }).first().waitFor();
    await page.screenshot({ path: fileURLToPath(new URL(`../../docs/images/console-${name}.png`, import.meta.url)) });
  }

  const { user } = responses.find(({ tags }) => tags.plan === "pro");
  const batch = Array.from({ length: 4000 }, (_, index) => ({
    type: "identify",
    userId: index === 0 ? user : `visitor-${index}`,
    traits: { plan: index % 3 ? "free" : "pro", seats: 3 + (index % 20), signed_up: "2024-03-01" },
  }));
  await node.api.call("POST", "/v1/batch", { body: { batch } });
  await node.api.call("POST", "/v1/users/visitor-1/events", { body: { event: "checkout" } });
  await putCampaign(node.api, "csat", CSAT, { ...TARGETING, draft: true });

  const results = `/campaigns/${NPS_ID}?range=last-quarter&interval=month&split=plan`;
  await take("results", results, 792, "+100", "Detractors", "Read all answers");
  await take("editor", "/new?template=nps", 860, "Very likely");
  await take("audience", "/campaigns/csat/edit?step=audience", 908, "Examples", "How was checkout?");
  await take("review", "/campaigns/csat/edit?step=review", 1042, "Ready to launch?", "Examples");
  await putCampaign(node.api, "csat", CSAT, TARGETING);
  await take("user", `/users/${encodeURIComponent(user)}`, 650, "Not in audience", "signed_up", "How likely");
});

test("the survey page", async (t) => {
  const [browser, node] = await Promise.all([openBrowser(), startNode()]);
  t.after(() => Promise.all([browser.close(), node.remove()]));
  const title = "How likely are you to recommend us to a friend or colleague?";
  const questions = [{ id: "nps", type: "rating", score: "nps", title, low: "Not likely", high: "Very likely" }];
  await putCampaign(node.api, "nps", { kind: "survey", title: "One quick question", theme: { accent: "#0f766e" }, questions });
  const { body } = await node.api.call("POST", "/v1/campaigns/nps/links", { body: { users: ["ann"] } });
  const page = await browser.newPage({ viewport: { width: 760, height: 460 } });
  await page.goto(`${node.url}/s?answer=9#${body.links[0].token}`);
  await page.getByText(title).waitFor();
  await page.screenshot({ path: fileURLToPath(new URL("../../docs/images/survey-page.png", import.meta.url)) });
});
