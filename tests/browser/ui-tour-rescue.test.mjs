// A tour's `if_missing`, `event` and `record_stops`, with a real node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { barriers } from "./lib/ui-axe.mjs";
import { heading, press, sees, setUpViews, visit } from "./lib/ui-live.mjs";
import { until } from "./lib/wait.mjs";

const HTML = `<main><h1>App</h1><button id="more">More</button><div id="menu" role="menu" hidden><button id="export" role="menuitem">Export</button></div>
  <input id="field" aria-label="Field"><a id="away" href="?">Away</a><button id="late" hidden>Late</button>
  <dialog id="native" aria-label="Native"><button id="inside">Inside</button></dialog>
  <div id="backdrop" hidden></div><div id="box" hidden><button id="save">Save</button></div></main>`;
const CSS = `#backdrop { position: fixed; inset: 0; background: #0008 } #box { position: fixed; top: 40px; left: 40px; background: #fff }`;
const SCRIPT = `
  document.onclick = (click) => (menu.hidden = click.target !== more);
  away.href = "/" + location.pathname.split("/")[1] + "/away";
  late.hidden = !location.pathname.endsWith("/late");`;

const WELCOME = { title: "Welcome" };
const OPEN_MENU = { title: "Open the menu", target: "#more", advance: "click" };
const EXPORT = { title: "Export here", target: "#export" };
const LATE = { title: "Late stop", target: "#late" };
const LAST = { title: "Finished" };

const live = setUpViews();

async function open(stops, fields = {}, options = {}) {
  await live.put({ kind: "tour", if_missing: "show", record_stops: true, stops, ...fields });
  const page = await openDevice(options);
  await sees(page, stops.find((stop) => !stop.optional).title);
  return page;
}

const openDevice = (options) => live.open({ html: HTML, css: CSS, script: SCRIPT, hasClock: true, ...options });

/** Lets the views check the page twice, with this much time in between. */
async function pass(page, ms) {
  const recheck = () => page.evaluate(() => dispatchEvent(new PopStateEvent("popstate")));
  await recheck();
  await page.clock.fastForward(ms);
  await recheck();
}

async function assertHidden(page) {
  await page.waitForFunction(() => engage.deliveries.length === 1);
  await pass(page, 3000);
  await pass(page, 3000);
  assert.equal(await page.locator("engage-view .layer:not(.yielding)").count(), 0);
}

const ringIsOn = (page, selector) =>
  until(`the ring is around ${selector}`, async () => {
    const [ring, target] = [await page.locator("engage-view .ring").boundingBox(), await page.locator(selector).boundingBox()];
    return ring && Math.abs(ring.x + 6 - target.x) < 1 && Math.abs(ring.y + 6 - target.y) < 1;
  });

const missing = async () => (await live.node.api.call("GET", `/v1/campaigns/${live.idOf()}`)).body.totals.missing.join();

const recorded = (step, ...$stops) => live.reaches({ step, data: { $stops } });

test("a closed menu repeats the stop that opens it, also after a reload", async () => {
  const page = await open([OPEN_MENU, EXPORT, LAST]);
  await recorded(0, "seen");
  assert.equal(await page.locator("engage-view [name=next]").count(), 0);
  await page.locator("#more").click();
  await sees(page, EXPORT.title);
  await page.mouse.click(900, 600);
  await page.locator("#field").focus();
  await sees(page, OPEN_MENU.title);
  await ringIsOn(page, "#more");
  assert.equal(await page.evaluate(() => document.activeElement.id), "field");
  assert.deepEqual(await barriers(page), []);

  await page.reload();
  await sees(page, OPEN_MENU.title);
  assert.equal(await page.evaluate(() => document.activeElement.localName), "body");
  await page.locator("#more").click();
  await sees(page, EXPORT.title);
  await ringIsOn(page, "#export");
  await recorded(1, "seen", "seen");
});

for (const [event, activate] of [
  ["pointerdown", (page) => page.locator("#export").click()],
  ["pointerup", (page) => page.locator("#export").click()],
  ["keydown", (page) => page.keyboard.press("Enter")],
]) {
  test(`a menu item that runs and disappears on ${event} advances the tour`, async () => {
    const script = `${SCRIPT} menu.addEventListener("${event}", (event) => { event.preventDefault(); menu.replaceChildren(); });`;
    const page = await open([OPEN_MENU, { ...EXPORT, advance: "click" }, LAST], {}, { script });
    await page.locator("#more").click();
    await sees(page, EXPORT.title);
    await activate(page);
    await sees(page, LAST.title);
  });
}

test("Escape on a menu item does not advance the tour", async () => {
  const script = `${SCRIPT} menu.onkeydown = () => (menu.hidden = true);`;
  const page = await open([OPEN_MENU, { ...EXPORT, advance: "click" }, LAST], {}, { script });
  await page.locator("#more").click();
  await sees(page, EXPORT.title);
  await page.keyboard.press("Escape");
  await sees(page, OPEN_MENU.title);
  await recorded(1, "seen", "seen");
});

test("Next on a repeated stop shows the awaited one, which moves to its target", async () => {
  const page = await open([OPEN_MENU, LATE, LAST]);
  await page.locator("#more").click();
  await press(page, "next");
  await sees(page, LATE.title);
  await recorded(1, "seen", "missing");
  await page.reload();
  await sees(page, LATE.title);
  await page.evaluate(() => (late.hidden = false));
  await ringIsOn(page, "#late");
  assert.equal(await page.evaluate(() => document.activeElement.localName), "body");
  await recorded(1, "seen", "seen");
});

test("a missing target counts in the totals until the user moves on", async () => {
  const page = await open([WELCOME, LATE, { ...EXPORT, optional: true }, LAST], { closable: false });
  await press(page, "next");
  await sees(page, LATE.title);
  assert.equal(await page.locator("engage-view [name=close]").count(), 0);
  await pass(page, 5000);
  await until("the target counts as missing", async () => (await missing()) === "0,1,0,0");
  await press(page, "next");
  await sees(page, LAST.title);
  await press(page, "next");
  await live.reaches({ state: "completed", data: { $stops: ["seen", "missing", "skipped", "seen"] } });
  assert.equal(await missing(), "0,0,0,0");
  assert.deepEqual(await page.evaluate(() => Object.keys(sessionStorage).filter((key) => key.includes("tour"))), []);
});

test("a rescue does not follow the user, and returns with the page", async () => {
  const page = await open([WELCOME, { ...LATE, where: "/*" }]);
  const home = page.url();
  await press(page, "next");
  await sees(page, LATE.title);
  await page.locator("#away").click();
  await page.waitForURL(/away/);
  await assertHidden(page);
  await visit(page, home);
  await sees(page, LATE.title);
  await visit(page, `${home}/other`);
  await assertHidden(page);
});

test("a rescue appears on the page that a click opens, even if that loads slowly", async () => {
  const page = await open([{ title: "Leave", target: "#away", advance: "click" }, LATE]);
  let release;
  const released = new Promise((resolve) => (release = resolve));
  await page.exposeFunction("release", release);
  await page.route("**/away", (route) => released.then(() => route.continue()));
  await page.evaluate(() => setInterval(() => {
    const hosts = [...document.querySelectorAll("engage-view")];
    if (hosts.some((host) => host.shadowRoot.querySelector("[name=next]")?.checkVisibility({ checkVisibilityCSS: true }))) release();
  }, 50));
  await page.locator("#away").click();
  await page.waitForURL(/away/);
  await press(page, "next");
  await sees(page, LATE.title);
});

test("another device gets a rescue only on a page that the stop or the one before it names", async () => {
  const first = await open([{ ...WELCOME, where: "*/start" }, { ...LATE, where: "*/team" }], {}, { path: "/start" });
  await press(first, "next");
  await live.reaches({ step: 1 });
  await first.close();
  const page = await openDevice({ path: "/other" });
  await assertHidden(page);
  for (const path of ["team", "start"]) {
    await visit(page, path);
    await sees(page, LATE.title);
  }
});

for (const [name, show, hide, inside] of [
  ["a native dialog", () => native.showModal(), () => native.close(), "#inside"],
  ["a plain dialog", () => (backdrop.hidden = box.hidden = false), () => (backdrop.hidden = box.hidden = true), "#save"],
]) {
  test(`a rescue waits for ${name}, unless the previous stop was in it`, async () => {
    const page = await open([WELCOME, LATE, { title: "In the dialog", target: inside }, { ...OPEN_MENU, title: "Behind it" }]);
    await press(page, "next");
    await sees(page, LATE.title);
    await page.evaluate(show);
    await heading(page, LATE.title).waitFor({ state: "hidden" });
    await assertHidden(page);
    await page.evaluate(hide);
    await press(page, "next");
    await page.evaluate(show);
    await ringIsOn(page, inside);
    await press(page, "next");
    await sees(page, "Behind it");
    await press(page, "next");
    await live.reaches({ state: "completed", data: { $stops: ["seen", "missing", "seen", "seen"] } });
  });
}

test("a tour without if_missing stays visible at a missing target", async () => {
  const page = await open([WELCOME, LATE, LAST], { if_missing: undefined });
  await press(page, "next");
  await pass(page, 3000);
  await sees(page, LATE.title);
  await press(page, "next");
  await sees(page, LAST.title);
});

test("a stop that waits stays hidden, and records its missing target", async () => {
  const page = await open([WELCOME, { ...LATE, if_missing: "wait" }]);
  await press(page, "next");
  await assertHidden(page);
  await recorded(1, "seen", "missing");
  await until("the target counts as missing", async () => (await live.node.api.call("GET", `/v1/campaigns/${live.idOf()}`)).body.totals.missing[1] === 1);
});

test("a dismissal keeps the stops, and the first showing does not end the delay", async () => {
  const page = await open([{ ...LATE, optional: true }, WELCOME, LAST], { delay: 1 });
  await recorded(0, "skipped", "seen");
  await live.put({ kind: "tour", record_stops: true, delay: 3600, stops: [{ ...LATE, optional: true }, WELCOME, LAST] });
  await page.reload();
  await assertHidden(page);
  await pass(page, 3_600_000);
  await press(page, "close");
  await live.reaches({ state: "dismissed", data: { $stops: ["skipped", "seen"] } });
});

test("only an event that is tracked during its stop advances the tour", async () => {
  const waiting = (title) => ({ title, event: "saved" });
  const page = await open([WELCOME, waiting("First"), waiting("Second"), waiting("Third"), LAST]);
  const track = (name) => page.evaluate((name) => engage.track(name), name);
  await track("saved");
  await press(page, "next");
  await sees(page, "First");
  assert.equal(await page.locator("engage-view [name=next]").count(), 0);
  await track("other");
  await recorded(1, "seen", "seen");
  await track("saved");
  await sees(page, "Second");
  await press(page, "skip");
  await sees(page, "Third");
  await page.evaluate(() => native.showModal());
  await heading(page, "Third").waitFor({ state: "hidden" });
  await track("saved");
  await recorded(4, "seen", "seen", "skipped", "seen");
});

test("an event that the next page tracks while it loads advances the tour", async () => {
  const script = `if (location.pathname.endsWith("/away")) (window.engageEvents ??= []).push(["created"]); ${SCRIPT}`;
  const page = await open([{ title: "Create one", event: "created" }, LAST], { record_stops: false }, { script });
  await page.locator("#away").click();
  await sees(page, LAST.title);
  await live.reaches({ step: 1, data: undefined });
});

test("an earlier event does not advance a tour that returns from another tab", async () => {
  const page = await open([WELCOME, { title: "Save it", event: "saved" }, LAST]);
  await page.evaluate(() => engage.track("saved"));
  await press(page, "next");
  await sees(page, "Save it");
  const [tab] = await Promise.all([page.waitForEvent("popup"), page.evaluate(() => void open(location.href))]);
  await tab.waitForFunction(() => window.engage?.state.name === "open");
  for (const [from, to] of [[page, tab], [tab, page]]) {
    await to.evaluate(() => engage.setVisible(true));
    await from.evaluate(() => engage.setVisible(false));
    await from.waitForFunction(() => engage.deliveries.length === 0);
    await sees(to, "Save it");
  }
  await page.evaluate(() => engage.track("saved"));
  await sees(page, LAST.title);
});

const LINK = { title: "The link", target: "#away", where: "*/start" };
const ROUTER = `${SCRIPT} away.onclick = (click) => { click.preventDefault(); history.pushState(null, "", away.href); };`;

for (const [name, script] of Object.entries({ "a page load": SCRIPT, "a route change": ROUTER })) {
  test(`a click on the target keeps the tour through ${name}, on that page only`, async () => {
    // Every page has the link. Without an address to open, the stop would point at it there too.
    const page = await open([OPEN_MENU, { ...LINK, href: "start" }, LAST], {}, { path: "/start", script });
    await page.locator("#more").click();
    await ringIsOn(page, "#away");
    await page.locator("#away").click();
    await page.waitForURL(/away/);
    await until("the card has lost its target", async () => (await page.locator("engage-view .ring").boundingBox())?.x < 0);
    await sees(page, LINK.title);
    await visit(page, "other");
    await assertHidden(page);
    await visit(page, "away");
    await press(page, "next");
    await sees(page, LAST.title);
    await recorded(2, "seen", "seen", "seen");
  });
}

test("a click on the first stop's target keeps the tour", async () => {
  const page = await open([LINK, LAST], { delay: 1 }, { path: "/start" });
  await page.locator("#away").click();
  await page.waitForURL(/away/);
  await press(page, "next");
  await sees(page, LAST.title);
});

test("a click on the target does not keep a tour that waits", async () => {
  const page = await open([LINK, LAST], { if_missing: "wait" }, { path: "/start" });
  await page.locator("#away").click();
  await page.waitForURL(/away/);
  await assertHidden(page);
});

for (const [name, leave] of Object.entries({
  "another link": (page) => page.locator("#away").click(),
  "a later navigation": (page) => page.clock.fastForward(5000).then(() => visit(page, "away")),
})) {
  test(`a click on a target that opens no page does not make the tour follow ${name}`, async () => {
    const page = await open([{ ...LINK, target: "#field" }, LAST], {}, { path: "/start" });
    await page.locator("#field").click();
    await leave(page);
    await page.waitForURL(/away/);
    await assertHidden(page);
  });
}

/** Lists the steps that the page reports as missing from now on. A report that is sent again counts once. */
async function watchReports(page) {
  await page.waitForFunction(() => window.engage?.deliveries.length === 1);
  await page.evaluate(() => {
    window.reports = new Map();
    engage.on("message", ({ message }) => message.missing && reports.set(message.request, message.missing));
  });
  return () => page.evaluate(() => [...reports.values()]);
}

for (const record_stops of [true, false]) {
  test(`a target that was seen is not missing after a reload, with record_stops: ${record_stops}`, async () => {
    const page = await open([WELCOME, LATE, { ...EXPORT, if_missing: "wait" }], { record_stops });
    await page.evaluate(() => (late.hidden = false));
    await press(page, "next");
    await ringIsOn(page, "#late");
    await page.reload();
    const reports = await watchReports(page);
    await sees(page, LATE.title);
    await pass(page, 6000);
    await press(page, "next");
    await pass(page, 6000);
    await until("the next target counts as missing", async () => (await missing()) === "0,0,1");
    assert.deepEqual(await reports(), [3]);
  });
}

test("a target that appears late no longer counts as missing", async () => {
  const page = await open([WELCOME, LATE]);
  await press(page, "next");
  await sees(page, LATE.title);
  await pass(page, 5000);
  await until("the target counts as missing", async () => (await missing()) === "0,1");
  await page.evaluate(() => (late.hidden = false));
  await recorded(1, "seen", "seen");
  assert.equal(await missing(), "0,0");
});

test("only a target that exists behind a dialog is not missing, also on an inert page", async () => {
  const behind = { title: "Behind it", target: "#more" };
  const page = await open([WELCOME, { title: "In the dialog", target: "#save" }, behind, LATE]);
  const reports = await watchReports(page);
  await press(page, "next");
  await page.evaluate(() => {
    backdrop.hidden = box.hidden = false;
    more.inert = late.inert = true;
  });
  await ringIsOn(page, "#save");
  for (const { title } of [behind, LATE]) {
    await press(page, "next");
    await sees(page, title);
    await pass(page, 6000);
  }
  await until("the last target counts as missing", async () => (await missing()) === "0,0,0,1");
  await recorded(3, "seen", "seen", "seen", "missing");
  assert.deepEqual(await reports(), [4]);
});

test("a filled quota closes a tour that was only seen, but not one that was begun", async () => {
  const tour = { kind: "tour", record_stops: true, stops: [WELCOME, { title: "Second" }, LAST] };
  await live.put(tour, { stop_after: { completed: 1 } });
  const id = live.idOf();
  const pages = [];
  for (const user of ["watching", "begun", "finished"]) {
    live.user = `${user}-${id}`;
    pages.push(await live.open());
    await until("the first stop is recorded", async () => (await live.node.api.delivery(live.user, id))?.data);
  }
  const [watching, begun, finished] = pages;
  await press(begun, "next");
  for (const { title } of tour.stops) {
    await sees(finished, title);
    await press(finished, "next");
  }
  await heading(watching, WELCOME.title).waitFor({ state: "hidden" });
  await press(begun, "next");
  await sees(begun, LAST.title);
});

test("a stop whose page Next cannot open appears wherever its target is", async () => {
  const page = await open([WELCOME, { ...OPEN_MENU, where: "/records/*" }, { ...EXPORT, where: "/records/*" }]);
  await press(page, "next");
  await ringIsOn(page, "#more");
  await page.locator("#more").click();
  await ringIsOn(page, "#export");
  await recorded(2, "seen", "seen", "seen");
});

test("a stop that is set to wait keeps to its own pages", async () => {
  const page = await open([WELCOME, { ...OPEN_MENU, where: "/records/*", if_missing: "wait" }]);
  await press(page, "next");
  await assertHidden(page);
});

test("the first stop keeps to its own pages", async () => {
  await live.put({ kind: "tour", stops: [{ ...OPEN_MENU, where: "/records/*" }] });
  await assertHidden(await openDevice());
});

test("a required label must match the only element, but its count may differ", async () => {
  const html = '<button id="more">Show 5 more</button> <button id="field">Leave</button>';
  const stops = [
    { title: "Translated", target: "#field", label: "Billing" },
    { title: "Counted", target: "#more", label: "Show 12 more", require_label: true },
    { title: "Absent", target: "#field", label: "Billing", require_label: true, if_missing: "wait" },
  ];
  const page = await open(stops, {}, { html, script: "" });
  for (const selector of ["#field", "#more"]) {
    await ringIsOn(page, selector);
    await press(page, "next");
  }
  await assertHidden(page);
});
