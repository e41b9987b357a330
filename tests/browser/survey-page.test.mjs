// The survey page at /s: its states, the public page, and what it sends and stores.

import assert from "node:assert/strict";
import { once } from "node:events";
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
const PUBLIC = { visitors: true, on_request: "once", automatic: false };
const BUSY = "The service is busy";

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

/** Opens a page in a new browser, after `prepare` has run. `page.calls` lists its sockets and API requests. */
async function open(t, path, { locale = "en-US", prepare } = {}) {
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
  await prepare?.(page);
  await page.goto(new URL(path, node.url).href);
  return page;
}

const sees = (page, name) => page.getByRole("heading", { name, level: 2 }).waitFor();

async function start(t, path, options) {
  const page = await open(t, path, options);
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
  const first = await open(t, `/s?answer=11#${token}`, { locale: "de-DE" });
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
  await putCampaign(node.api, "public", SURVEY, PUBLIC);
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

/** Starts a node with a public survey at `/s/public`. */
async function startLimitedNode(t, limits) {
  const limited = await startNode({ settings: { "visitors.enabled": true, ...limits } });
  t.after(() => limited.remove());
  await putCampaign(limited.api, "public", SURVEY, PUBLIC);
  return limited;
}

/** Collects every text of the status line in `window.statuses`. */
const recordStatuses = (page) =>
  page.addInitScript(() => {
    window.statuses = new Set();
    const record = () => window.statuses.add(document.querySelector("[role=status]")?.textContent);
    new MutationObserver(record).observe(document, { childList: true, subtree: true });
  });

async function expectSurveyAfterBusy(page) {
  await sees(page, "How likely?");
  assert.equal(await page.locator("main > [role=status]").textContent(), "");
  assert.deepEqual(await page.evaluate(() => [...window.statuses].filter(Boolean)), [`${BUSY}. Trying again…`]);
}

test("at the address limit, the page reports a busy service and waits for Retry-After", async (t) => {
  const limited = await startLimitedNode(t, { "visitors.per_address": 1 });
  await fetch(`${limited.url}/v1/visitors`, { method: "POST" });
  const prepare = (page) => Promise.all([recordStatuses(page), page.clock.install()]);
  const page = await start(t, `${limited.url}/s/public`, { prepare });
  await expectText(page.getByRole("status"), BUSY);
  await checkPage(page, "public-busy");

  // A restart resets the limit, so an early retry would succeed.
  await limited.kill();
  await limited.start();
  await page.clock.runFor("50:00");
  assert.deepEqual(page.calls, [`${limited.url}/v1/visitors`]);
  await page.clock.fastForward("10:00");
  await expectSurveyAfterBusy(page);
});

test("at the connection limit, the page reports a busy service until a connection is free", async (t) => {
  const limited = await startLimitedNode(t, { "limits.connections": 1, "limits.hello_timeout": "60s" });
  const holder = new WebSocket(`ws://${limited.address}/v1/connect`, "engage.v1.json");
  await once(holder, "open");
  const page = await start(t, `${limited.url}/s/public`, { prepare: recordStatuses });
  await expectText(page.getByRole("status"), BUSY);
  holder.close();
  await expectSurveyAfterBusy(page);
});

test("after a bye with rate_limited, the page reports a busy service and waits for after_ms", async (t) => {
  await putCampaign(node.api, "crowded", SURVEY, PUBLIC);
  const bye = { type: "bye", code: "rate_limited", reason: "overloaded", reconnect: true, after_ms: 1000 };
  const attempts = [];
  const rejectTwice = (socket) => {
    if (attempts.push(performance.now()) > 2) return socket.connectToServer();
    socket.onMessage(() => {
      socket.send(JSON.stringify(bye));
      socket.close({ code: 4429 });
    });
  };
  const prepare = (page) => Promise.all([recordStatuses(page), page.routeWebSocket(/connect$/, rejectTwice)]);
  const page = await start(t, "/s/crowded", { prepare });
  await expectSurveyAfterBusy(page);
  assert.ok(attempts[2] - attempts[0] >= 2 * bye.after_ms, `attempts at ${attempts}`);
  assert.deepEqual(page.calls.filter((url) => url.startsWith("http")), [`${node.url}/v1/visitors`]);
});

test("after a busy response to its request, the page reports a busy service and requests again", async (t) => {
  await putCampaign(node.api, "full", SURVEY, PUBLIC);
  let requests = 0;
  const rejectFirstRequest = (socket) => {
    const server = socket.connectToServer();
    socket.onMessage((text) => {
      const request = [JSON.parse(text)].flat().find(({ type }) => type === "request");
      if (!request || ++requests > 1) return server.send(text);
      socket.send(JSON.stringify({ ...request, type: "requested", result: "unavailable", busy: true }));
    });
  };
  const prepare = (page) =>
    Promise.all([recordStatuses(page), page.clock.install(), page.routeWebSocket(/connect$/, rejectFirstRequest)]);
  const page = await start(t, "/s/full", { prepare });
  await expectText(page.getByRole("status"), BUSY);
  assert.equal(requests, 1);
  await page.clock.fastForward(20_000);
  await expectSurveyAfterBusy(page);
});

test("a visitor without a network is told that there is no connection", async (t) => {
  await putCampaign(node.api, "remote", SURVEY, PUBLIC);
  const page = await open(t, "/s/remote");
  await page.context().setOffline(true);
  await button(page, "Open the survey").click();
  await expectText(page.getByRole("status"), "No connection");
  await page.context().setOffline(false);
  await sees(page, "How likely?");
});
