// The survey page at /s: its states, the public page, and what it sends and stores.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { complaints, openBrowser } from "./lib/browser.mjs";
import { button, checkPage, expectText, putCampaign } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { DEADLINE_MS, until } from "./lib/wait.mjs";

const SURVEY = {
  kind: "survey",
  lang: "en",
  theme: { accent: "#c2410c" },
  questions: [
    { id: "score", type: "rating", score: "nps", title: { en: "How likely?", de: "Wie wahrscheinlich?" } },
    { id: "why", type: "text", title: "Why?" },
  ],
};

let browser;
let node;
before(async () => {
  browser = await openBrowser();
  node = await startNode({ settings: { "visitors.enabled": true } });
  await putCampaign(node.api, "nps", SURVEY, { audience: "listed" });
});
after(() => Promise.all([browser.close(), node.remove()]));

async function tokenFor(user, { campaign = "nps", expires = "1d" } = {}) {
  const { body } = await node.api.call("POST", `/v1/campaigns/${campaign}/links`, { body: { users: [user], expires } });
  return body.links[0].token;
}

/** Opens a page in a new browser. `page.calls` lists its sockets and API requests. */
async function open(t, path, locale = "en-US") {
  const page = await browser.newPage({ locale });
  page.setDefaultTimeout(DEADLINE_MS);
  const errors = complaints(page);
  page.calls = [];
  page.on("websocket", (socket) => page.calls.push(socket.url()));
  page.on("request", (request) => request.url().includes("/v1/") && page.calls.push(request.url()));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors.filter((error) => !/^(Failed to load resource|WebSocket connection)/.test(error)), []);
  });
  await page.goto(node.url + path);
  return page;
}

const sees = (page, name) => page.getByRole("heading", { name, level: 2 }).waitFor();

async function start(t, path) {
  const page = await open(t, path);
  await button(page, "Open the survey").click();
  return page;
}

test("a link connects only after a click, survives a reload, and thanks only for a confirmed answer", async (t) => {
  const token = await tokenFor("ann");
  const page = await open(t, `/s?answer=9#${token}`);
  await checkPage(page, "link-confirm");
  assert.deepEqual(page.calls, []);
  await button(page, "Confirm and continue").click();
  await page.getByRole("textbox").fill("Fast");
  await page.reload();
  await button(page, "Open the survey").click();
  assert.equal(await page.getByRole("textbox").inputValue(), "Fast");

  await node.kill();
  await button(page, "Send").click();
  await expectText(page.getByRole("status"), "No connection");
  await sees(page, "Sending your answer");
  await node.start();
  await sees(page, "Thank you!");
  await checkPage(page, "link-thanks");
  assert.deepEqual((await node.api.delivery("ann", "nps")).data, { score: 9, why: "Fast", $lang: "en" });
  const { cookies, origins } = await page.context().storageState({ indexedDB: true });
  assert.deepEqual([cookies, origins], [[], []]);
});

test("a half-finished survey moves between tabs, and a rating in the URL does not overwrite it", async (t) => {
  const token = await tokenFor("bob");
  const first = await open(t, `/s?answer=11#${token}`, "de-DE");
  await button(first, "Bestätigen und weiter").click();
  await sees(first, "Wie wahrscheinlich?");
  assert.equal(await first.getByRole("radio", { checked: true }).count(), 0);
  await first.getByRole("radio", { name: "3" }).check();
  await checkPage(first, "link-question");
  await button(first, "Weiter").click();
  await until("the rating is stored", async () => (await node.api.delivery("bob", "nps")).data);

  const second = await open(t, `/s?answer=9#${token}`);
  await button(second, "Confirm and continue").click();
  await sees(second, "Why?");
  await button(first, "Hier fortfahren").click();
  await sees(second, "open on another device or in another tab");
  await button(first, "Zurück").click();
  await first.getByRole("radio", { name: "3", checked: true }).waitFor();
});

test("the page explains why a link does not work", async (t) => {
  await putCampaign(node.api, "old", SURVEY, { audience: "listed" });
  const expiring = await tokenFor("eve", { expires: "1s" });
  await sees(await open(t, "/s#truncated"), "This link is invalid");
  await sees(await start(t, `/s#${(await tokenFor("eve")).slice(0, -4)}`), "This link is invalid");

  const path = `/s#${await tokenFor("eve", { campaign: "old" })}`;
  const page = await start(t, path);
  await sees(page, "How likely?");
  await node.api.call("PATCH", "/v1/campaigns/old", { body: { ended: true } });
  await sees(page, "This survey has ended");
  await sees(await start(t, path), "This survey has ended");

  const revoked = await start(t, `/s#${await tokenFor("joe")}`);
  await sees(revoked, "How likely?");
  await node.api.call("POST", "/v1/users/joe/sign-out");
  await sees(revoked, "has been revoked");

  const { exp } = JSON.parse(Buffer.from(expiring.split(".")[1], "base64url"));
  await until("the link expires", () => Date.now() > exp * 1000);
  await sees(await start(t, `/s#${expiring}`), "This link has expired.");
});

test("only a survey for visitors has a public page, which keeps its visitor across a reload", async (t) => {
  await sees(await open(t, "/s/nps"), "is not available");
  await putCampaign(node.api, "banner", { kind: "banner", title: "Sale" }, { visitors: true });
  await putCampaign(node.api, "public", SURVEY, { visitors: true, on_request: "once", automatic: false });
  const page = await open(t, "/s/public");
  await sees(page, "We would like your feedback.");
  assert.deepEqual(page.calls, []);
  await button(page, "Open the survey").click();
  await page.getByRole("radio", { name: "7" }).check();
  await button(page, "Next").click();
  await page.getByRole("textbox").fill("Fine");
  await button(page, "Send").click();
  await sees(page, "Thank you!");
  await page.reload();
  await button(page, "Open the survey").click();
  await sees(page, "You have already answered this survey.");
});
