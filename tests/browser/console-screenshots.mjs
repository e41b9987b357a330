// Takes the manual's screenshots of the console and the survey page:
// node tests/browser/console-screenshots.mjs
// They look best with the font Inter installed.

import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { openBrowser } from "./lib/browser.mjs";
import { button, field, link, openConsole, putCampaign, region } from "./lib/console.mjs";
import { Member } from "./lib/crowd.mjs";
import { startNode } from "./lib/node.mjs";
import { clockAt, NPS_ID, startNodeWithNpsQuarter } from "./lib/nps-quarter.mjs";
import { ADMIN_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const SCREEN = { reducedMotion: "reduce", viewport: { width: 1280, height: 1010 } };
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

let browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser.close());

/** Saves a picture of a page or an element. */
const save = (subject, name) =>
  subject.screenshot({ path: fileURLToPath(new URL(`../../docs/images/${name}.png`, import.meta.url)) });
const group = (page, name) => page.getByRole("group", { name, exact: true });

async function launch(page) {
  await link(page, "Review").click();
  await button(page, "Launch").click();
  await button(page, "Pause").waitFor();
}

test("screenshots", async (t) => {
  const { node, responses } = await startNodeWithNpsQuarter();
  const page = await openConsole(t, browser, node, { reducedMotion: "reduce" });
  t.after(() => node.remove());
  async function take(name, path, height, ...texts) {
    await page.setViewportSize({ width: 1280, height });
    await page.goto(`${node.url}/console#${path}`);
    for (const text of texts) await page.getByText(text).filter({ visible: true }).first().waitFor();
    await save(page, `console-${name}`);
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
  const node = await startNode();
  t.after(() => node.remove());
  const title = "How likely are you to recommend us to a friend or colleague?";
  const questions = [{ id: "nps", type: "rating", score: "nps", title, low: "Not likely", high: "Very likely" }];
  await putCampaign(node.api, "nps", { kind: "survey", title: "One quick question", theme: { accent: "#0f766e" }, questions });
  const { body } = await node.api.call("POST", "/v1/campaigns/nps/links", { body: { users: ["ann"] } });
  const page = await browser.newPage({ viewport: { width: 760, height: 460 } });
  await page.goto(`${node.url}/s?answer=9#${body.links[0].token}`);
  await page.getByText(title).waitFor();
  await save(page, "survey-page");
});

test("the Share dialog", async (t) => {
  const settings = { "http.public_url": "https://engage.example" };
  const node = await startNode({ settings });
  const page = await openConsole(t, browser, node, { path: "/new?template=nps", key: ADMIN_KEY, ...SCREEN });
  t.after(() => node.remove());
  const batch = ["ann", "bob"].map((userId) => ({ type: "identify", userId, traits: { plan: "pro" } }));
  await node.api.call("POST", "/v1/batch", { body: { batch } });
  await launch(page);
  await button(page, "Share").click();
  await field(page, "User IDs").fill("user_id,email\nann,ann@example.com\nbob,bob@example.com");
  await button(page, "Download 2 links").and(page.locator(":enabled")).waitFor();
  await save(page.getByRole("dialog"), "console-share");
});

/** Assigns 3,000 users, lets a share of each variant convert, and moves the node's clock past the goal's period. */
async function runExperiment(node, id) {
  const path = `/v1/campaigns/${id}`;
  for (let count = 0; count < 3000; count += 100) {
    const members = await Promise.all(Array.from({ length: 100 }, (_, index) => Member.join(node, `user-${count + index}`)));
    await until("the users are assigned, and have seen their variants", async () => {
      const [a, b, control] = (await node.api.call("GET", `${path}/experiment`)).body.variants;
      return a.shown + b.shown + control.assigned === count + 100;
    });
    for (const member of members) member.close();
  }
  const response = await fetch(`${node.url}${path}/assignments`, { headers: { authorization: `Bearer ${ADMIN_KEY}` } });
  const assignments = (await response.text()).trim().split("\n").map((line) => JSON.parse(line));
  const batch = Object.entries({ a: 0.12, b: 0.19, control: 0.1 }).flatMap(([name, rate]) => {
    const users = assignments.filter(({ variant }) => variant === name);
    return users.slice(0, rate * users.length).map(({ user }) => ({ type: "track", userId: user, event: "export" }));
  });
  await node.api.call("POST", "/v1/batch", { body: { batch } });
  await node.stop();
  node.variables = clockAt(Date.now() + 4 * 86_400_000);
  await node.start();
}

test("the steps of the experiment guide", async (t) => {
  const node = await startNode();
  t.after(() => node.remove());
  await node.api.call("POST", "/v1/users/ann/events", { body: { event: "export" } });
  const editor = await openConsole(t, browser, node, { path: "/new?template=banner", ...SCREEN });
  await field(editor, "Name").fill("Exports");
  await field(editor, "Title").fill("Reports can now be exported");
  await link(editor, "Experiment").click();
  await field(editor, "Goal event").fill("export");
  await button(editor, "Add variant").click();
  await button(editor, "Add control group").click();
  for (const [index, weight] of ["40", "40", "20"].entries()) {
    await field(group(editor, `Variant ${index + 1}`), "Weight").fill(weight);
  }
  await save(editor, "console-experiment");
  await button(editor, "Edit content").click();
  await field(editor, "Title").fill("Take your numbers with you");
  await launch(editor);
  await editor.close();

  await runExperiment(node, "exports");
  const page = await openConsole(t, browser, node, { path: "/campaigns/exports", ...SCREEN });
  await page.getByText("variant b converts better").waitFor();
  await save(region(page, "Experiment"), "console-verdict");
  await button(page, "Ship winner").click();
  await button(page, "Ship variant b").click();
  await page.getByText("was shipped as the winner").waitFor();

  await page.goto(`${node.url}/console#/new?template=csat&step=audience`);
  await page.getByText("Users who match rules").click();
  await button(page, "Add campaign rule").click();
  const rule = { "The user": "answered", Campaign: "Exports", Question: "Button clicked", Answer: "Try it" };
  for (const [name, label] of Object.entries(rule)) await field(group(page, "Rule 1"), name).selectOption({ label });
  await field(page, "Then wait").fill("1");
  await field(page, "Then wait").blur();
  await save(group(page, "Rule 1"), "console-follow-up");
  await launch(page);
});
