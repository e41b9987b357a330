// A view's `delay` and `except`, with a real node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { heading, press, sees, textbox, setUpViews, visit } from "./lib/ui-live.mjs";

const live = setUpViews();

/** Far longer than a test, so that only the page's clock can end it. */
const DELAY = 1000;
const text = (title) => ({ id: title.toLowerCase(), type: "text", title });
const KINDS = {
  banner: { kind: "banner", title: "Hello" },
  toast: { kind: "toast", title: "Hello" },
  modal: { kind: "modal", title: "Hello" },
  survey: { kind: "survey", questions: [text("Hello"), text("More")] },
  tour: { kind: "tour", stops: [{ title: "Hello" }, { title: "More" }] },
  checklist: { kind: "engage.checklist", title: "Hello", items: [{ id: "one", text: "One", event: "one" }] },
};

const view = (page) => page.locator("engage-view").getByText("Hello").first();
const isDeferred = (name) => live.reaches(({ state, waits }) => state === "offered" && waits?.for === "app", name);

/** Waits for the connection, and for the token check that follows a navigation. */
const sync = (page) => page.evaluate(() => engage.track("sync"));

/** Moves the page's clock. A jump times out a token check in flight and drops the connection, so this waits before and after. */
async function pass(page, seconds) {
  await sync(page);
  await page.clock.fastForward(seconds * 1000);
  await sync(page);
  await visit(page, page.url());
}

async function assertWaits(page) {
  assert.equal(await page.locator("engage-view .panel").count(), 0);
  await isDeferred();
}

for (const [kind, payload] of Object.entries(KINDS)) {
  test(`a ${kind} is deferred on an excluded page and during its delay`, async () => {
    await live.put({ ...payload, delay: DELAY, except: ["/nowhere", "/*/checkout/*"] });
    const page = await live.open({ path: "/checkout/pay", hasClock: true });
    await isDeferred();
    await pass(page, DELAY);
    await assertWaits(page);
    await visit(page, "/home");
    await pass(page, DELAY * 0.9);
    await assertWaits(page);
    await pass(page, DELAY * 0.1);
    await view(page).waitFor();
  });
}

test("a delay pauses in a hidden tab, continues on a matching page, and restarts after another page", async () => {
  await live.put({ ...KINDS.toast, delay: DELAY, where: "/reports/*" });
  const page = await live.open({ hasClock: true });
  await isDeferred();
  const setVisibility = (value) =>
    page.evaluate((value) => {
      Object.defineProperty(document, "visibilityState", { value, configurable: true });
      document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
    }, value);
  await visit(page, "/reports/1");
  await pass(page, DELAY * 0.6);
  await visit(page, "/team");
  await visit(page, "/reports/1");
  await pass(page, DELAY * 0.6);
  await assertWaits(page);

  // In a hidden tab, `track` does not wait for the token check.
  await sync(page);
  await setVisibility("hidden");
  await page.clock.fastForward(DELAY * 1000);
  await setVisibility("visible");
  await pass(page, 0);
  await assertWaits(page);
  await visit(page, "/reports/2");
  await pass(page, DELAY * 0.4);
  await view(page).waitFor();
});

test("waiting offers block neither their group nor the cap", async (t) => {
  const setCap = (cap) => live.node.api.call("PUT", "/v1/settings", { body: { cap } });
  assert.equal((await setCap({ max: 1, per: "1d" })).status, 200);
  t.after(() => setCap(null));
  const engagement = { group: "prompts", priority: 9 };
  await live.put({ ...KINDS.banner, delay: DELAY }, { name: "delayed", engagement });
  await live.put({ ...KINDS.modal, except: ["/*"] }, { name: "excluded", engagement });
  await live.put({ kind: "toast", title: "Tip" }, { engagement: { group: "prompts" } });
  await sees(await live.open(), "Tip");
  await isDeferred("delayed");
  await isDeferred("excluded");
});

test("an open survey hides on an excluded page, and never waits again", async () => {
  await live.put({ ...KINDS.survey, delay: DELAY, except: ["/*?step=pay"] });
  const page = await live.open({ hasClock: true });
  const home = page.url();
  await isDeferred();
  await pass(page, DELAY);
  await textbox(page, "Hello").fill("Kept");
  await visit(page, "/cart?step=pay");
  assert.equal(await heading(page, "Hello").count(), 0);
  await visit(page, home);
  await press(page, "next");
  await live.reaches({ data: { hello: "Kept", $lang: "en" } });
  await page.reload();
  await sees(page, "More");
});

test("a tour skips no stop during its delay, and does not wait again once it is in progress", async () => {
  const stops = [{ title: "Hello", target: "#late", optional: true }, { title: "More" }];
  await live.put({ kind: "tour", stops, delay: DELAY });
  const page = await live.open({ hasClock: true });
  await isDeferred();
  await pass(page, DELAY / 2);
  await page.evaluate(() => document.querySelector("h1").setAttribute("id", "late"));
  await pass(page, DELAY / 2);
  await sees(page, "Hello");
  await press(page, "next");
  await live.reaches({ step: 1 });
  await page.reload();
  await sees(page, "More");
});

test("a request ignores both fields", async () => {
  await live.put({ ...KINDS.survey, delay: DELAY, except: ["/*"] }, { on_request: "once" });
  const page = await live.open();
  await isDeferred();
  await page.evaluate((id) => engage.request(id), live.idOf());
  await sees(page, "Hello");
});

test("a link ignores both fields", async () => {
  await live.put({ ...KINDS.survey, delay: DELAY, except: ["/*"] });
  const page = await live.openLink();
  await textbox(page, "Hello").fill("Hi");
  await press(page, "action");
  await sees(page, "More");
});

test("a test ignores only the delay", async () => {
  await live.put({ ...KINDS.toast, delay: DELAY, except: ["/*/checkout"] }, { audience: "listed" });
  const page = await live.open({ path: "/checkout" });
  const response = await live.node.api.call("POST", `/v1/campaigns/${live.idOf()}/test`, { body: { user: live.user } });
  assert.ok(response.status < 300, JSON.stringify(response.body));
  await page.waitForFunction(() => engage.deliveries.length);
  assert.equal(await view(page).count(), 0);
  await visit(page, "/home");
  await view(page).waitFor();
});

test("a notice outlasts its delay", async () => {
  const page = await live.open({ hasClock: true });
  await page.evaluate(() => engage.on("notice", () => Object.assign(window, { hasNotice: true })));
  await live.node.api.publish(live.user, { id: "notice", payload: { ...KINDS.toast, delay: DELAY }, mode: "fire_and_forget" });
  await page.waitForFunction(() => window.hasNotice);
  await pass(page, DELAY / 2);
  assert.equal(await view(page).count(), 0);
  await pass(page, DELAY / 2);
  await view(page).waitFor();
});

test("invalid values are ignored", async () => {
  const page = await live.open();
  for (const [index, [delay, except]] of [["soon", "/*"], [-5, [null, 7, {}]], [{}, null]].entries()) {
    await live.publish({ kind: "toast", title: `Toast ${index}`, delay, except }, { name: `toast${index}` });
    await sees(page, `Toast ${index}`);
    await press(page, "close");
  }
});
