// A survey through reloads, the back/forward cache, a second tab, failing stores and blocked beacons.
//   ENGINE  chromium (the default), firefox or webkit

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { startNode } from "./lib/node.mjs";
import { createDevice, ENGINE, openEngine, SURVEY } from "./lib/survey-device.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const ANSWERS = { rating: 9, reason: "It is fast", comment: "Call me" };
const NOT_RESTORED = "the browser did not use its back/forward cache";

let browser, site, node, device, user;
let users = 0;

before(async () => {
  node = await startNode({ settings: { "limits.heartbeat": "5m" } });
  site = await startPages();
  browser = await openEngine();
});

afterEach(async () => {
  const open = device;
  device = undefined;
  await open?.close();
});

after(() => Promise.all([browser?.close(), node?.remove(), site?.close()]));

test("a survey is answered with mouse and keyboard, and resumes after a reload", async () => {
  await openSurvey();
  await click('label:has(input[value="9"])', () => probe.matches("input:checked"));
  await click("[name=next]", () => probe.status().question === "reason");
  await device.waitUntilSaved();
  await device.page.reload();
  await device.waitForQuestion("reason");
  await click(".field", () => probe.matches(".field:focus"));
  await device.page.keyboard.type(ANSWERS.reason);
  await click("[name=next]", () => probe.status().question === "comment");
  await answerRest(["comment"]);
  await assertStored();
});

test("an offline answer on a restored page is sent by the next visit", async (t) => {
  await openSurvey();
  await device.leave();
  device.setFault("kill");
  // A page that is loaded again has no token, and shows nothing while it is offline.
  if (!(await goBack())) return t.skip(NOT_RESTORED);
  await answerRest();
  await assertNextVisitSends();
});

test("a survey that was finished in a second tab leaves the restored page", async (t) => {
  await openSurvey();
  await device.leave();
  await device.switchTab();
  await answerRest();
  await assertStored();
  await device.page.reload();
  await device.reconnect();
  await device.switchTab();
  const isRestored = await goBack();
  await device.waitFor("has removed the survey", ({ state, question }) => state === "open" && !question);
  await device.switchTab();
  await device.page.evaluate(() => probe.track("sync"));
  assert.equal((await device.status()).offers, 0);
  if (!isRestored) t.skip(NOT_RESTORED);
});

test("a restored page shows nothing of a user whom a later page has seen signed out", async (t) => {
  await openSurvey(`(${installSession})();`);
  await answerRest(["rating"]);
  await device.reconnect();
  await signOut();
  await device.load();
  await device.waitFor("has noticed the sign-out", ({ code }) => code === "unauthorized");
  let status;
  const isRestored = await goBack(async () => {
    status = await device.status();
  });
  if (!isRestored) return t.skip(NOT_RESTORED);
  assert.ok(!status.heading, `the restored page shows "${status.heading}"`);
  await assertNothingIsSent();
});

test("a restored page sends nothing for a user who signed out on a page without the client", async (t) => {
  await openSurvey(`(${installSession})();`);
  await answerRest(["rating"]);
  await device.reconnect();
  await device.leave();
  await signOut();
  const isRestored = await goBack(() => device.page.evaluate(() => probe.dismiss()));
  if (!isRestored) return t.skip(NOT_RESTORED);
  await assertNothingIsSent();
});

test("a second tab takes over the survey and the connection, although a cached page was waiting for it", async () => {
  await openSurvey();
  await answerRest(["rating"]);
  await device.switchTab();
  await device.waitForQuestion("reason");
  await device.load();
  await device.waitForQuestion("reason");
  await device.switchTab();
  await device.closeTab();
  await device.page.evaluate(() => probe.track("export"));
  await answerRest(["reason", "comment"]);
  await assertStored();
});

test("a write during pagehide does not block the next page's IndexedDB", async () => {
  await openSurvey(`
    addEventListener("pagehide", () => probe.track("left"));
    addEventListener("engage", ({ detail }) => detail.on("error", ({ code }) => (window.errors ??= []).push(code)));`);
  const { device: id } = await device.status();
  for (let link = 0; link < 3; link++) {
    await device.load();
    await device.waitForQuestion("rating");
    assert.equal((await device.status()).device, id);
    assert.deepEqual(await device.page.evaluate(() => window.errors ?? []), []);
  }
});

for (const store of ["indexedDB", "localStorage"]) {
  test(`an offline answer is sent by the next visit if ${store} fails`, async () => {
    await openSurvey();
    await device.breakStore(store);
    device.setFault("kill");
    await answerRest();
    await assertNextVisitSends();
  });
}

test("without any store, the view reports an unsent answer, and thanks the user after the confirm", async () => {
  await openSurvey();
  for (const store of ["indexedDB", "localStorage"]) await device.breakStore(store);
  device.setFault("kill");
  await answerRest(["rating", "reason"]);
  await device.page.evaluate((answers) => probe.answer(answers), ANSWERS);
  await device.waitFor("has left the last question", ({ question }) => !question);
  assert.equal((await device.status()).heading, "Your answer has not been sent yet.");
  await device.reconnect();
  await device.waitFor("thanks the user", ({ heading }) => heading === "thanks");
  await assertStored();
});

test("a closing tab sends its answer although its socket is dead and beacons are dropped", async () => {
  await openSurvey("navigator.sendBeacon = () => true;");
  device.setFault("half-open");
  await answerRest();
  await device.closeTab();
  await assertStored();
});

async function openSurvey(script) {
  user = `user-${++users}`;
  await node.api.publish(user, { id: "survey", payload: SURVEY, steps: SURVEY.questions.length });
  device = await createDevice({ browser, site, node, user, name: "phone", script });
  await device.open();
  await device.waitForQuestion("rating");
}

/** Presses Back. Returns whether the page was restored, which only Firefox may decline. */
async function goBack(beforeToken) {
  const isRestored = await device.goBack(beforeToken);
  assert.ok(isRestored || ENGINE === "firefox", "the page came from the back/forward cache");
  return isRestored;
}

/** Runs in the page. After `signOut`, the token route returns 401. `sent` lists all requests to the node since a restore. */
function installSession() {
  const { fetch, WebSocket } = window;
  window.sent = [];
  window.fetch = async (url, options) => {
    if (String(url).includes("/v1/")) sent.push(options.body);
    const response = await fetch(url, options);
    return String(url).includes("engage-token") && localStorage.isSignedOut ? new Response("", { status: 401 }) : response;
  };
  window.WebSocket = class extends WebSocket {
    send(text) {
      sent.push(text);
      super.send(text);
    }
  };
  addEventListener("pagehide", () => sent.splice(0));
  // Apps count a restored page as a page view.
  addEventListener("pageshow", ({ persisted }) => persisted && probe.track("viewed").catch(() => {}));
}

function signOut() {
  return device.page.evaluate(() => localStorage.setItem("isSignedOut", "yes"));
}

async function assertNothingIsSent() {
  await device.waitFor("has noticed the sign-out", ({ code, heading }) => code === "unauthorized" && !heading);
  // A request waits for a check of the user, and thus for all that the page has held back.
  await device.page.evaluate(() => probe.request("help").catch(() => {}));
  assert.deepEqual(await device.page.evaluate(() => sent), []);
  const stored = await device.page.evaluate(() => Object.entries(localStorage).filter(([key]) => /outbox|events/.test(key)));
  assert.deepEqual(stored.filter(([, list]) => list !== "[]"), []);
}

/** Clicks until `hasEffect` is true in the page, because a view ignores clicks just after it has changed. */
function click(selector, hasEffect) {
  return until(`a click on ${selector} has an effect`, async () => {
    await device.page.mouse.click(...(await device.page.evaluate((selector) => probe.centerOf(selector), selector)));
    return device.page.evaluate(hasEffect);
  });
}

async function answerRest(questions = Object.keys(ANSWERS)) {
  for (const id of questions) {
    await device.waitForQuestion(id);
    await device.answer(ANSWERS);
  }
}

async function assertNextVisitSends() {
  await device.kill();
  await device.reconnect();
  await assertStored();
  await device.assertNotAskedAgain();
}

async function assertStored() {
  const stored = () => node.api.delivery(user, "survey");
  await until("the survey is completed", async () => (await stored()).state === "completed");
  assert.deepEqual((await stored()).data, { ...ANSWERS, $lang: "en" });
}
