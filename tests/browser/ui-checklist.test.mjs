// The checklist view, with a real node.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { complaints, openBrowser } from "./lib/browser.mjs";
import { button, link, putCampaign, region } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { token } from "./lib/tokens.mjs";
import { barriers } from "./lib/ui-axe.mjs";
import { openPage, said, startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const PHONE = { width: 375, height: 667 };

let browser;
let site;
let node;
before(async () => {
  const nodes = [];
  [browser, site] = await Promise.all([openBrowser(), startPages({ nodes })]);
  node = await startNode({ origins: [site.origin] });
  nodes.push(node.url, node.url.replace("http", "ws"));
});
after(() => Promise.all([browser.close(), site.close(), node.remove()]));

const checklist = (items, fields) => ({ kind: "engage.checklist", title: "Get started", items, ...fields });
const manual = (...ids) => ids.map((id) => ({ id, text: id }));
const panel = (page) => region(page, "Get started");
const progress = (page, text) => page.getByText(text, { exact: true }).waitFor();

const publish = (user, payload, fields) =>
  node.api.publish(user, { id: "start", payload, settle_on: "completed", window: "30d", ...fields });

function stored(user, state, ...ids) {
  return until(`the checklist is ${state} with ${ids}`, async () => {
    const delivery = await node.api.delivery(user, "start");
    return delivery.state === state && (!ids.length || `${Object.keys(delivery.data ?? {}).sort()}` === `${ids}`);
  });
}

/** Opens a page on a new device. */
async function openApp(t, user, content, options) {
  const context = await browser.newContext({ reducedMotion: "reduce", ...options });
  const page = await context.newPage();
  const faults = complaints(page);
  t.after(async () => {
    await context.close();
    assert.deepEqual(faults, []);
  });
  const attributes = `data-url="${node.url}" data-token-url="/engage-token?user=${user}"`;
  await page.goto(site.add({ tag: `<script type="module" src="/engage-ui.js" ${attributes}></script>`, ...content }));
  return page;
}

test("items are ticked by events, by done and by a click that leaves the page", async (t) => {
  const items = [
    { id: "early", text: "Sign in", event: "signed_in" },
    { id: "known", text: "Create a team", done: "true" },
    { id: "late", text: "Export a report", event: "exported", done: "false", href: "#reports" },
    { id: "link", text: "Read the guide", href: "?guide" },
  ];
  await publish("ann", checklist(items, { thanks: "All set" }));
  const page = await openApp(t, "ann", { script: 'window.engageEvents = [["signed_in"]];' });
  await stored("ann", "shown", "early", "known");
  await link(page, "Export a report").click();
  await Promise.all([page.waitForURL(/guide/), link(page, "Read the guide").click()]);
  await stored("ann", "shown", "early", "known", "link");
  await link(page, "Done Read the guide").waitFor();
  assert.deepEqual(await barriers(page), []);
  await page.screenshot({ path: "shots/checklist.png" });

  await page.evaluate(() => window.engageEvents.push(["exported"]));
  await page.getByText("All set", { exact: true }).waitFor();
  await stored("ann", "completed");
  await button(page, "Close").click();
  await panel(page).waitFor({ state: "detached" });
});

test("two devices end with the union of their ticks, and each has its own launcher", async (t) => {
  await publish("bob", checklist(manual("a", "b", "c")), { targets: "all" });
  const [first, second] = [await openApp(t, "bob"), await openApp(t, "bob")];
  await Promise.all([button(first, "a").click(), button(second, "b").click()]);
  await stored("bob", "shown", "a", "b");
  await Promise.all([progress(first, "2 / 3"), progress(second, "2 / 3")]);

  await first.keyboard.press("Escape");
  await first.reload();
  await button(first, "Get started 2 / 3").waitFor();
  assert.deepEqual(await barriers(first), []);
  await first.screenshot({ path: "shots/checklist-launcher.png" });
  await button(second, "Dismiss").click();
  await stored("bob", "dismissed");
  await button(first, "Get started 2 / 3").waitFor({ state: "detached" });
});

test("a tick on another page waits until the checklist has been shown", async (t) => {
  const items = [{ id: "a", text: "a", event: "saved" }, ...manual("b")];
  await publish("cy", checklist(items, { where: "*?home" }));
  const page = await openApp(t, "cy", { script: 'window.engageEvents = location.search ? [] : [["saved"]];' });
  await page.waitForFunction(() => localStorage.getItem("engage.checklist:start"));
  await stored("cy", "offered");
  await page.goto(`${page.url()}?home`);
  await stored("cy", "shown", "a");
});

test("a tick that the server has added does not count as a showing", async (t) => {
  const page = await openPage(browser, site.add());
  t.after(() => page.close());
  const items = [{ id: "tour", text: "tour", request: "tour" }, { id: "known", text: "known", done: "true" }, ...manual("a", "b")];
  await page.evaluate((payload) => {
    kit.show(client);
    offer(payload, { id: "new", data: { tour: true } });
    offer(payload, { id: "seen", data: { a: true } });
  }, checklist(items, { where: "/elsewhere" }));
  assert.deepEqual(await said(page), [["seen", "step", 0, { a: true, known: true }]]);
});

test("progress that ticks the last item completes the checklist", async (t) => {
  await publish("fay", checklist([{ id: "tour", text: "tour", request: "tour" }], { thanks: "All set" }), { targets: "all" });
  const page = await openApp(t, "fay");
  await stored("fay", "shown");
  const { window } = await node.api.delivery("fay", "start");
  const messages = [{ type: "ack", id: "start", window, step: 0, data: { tour: true } }];
  await fetch(`${node.url}/v1/messages`, { method: "POST", body: JSON.stringify({ token: token("fay"), device: "other", messages }) });
  await page.getByText("All set", { exact: true }).waitFor();
  await stored("fay", "completed", "tour");
});

test("on a phone, a translated checklist makes way for other views", async (t) => {
  const items = Array.from({ length: 10 }, (_, index) => ({ id: `n${index}`, text: { en: "Task", ar: `مهمة ${index}` } }));
  await publish("di", checklist(items, { title: undefined, theme: { accent: "#0a7d55" } }));
  const page = await openApp(t, "di", { lang: "ar", dir: "rtl" }, { viewport: PHONE, colorScheme: "dark" });
  await button(page, "مهمة 0").click();
  const list = region(page, "1 / 10");
  for (const slot of ["top", "bottom"]) {
    await node.api.publish("di", { id: slot, payload: { kind: "banner", slot, title: slot } });
  }
  await until("the checklist fits between the banners", async () => {
    const [top, own, bottom] = await Promise.all([region(page, "top"), list, region(page, "bottom")].map((one) => one.boundingBox()));
    return top.y + top.height <= own.y && own.y + own.height <= bottom.y;
  });
  await page.screenshot({ path: "shots/checklist-phone.png" });

  await node.api.publish("di", { id: "toast", payload: { kind: "toast", title: "Saved" } });
  await list.waitFor({ state: "hidden" });
  await region(page, "Saved").getByRole("button").click();
  await list.waitFor();
  await button(page, "مهمة 1").focus();
  await node.api.publish("di", { id: "modal", payload: { kind: "modal", title: "Terms" } });
  await page.getByRole("dialog", { name: "Terms" }).waitFor();
});

test("a request ticks its item if the campaign was completed before, and reports if it is unavailable", async (t) => {
  const requestOnly = { on_request: "once", automatic: false };
  await putCampaign(node.api, "tip", { kind: "toast", title: "A tip" }, requestOnly);
  const earlier = await openApp(t, "eve", { html: '<button data-engage-request="tip">Tip</button>' });
  await button(earlier, "Tip").click();
  await until("the tip is completed", async () => (await node.api.delivery("eve", "tip"))?.state === "completed");
  await earlier.close();

  await publish("eve", checklist(["tip", "missing"].map((id) => ({ id, text: id, request: id }))));
  const page = await openApp(t, "eve");
  await button(page, "missing").click();
  await page.getByRole("alert").getByText("This is not available right now.").waitFor();
  // The server may have ticked the item already, which changes its name.
  await button(page, /^(Done )?tip$/).click();
  await stored("eve", "shown", "tip");
});
