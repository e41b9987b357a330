// The survey page at /s: its states, the public page, and what it sends and stores.

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { complaints, openBrowser } from "./lib/browser.mjs";
import { button, checkPage, expectText, putCampaign } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { token as signToken } from "./lib/tokens.mjs";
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

/** Opens a page, waits for its first question, and clicks without an answer. */
async function start(t, path, { heading = "How likely?", ...options } = {}) {
  const page = await open(t, path, options);
  await sees(page, heading);
  await button(page, "Open the survey").click();
  return page;
}

test("a link connects only after a click, survives a reload, and thanks only for a confirmed answer", async (t) => {
  const token = await tokenFor("ann");
  const page = await open(t, `/s?answer=9#${token}`);
  await page.getByRole("radio", { name: "9", checked: true }).waitFor();
  await checkPage(page, "link-confirm");
  assert.deepEqual(page.calls, []);
  await button(page, "Confirm and continue").click();
  await page.getByRole("textbox").fill("Fast");
  await page.reload();
  await sees(page, "How likely?");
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

const responseOf = async (user, campaign) => {
  const { step, data } = await node.api.delivery(user, campaign);
  return { step, data };
};

test("a half-finished survey moves between tabs", async (t) => {
  const token = await tokenFor("bob");
  const first = await open(t, `/s?answer=11#${token}`, { locale: "de-DE" });
  await sees(first, "Wie wahrscheinlich?");
  assert.equal(await first.getByRole("radio", { checked: true }).count(), 0);
  await button(first, "Umfrage öffnen").click();
  await button(first, "Weiter").waitFor();
  await first.getByRole("radio", { name: "3" }).check();
  await checkPage(first, "link-question");
  await button(first, "Weiter").click();
  await until("the rating is stored", async () => (await node.api.delivery("bob", "nps")).data);

  const second = await start(t, `/s#${token}`);
  await sees(second, "Why?");
  await button(first, "Hier fortfahren").click();
  await sees(second, "open on another device or in another tab");
  await button(first, "Zurück").click();
  await first.getByRole("radio", { name: "3", checked: true }).waitFor();
});

test("a confirmed rating replaces the first answer and follows its branch, until the survey is completed", async (t) => {
  const text = (id, next) => ({ id, type: "text", title: `${id}?`, next });
  const score = { ...SURVEY.questions[0], next: [{ min: 9, to: "good" }] };
  await putCampaign(node.api, "branch", { ...SURVEY, questions: [score, text("bad"), text("last", [{ to: "end" }]), text("good")] });
  const token = await tokenFor("cat", { campaign: "branch" });
  const confirm = async (rating, heading) => {
    const page = await open(t, `/s?answer=${rating}#${token}`);
    await page.getByRole("radio", { name: `${rating}`, exact: true, checked: true }).waitFor();
    await button(page, "Confirm and continue").click();
    await sees(page, heading);
    return page;
  };
  const isStored = (step, data) =>
    until(`step ${step} is stored`, async () => isDeepStrictEqual(await responseOf("cat", "branch"), { step, data: { ...data, $lang: "en" } }));

  const page = await confirm(1, "bad?");
  await page.getByRole("textbox").fill("Slow");
  await button(page, "Next").click();
  await isStored(2, { score: 1, bad: "Slow" });
  await confirm(2, "last?");
  await isStored(2, { score: 2, bad: "Slow" });
  await confirm(10, "good?");
  await isStored(3, { score: 10 });
  await confirm(3, "bad?");
  await isStored(3, { score: 3 });

  const last = await confirm(9, "good?");
  await last.getByRole("textbox").fill("Fast");
  await button(last, "Send").click();
  await sees(last, "Thank you!");
  await confirm(1, "You have already answered");
  await isStored(4, { score: 9, good: "Fast" });
});

test("a link does not reveal typed text, and keeps it", async (t) => {
  const questions = [
    { id: "reason", type: "one", other: true, title: "Reason?", choices: ["price", "speed"].map((id) => ({ id, text: id })) },
    { id: "mail", type: "text", input: "email", title: "Your address?" },
    { id: "seats", type: "text", input: "number", optional: true, title: "Seats?" },
    { id: "why", type: "text", title: "Why?" },
    { id: "more", type: "text", title: "More?" },
  ];
  await putCampaign(node.api, "typed", { ...SURVEY, questions }, { audience: "listed" });
  const token = await tokenFor("eve", { campaign: "typed" });
  const typed = { reason: "other", "reason.other": "my divorce", mail: "eve@example.com", seats: "31415", why: "I lost my job" };
  const first = await start(t, `/s#${token}`, { heading: "Reason?" });
  await button(first, "Next").waitFor();
  await first.getByRole("radio", { name: "Other" }).check();
  for (const text of Object.values(typed).slice(1)) {
    await first.getByRole("textbox").fill(text);
    await button(first, "Next").click();
  }
  await until("four answers are stored", async () => (await responseOf("eve", "typed")).step === 4);

  const received = [];
  const prepare = (page) => page.on("websocket", (socket) => socket.on("framereceived", ({ payload }) => received.push(payload)));
  const forwarded = await start(t, `/s#${token}`, { heading: "Reason?", prepare });
  await sees(forwarded, "More?");
  for (const { title } of questions.slice(0, 4).reverse()) {
    await button(forwarded, "Back").click();
    await sees(forwarded, title);
    assert.equal(await forwarded.getByRole("textbox").inputValue(), "");
    assert.match(await forwarded.getByRole("textbox").getAttribute("placeholder"), /^•+$/);
  }
  for (const name of ["Next", "Next", "Skip"]) await button(forwarded, name).click();
  await forwarded.getByRole("textbox").fill("Replaced");
  await button(forwarded, "Next").click();
  await forwarded.getByRole("textbox").fill("No");
  await button(forwarded, "Send").click();
  await sees(forwarded, "Thank you!");
  assert.doesNotMatch(received.join(), /divorce|eve@|"31415"|lost my job/);
  assert.deepEqual((await responseOf("eve", "typed")).data, { ...typed, why: "Replaced", more: "No", $lang: "en" });
});

test("the first screen takes any answer, and an experiment shows no question yet", async (t) => {
  const rerated = await open(t, `/s?answer=1#${await tokenFor("dan")}`);
  await rerated.getByRole("radio", { name: "8" }).check();
  await button(rerated, "Confirm and continue").click();
  await until("the rating is stored", async () => (await node.api.delivery("dan", "nps"))?.data?.score === 8);

  const intro = { id: "intro", type: "info", title: "Two minutes" };
  const mail = { id: "mail", type: "text", input: "email", title: "Your address?" };
  await putCampaign(node.api, "intro", { ...SURVEY, questions: [intro, mail] });
  await sees(await start(t, `/s#${await tokenFor("dan", { campaign: "intro" })}`, { heading: intro.title }), mail.title);
  await putCampaign(node.api, "text", { ...SURVEY, questions: [mail] });
  const typed = await open(t, `/s#${await tokenFor("dan", { campaign: "text" })}`);
  await typed.getByRole("textbox").fill("dan");
  await typed.getByRole("textbox").press("Enter");
  await expectText(typed.getByRole("alert"), "Please check the format");
  assert.equal(await typed.getByRole("textbox").inputValue(), "dan");

  await putCampaign(node.api, "split", SURVEY, { variants: [{ id: "a", weight: 1 }, { id: "b", weight: 1 }] });
  const split = await open(t, `/s?answer=7#${await tokenFor("dan", { campaign: "split" })}`);
  await split.locator(".message:not(.provisional)", { hasText: "Please confirm your answer.7" }).waitFor();
  await button(split, "Confirm and continue").click();
  await until("the rating is stored", async () => (await node.api.delivery("dan", "split"))?.data?.score === 7);
});

test("the button works before the preview has arrived", async (t) => {
  let isBlocked = true;
  const prepare = (page) => page.route(/preview$/, (route) => (isBlocked ? route.abort() : route.continue()));
  const page = await open(t, `/s?answer=6#${await tokenFor("fay")}`, { prepare });
  await button(page, "Confirm and continue").click();
  await expectText(page.getByRole("status"), "No connection");
  isBlocked = false;
  await sees(page, "Why?");
  await until("the rating is stored", async () => (await node.api.delivery("fay", "nps")).data?.score === 6);
});

/** Imitates a proxy that may remove `Authorization` or reject a POST. */
function previewProxy({ keepsHeader, takesPost }) {
  const forward = async (route) => {
    const request = route.request();
    if (request.method() === "POST" && !takesPost) return route.fulfill({ status: 405, json: { code: "method_not_allowed" } });
    const headers = request.headers();
    if (!keepsHeader) delete headers.authorization;
    return route.fulfill({ response: await route.fetch({ headers }) });
  };
  return (page) => page.route(/preview$/, forward);
}

for (const [name, proxy] of Object.entries({
  "behind a CDN that removes Authorization": { keepsHeader: false, takesPost: true },
  "behind a proxy that accepts only GET": { keepsHeader: true, takesPost: false },
})) {
  test(`a link opens ${name}`, async (t) => {
    const page = await start(t, `/s#${await tokenFor(name)}`, { prepare: previewProxy(proxy) });
    await button(page, "Next").waitFor();
  });
}

test("an encoded link opens, and the address gets its usual form", async (t) => {
  const token = await tokenFor("gus");
  for (const path of [`/s%3Fanswer%3D9%23${token}%3Futm_source%3Dmail`, `/s/a/%23${token}&answer=9`]) {
    const page = await open(t, path);
    await page.getByRole("radio", { name: "9", checked: true }).waitFor();
    assert.equal(page.url(), `${node.url}/s?answer=9#${token}`);
  }
});

test("if a WebSocket stalls, the page uses a stream after one attempt", async (t) => {
  let attempts = 0;
  const prepare = (page) => Promise.all([recordStatuses(page), page.routeWebSocket(/connect$/, () => attempts++)]);
  const page = await start(t, `/s#${await tokenFor("hal")}`, { prepare });
  await button(page, "Next").waitFor();
  assert.deepEqual([attempts, await page.evaluate(() => [...window.statuses].filter(Boolean))], [1, []]);
});

test("the page explains why a link does not work", async (t) => {
  const expectOnly = async (path, reason) => {
    const page = await open(t, path);
    await sees(page, reason);
    assert.deepEqual([await page.locator("engage-view :is(button, input)").count(), page.calls], [0, []]);
  };
  await putCampaign(node.api, "old", SURVEY, { audience: "listed" });
  const expiring = await tokenFor("eve", { expires: "1s" });
  await expectOnly("/s/a/b", "This link is invalid");
  await expectOnly(`/s#${(await tokenFor("eve")).slice(0, -4)}`, "This link is invalid");

  const path = `/s#${await tokenFor("eve", { campaign: "old" })}`;
  const [early, late] = [await start(t, path), await open(t, path)];
  await Promise.all([button(early, "Next").waitFor(), sees(late, "How likely?")]);
  await node.api.call("PATCH", "/v1/campaigns/old", { body: { ended: true } });
  await button(late, "Open the survey").click();
  await Promise.all([sees(early, "This survey has ended"), sees(late, "This survey has ended")]);
  await expectOnly(path, "This survey has ended");

  const revokedPath = `/s#${await tokenFor("joe")}`;
  const revoked = await start(t, revokedPath);
  await button(revoked, "Next").waitFor();
  await node.api.call("POST", "/v1/users/joe/sign-out", { body: { before: Math.ceil(Date.now() / 1000) + 1 } });
  await sees(revoked, "has been revoked");
  await expectOnly(revokedPath, "has been revoked");

  const { exp } = JSON.parse(Buffer.from(expiring.split(".")[1], "base64url"));
  await until("the link expires", () => Date.now() > exp * 1000);
  await expectOnly(`/s#${expiring}`, "This link has expired.");
});

test("only a survey for visitors has a public page, which keeps its visitor across a reload", async (t) => {
  await sees(await open(t, "/s/nps"), "is not available");
  await putCampaign(node.api, "banner", { kind: "banner", title: "Sale" }, { visitors: true });
  await putCampaign(node.api, "public", SURVEY, PUBLIC);
  const page = await open(t, "/s/public");
  await page.getByRole("radio", { name: "7" }).check();
  assert.deepEqual(page.calls, []);
  await button(page, "Confirm and continue").click();
  await page.getByRole("textbox").fill("Fine");
  await button(page, "Send").click();
  await sees(page, "Thank you!");
  await page.reload();
  await sees(page, "How likely?");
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
  await button(page, "Next").waitFor();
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
  const limited = await startLimitedNode(t, { "limits.connections": 1 });
  const holder = new WebSocket(`ws://${limited.address}/v1/connect`, "engage.v1.json");
  await once(holder, "open");
  holder.send(JSON.stringify({ type: "hello", token: signToken("holder"), device: "d1" }));
  await once(holder, "message");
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
  await sees(page, "How likely?");
  await page.context().setOffline(true);
  await button(page, "Open the survey").click();
  await expectText(page.getByRole("status"), "No connection");
  await page.context().setOffline(false);
  await button(page, "Next").waitFor();
});
