// A click that requests a campaign always has a visible result. The tests use a real node.

import assert from "node:assert/strict";
import { after, afterEach, before, beforeEach, test } from "node:test";
import { openBrowser, shot } from "./lib/browser.mjs";
import { putCampaign } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { token } from "./lib/tokens.mjs";
import { buildLibrariesPage } from "./lib/ui-libraries-page.mjs";
import { openPage, startPages } from "./lib/ui-site.mjs";

const SURVEY = { kind: "survey", thanks: "Thank you!", questions: [{ id: "text", type: "text", title: "Tell us" }] };
const BUTTON = '<button data-engage-request="feedback">Feedback</button>';
const UNAVAILABLE = "This is not available right now.";
const WELCOME = { title: "Welcome" };
const EXPORT = { title: "Export here", target: "#export" };

let browser, site, node, libraries, page, user;
let userCount = 0;

before(async () => {
  const nodes = [];
  [browser, site, libraries] = await Promise.all([openBrowser(), startPages({ nodes }), buildLibrariesPage()]);
  node = await startNode({ origins: [site.origin] });
  nodes.push(node.url, node.url.replace("http", "ws"));
});

beforeEach(async () => {
  page = await browser.newPage({ reducedMotion: "reduce" });
  user = `user-${++userCount}`;
});

afterEach(async () => {
  await page.close();
  await node.api.call("DELETE", "/v1/campaigns/feedback");
  assert.deepEqual(page.faults, []);
});

after(() => Promise.all([browser?.close(), node?.remove(), site?.close()]));

/** Launches `payload` as the campaign `feedback`, and opens a single-page app that has `#export` on `/reports`. */
async function open(payload, app = { html: BUTTON }, onRequest = "repeat") {
  await putCampaign(node.api, "feedback", payload, { on_request: onRequest, automatic: false });
  await openPage(page, site.add(app));
  await page.evaluate(async (options) => {
    window.results = [];
    addEventListener("engage-request", ({ detail }) => results.push(detail.result));
    window.navigate = (url) => {
      history.pushState(null, "", url);
      if (url !== "/reports") return;
      document.body.append(Object.assign(document.createElement("button"), { id: "export", textContent: "Export" }));
    };
    // A request overrides `when`.
    window.engage = kit.connect({ ...options, when: ({ id }) => id !== "feedback" });
    kit.show(engage, { navigate });
    await engage.ready();
  }, { url: node.url, token: token(user) });
}

const click = (text) => page.locator(":is(a,button):visible", { hasText: text }).click();
const heading = (text) => page.locator("engage-view h2", { hasText: text });
const reportedResults = () => page.evaluate(() => results);

async function answer() {
  await page.locator("engage-view [name=answer]").click();
  await page.keyboard.type("More charts");
  assert.equal(await page.locator("engage-view [name=answer]").inputValue(), "More charts");
  await click("Send");
  await heading("Thank you!").waitFor();
}

/** Holds back the page's messages on an open connection. Returns a function that sends them. */
async function stall() {
  await page.evaluate(() => {
    const { send } = WebSocket.prototype;
    const held = [];
    WebSocket.prototype.send = function (message) {
      held.push([this, message]);
    };
    window.release = () => {
      WebSocket.prototype.send = send;
      for (const [socket, message] of held) if (socket.readyState === WebSocket.OPEN) socket.send(message);
    };
  });
  return () => page.evaluate(() => release());
}

const FORMS = ["radix-dialog", "radix-popover", "bootstrap-dialog", "focus-trap", "native-dialog", "native-popover"];

for (const name of [...FORMS, "radix-menu", "bootstrap-menu", "native-menu"]) {
  for (const slot of ["corner", "center"]) {
    test(`a survey opens from the app's overlay: ${name}, ${slot}`, async () => {
      await open({ ...SURVEY, slot }, libraries);
      await page.locator(`#${name}`).click();
      await click("Feedback");
      await answer();
      assert.equal(await page.locator(".order:visible").count(), FORMS.includes(name) ? 1 : 0);
    });
  }
}

test("a survey opens from a menu that stays open", async () => {
  await open(SURVEY, libraries);
  await page.locator("#radix-menu").click();
  await click("Contact us");
  await answer();
});

test("a survey opens from a fullscreen element", async () => {
  await open(SURVEY, { html: `<main>${BUTTON}</main>` });
  await page.locator("main").evaluate((main) => main.requestFullscreen());
  await click("Feedback");
  await answer();
});

test("a button can both close its dialog and request", async () => {
  await open(SURVEY, libraries);
  await page.locator("#radix-dialog").click();
  await click("Leave and comment");
  await page.getByRole("dialog", { name: "Edit" }).waitFor({ state: "detached" });
  await answer();
});

test("a button does not submit its form", async () => {
  await open(SURVEY, { html: `<form action="/away">${BUTTON}</form>` });
  await click("Feedback");
  await answer();
});

test("an open survey outlives its dialog, and moves into the next dialog that requests it", async () => {
  await open(SURVEY, libraries);
  await page.locator("#native-dialog").click();
  await click("Feedback");
  await page.locator("dialog [name=answer]").fill("Half");
  await page.locator(".order:visible").press("Escape");
  await page.locator("html > engage-view [name=answer]").waitFor();
  await page.locator("#radix-dialog").click();
  await heading("Tell us").waitFor({ state: "hidden" });
  await click("Feedback");
  assert.equal(await page.getByRole("textbox", { name: "Tell us" }).inputValue(), "Half");
  await shot(page, "ui-click-in-dialog");
});

test("a closed client shows the toast, also in a dialog", async () => {
  await open(SURVEY, libraries);
  await page.evaluate(() => engage.close());
  await page.locator("#radix-dialog").click();
  await click("Feedback");
  await heading(UNAVAILABLE).waitFor();
});

test("a stalled request shows the toast for each click, and its view replaces the toast", async () => {
  await open(SURVEY);
  const release = await stall();
  await click("Feedback");
  await page.getByRole("button", { name: "Close" }).press("Enter");
  await click("Feedback");
  await heading(UNAVAILABLE).waitFor();
  await release();
  await heading("Tell us").waitFor();
  await page.waitForFunction(() => results.length === 3);
  assert.deepEqual([await reportedResults(), await heading(UNAVAILABLE).count()], [["error", "error", "offered"], 0]);
});

for (const [name, payload] of Object.entries({ "a built-in view": SURVEY, "the app's own view": { mine: true } })) {
  test(`no failure follows a request that opened ${name}`, async () => {
    await page.clock.install();
    await open(payload);
    for (const count of [1, 2]) {
      await click("Feedback");
      await page.waitForFunction((count) => results.length === count && engage.deliveries.length, count);
      await page.clock.runFor(5000);
    }
    assert.deepEqual(await reportedResults(), ["offered", "offered"]);
  });
}

const REACHABLE = {
  "after a welcome card": { where: "/reports", stops: [WELCOME, EXPORT] },
  "by the first stop's href": { stops: [{ ...EXPORT, href: "/reports" }] },
  "by an href within a wildcard": { where: "/reports/*", stops: [WELCOME, { ...EXPORT, href: "/reports" }] },
};

for (const [name, tour] of Object.entries(REACHABLE)) {
  test(`a tour reaches its page ${name}`, async () => {
    await open({ kind: "tour", ...tour });
    await click("Feedback");
    if (tour.stops[0] === WELCOME) await click("Next");
    await heading("Export here").waitFor();
  });
}

test("a half-finished tour returns to the page of an earlier stop", async () => {
  await open({ kind: "tour", if_missing: "wait", stops: [{ ...WELCOME, where: "/reports" }, EXPORT] });
  await click("Feedback");
  await click("Next");
  await heading("Export here").waitFor();
  await page.locator("#export").evaluate((target) => target.remove());
  await page.goBack();
  await heading("Export here").waitFor({ state: "detached" });
  await click("Feedback");
  await heading("Export here").waitFor();
});

const UNREACHABLE = {
  "a wildcard page": { where: "/reports/*", stops: [EXPORT] },
  "a wildcard page after a welcome card": { where: "/reports/*", if_missing: "wait", stops: [WELCOME, EXPORT] },
  "a missing target": { stops: [EXPORT] },
};

for (const [name, tour] of Object.entries(UNREACHABLE)) {
  test(`a tour shows the toast until it can appear: ${name}`, async () => {
    // The toast must not close because its time is over.
    await page.clock.setFixedTime(Date.now());
    await open({ kind: "tour", ...tour });
    await click("Feedback");
    if (tour.stops[0] === WELCOME) await click("Next");
    await heading(UNAVAILABLE).waitFor();
    await page.evaluate(() => navigate("/reports"));
    await heading("Export here").waitFor();
    assert.equal(await heading(UNAVAILABLE).count(), 0);
  });
}

test("a tour of the page shows the toast in the dialog that requested it, and starts when that closes", async () => {
  await open({ kind: "tour", stops: [WELCOME] }, libraries);
  await page.locator("#radix-dialog").click();
  await click("Feedback");
  await heading(UNAVAILABLE).waitFor();
  await page.locator(".order:visible").press("Escape");
  await heading("Welcome").waitFor();
});

function publishChecklist(href) {
  const items = [{ id: "try", text: "Try it", request: "feedback", href }, { id: "other", text: "Invite" }];
  const payload = { kind: "engage.checklist", title: "Get started", items };
  return node.api.publish(user, { id: "list", settle_on: "completed", payload });
}

test("a checklist on a phone stays expanded to report a stalled request", async () => {
  await page.setViewportSize({ width: 390, height: 700 });
  await open({ kind: "tour", stops: [EXPORT] });
  await publishChecklist("/reports");
  await heading("Get started").waitFor();
  const release = await stall();
  await click("Try it");
  await page.getByRole("alert").getByText(UNAVAILABLE).waitFor();
  await shot(page, "ui-click-checklist");
  await release();
  await heading("Export here").waitFor();
});

test("a checklist item reports a tour that cannot appear, and one that is completed", async () => {
  await open({ kind: "tour", stops: [EXPORT] }, {}, "once");
  await publishChecklist();
  await click("Try it");
  await page.getByRole("alert").getByText(UNAVAILABLE).waitFor();
  await page.evaluate(() => navigate("/reports"));
  await click("Done");
  await page.locator(".item.ticked").click();
  await page.getByRole("alert").getByText("You have already completed this.").waitFor();
});
