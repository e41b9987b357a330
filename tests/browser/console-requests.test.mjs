// Feedback buttons, email links and visitors, with nothing but the console and a page that has the script tag.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  download,
  expectText,
  field,
  link,
  openConsole,
  putCampaign,
  region,
  section,
} from "./lib/console.mjs";
import { People } from "./lib/console-people.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY, token } from "./lib/tokens.mjs";
import { startPages } from "./lib/ui-site.mjs";

let browser;
let site;
let node;
before(async () => {
  [browser, site] = await Promise.all([openBrowser(), startPages()]);
  node = await startNode({ origins: [site.origin], settings: { "visitors.enabled": true } });
});
after(() => Promise.all([browser.close(), site.close(), node.remove()]));

const tagFor = (user) => `<script type="module" src="${node.url}/engage-ui.js" data-token="${token(user)}"></script>`;
const snippet = (scope) => scope.locator("pre").innerText();

async function openSite(t, content) {
  const page = await browser.newPage({ reducedMotion: "reduce" });
  t.after(() => page.close());
  await page.goto(site.add({ policy: "", ...content }));
  return page;
}

async function launch(page, summary) {
  await link(page, "Review").click();
  await expectText(region(page, "Summary"), summary);
  await button(page, "Launch").click();
  await button(page, "Pause").waitFor();
}

test("a feedback button is used twice", async (t) => {
  const page = await openConsole(t, browser, node, { path: "/new?template=feedback&step=timing" });
  const html = await snippet(region(page, "Opening"));
  await checkPage(page, "opening");
  await launch(page, "Only on request, any number of times");
  await page.getByText("Waiting for a request").waitFor();

  const app = await openSite(t, { html, tag: tagFor("ann") });
  for (const text of ["The export is slow", "Dark mode, please"]) {
    await button(app, "Feedback").click();
    await app.getByRole("textbox").fill(text);
    await button(app, "Send").click();
    await app.getByRole("heading", { name: "Thank you!" }).waitFor();
  }
  await link(page, "Responses").click();
  await expectText(page.getByRole("main"), /Dark mode, please.*The export is slow/);
});

test("an NPS survey is begun from an email and finished in the app", async (t) => {
  const page = await openConsole(t, browser, node, { path: "/new?template=nps", key: ADMIN_KEY });
  await launch(page, "NPS survey");
  await button(page, "Share").click();
  await field(page, "User IDs").fill("email,user\nbob@example.com,bob\neve@example.com,eve");
  const { text } = await download(page, () => button(page, "Download 2 links").click());
  const [header, row] = text.trim().split("\r\n").map((line) => line.split(","));
  assert.deepEqual(header, ["email", "user", "survey_link", "survey_token"]);
  assert.deepEqual(row.slice(0, 3), ["bob@example.com", "bob", `${node.url}/s#${row[3]}`]);
  await checkPage(page, "share");
  await page.getByText("Rating in an email").click();
  const html = (await snippet(page.getByRole("dialog"))).replaceAll("{{survey_token}}", row[3]);
  await checkPage(page, "share-email");
  await button(page, "Close").click();

  const email = await openSite(t, { html, tag: "" });
  await link(email, "9").click();
  await button(email, "Confirm and continue").click();
  await email.getByRole("heading", { name: "What is the main reason" }).waitFor();
  await email.close();

  const app = await openSite(t, { tag: tagFor("bob") });
  await app.getByRole("textbox", { name: "What is the main reason" }).fill("It is fast");
  await button(app, "Send").click();
  await link(page, "Responses").click();
  await expectText(page.getByRole("row").filter({ hasText: "bob" }), /\b9\b.*It is fast/);

  await app.goto(row[2]);
  await button(app, "Open the survey").click();
  await app.getByRole("heading", { name: "You have already answered this survey." }).waitFor();
});

test("an email survey opens from its link, and not in the app", async (t) => {
  const app = await openSite(t, { tag: tagFor("cy") });
  const page = await openConsole(t, browser, node, { path: "/templates", key: ADMIN_KEY });
  await page.getByRole("link", { name: "Email survey" }).click();
  await launch(page, "Only through personal links");
  // The app would get the survey no later than a campaign that is launched after it.
  await putCampaign(node.api, "later", { kind: "banner", title: "Later" });
  await region(app, "Later").waitFor();
  assert.equal(await node.api.delivery("cy", "email-survey"), null);

  await button(page, "Share").click();
  await field(page, "User IDs").fill("cy");
  const { text } = await download(page, () => button(page, "Download 1 link").click());
  await app.goto(text.match(/http[^,]+/)[0].replace("#", "?answer=9#"));
  await button(app, "Confirm and continue").click();
  await app.getByRole("heading", { name: "What is the main reason" }).waitFor();
  await node.api.call("DELETE", "/v1/campaigns/later");
});

test("a reminder leaves out the users who have answered", async (t) => {
  const own = await startNode();
  const people = new People(own);
  const questions = ["a", "b"].map((id) => ({ id, type: "text", title: "Why?" }));
  const survey = { kind: "survey", questions };
  await putCampaign(own.api, "why", survey);
  const page = await openConsole(t, browser, own, { path: "/campaigns/why", key: ADMIN_KEY });
  t.after(() => {
    people.close();
    return own.remove();
  });
  const users = ["done", "merged", "deleted", "partial", "closed", "silent"];
  const batch = users.map((userId) => ({ type: "identify", userId, traits: { email: `${userId}@example.com` } }));
  await own.api.call("POST", "/v1/batch", { body: { batch } });
  for (const user of ["done", "old-id", "deleted"]) await people.answer(user, "why", 2, { a: "x", b: "y" });
  await people.answer("partial", "why", 1, { a: "x" });
  await people.dismiss("closed", "why");
  await own.api.call("POST", "/v1/users/merged/merge", { body: { from: "old-id" } });
  assert.equal((await own.api.call("DELETE", "/v1/campaigns/why/responses/deleted")).status, 204);
  async function expectLinks(expected) {
    const { text } = await download(page, () => button(page, `Download ${expected.length} links`).click());
    assert.deepEqual(text.match(/(?<=\n)[\w-]+/g), expected);
  }

  await button(page, "Share").click();
  await field(page, "User IDs").fill([...users, "old-id"].join("\n"));
  await page.route("**/v1/audiences/users", (route) => route.fulfill({ status: 429 }), { times: 1 });
  await field(page, "Only users who have not answered").check();
  await button(page, "Try again").waitFor();
  assert.ok(await button(page, "Download 0 links").isDisabled());
  await button(page, "Try again").click();
  await expectLinks(["closed", "silent"]);

  await field(page, "User IDs").fill(batch.map(({ traits }) => traits.email).join("\n"));
  await button(page, "Look up users by email").click();
  await field(page, "Include users who stopped partway").check();
  await expectLinks(["partial", "closed", "silent"]);
  await checkPage(page, "share-reminder");
  await field(page, "Count answers from").fill("2999-01-01");
  await expectLinks(users);

  await putCampaign(own.api, "why", survey, { engagement: { window: "90d" } });
  await expectText(page.getByRole("dialog"), "the last 90 days");
  await field(page, "Count answers from").fill("");
  await expectLinks(["partial", "closed", "silent"]);
  await field(page, "Only users who have not answered").uncheck();
  await page.clock.setFixedTime(Date.now() + 91 * 86_400_000);
  await field(page, "Only users who have not answered").check();
  await expectText(page.getByRole("dialog"), "0 of 6 users");
});

test("the script tag has the public address", async (t) => {
  const publicUrl = "https://app.example/engage";
  const own = await startNode({ settings: { "http.public_url": `${publicUrl}/` } });
  t.after(() => own.remove());
  const page = await openConsole(t, browser, own);
  await expectText(region(page, "Install Engage"), `src="${publicUrl}/engage-ui.js" data-url="${publicUrl}"`);
});

test("signed-out visitors see a maintenance banner until they close it", async (t) => {
  const page = await openConsole(t, browser, node, { path: "/new?template=maintenance&step=audience" });
  await section(page, "Visitors").click();
  await field(page, "Also show to signed-out visitors").check();
  const tag = await snippet(region(page, "Visitors"));
  await checkPage(page, "visitors");
  await launch(page, "Signed-out visitors Included");

  const visitor = await openSite(t, { tag });
  const banner = region(visitor, "Scheduled maintenance");
  await expectText(region(page, "Funnel"), "Shown 1");
  await visitor.reload();
  await button(banner, "Close").click();
  await expectText(page.getByRole("main"), /Dismissed 1/);
  await region(await openSite(t, { tag }), "Scheduled maintenance").waitFor();
  await expectText(region(page, "Funnel"), "Shown 2");
});
