// The app's router follows the views' links: the option `navigate` and the event `engage-navigate`.

import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { after, afterEach, before, beforeEach, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { startNode } from "./lib/node.mjs";
import { token } from "./lib/tokens.mjs";
import { openPage, said, startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

let browser, site, page, home;

before(async () => {
  [browser, site] = await Promise.all([openBrowser(), startPages()]);
  home = new URL(site.add()).pathname;
});

beforeEach(async () => {
  page = await openPage(await browser.newContext({ reducedMotion: "reduce" }), site.origin + home);
  await page.evaluate(() => {
    client.request = async () => "offered";
    window.route = (url) => {
      said.push(["router", url]);
      history.pushState(null, "", url);
    };
    window.views = kit.show(client, { navigate: (url) => route(url) });
  });
});

afterEach(async () => {
  await page.context().close();
  assert.deepEqual(page.faults, []);
});

after(() => Promise.all([browser?.close(), site?.close()]));

const offer = (payload) => page.evaluate((payload) => window.offer(payload), payload);
const toast = (href, more) => ({ kind: "toast", title: "News", buttons: [{ text: "Next", href, ...more }] });
const markdown = (href) => ({ kind: "toast", title: "News", format: "markdown", text: `[Next](${href})` });
const checklist = (href, more) => ({ kind: "engage.checklist", items: [{ id: "a", text: "Next", href, ...more }] });
const next = () => page.locator("engage-view :is(a,button)", { hasText: "Next" });
const routed = async () => (await said(page)).filter(([id]) => id === "router");

const LINKS = {
  "a button": [toast, "complete"],
  "a button with a request": [(href) => toast(href, { request: "other" }), "complete"],
  "a Markdown link": [markdown],
  "a checklist item": [checklist, "complete"],
  "a checklist item with a request": [(href) => checklist(href, { request: "other" })],
  "a tour": [(href) => ({ kind: "tour", stops: [{ title: "One" }, { title: "Two", href }] }), "step"],
};

for (const [name, [payload, ...acks]] of Object.entries(LINKS)) {
  test(`navigate gets the path after the acks, and no page loads: ${name}`, async () => {
    const url = `${home}/team?tab=1#new`;
    await offer(payload(site.origin + url));
    await next().click();
    await page.waitForURL(site.origin + url);
    assert.deepEqual((await said(page)).map(([, action]) => action), ["shown", ...acks, url]);
  });
}

test("a modified click opens a new tab, also with a request", async () => {
  await offer(toast(`${home}/team`, { request: "other" }));
  await Promise.all([page.context().waitForEvent("page"), next().click({ modifiers: ["ControlOrMeta"] })]);
  assert.deepEqual([await routed(), page.url()], [[], site.origin + home]);
});

test("the browser keeps other origins and schemes, new tabs, fragments and paths that look like a host", async () => {
  const hrefs = [site.origin.replace("127.0.0.1", "localhost"), "mailto:ann@example.com", "#/team", "/.//team"];
  const survey = { kind: "survey", questions: [{ id: "a", type: "info", title: "Read", href: `${home}/team` }] };
  for (const payload of [...hrefs.map(markdown), survey]) {
    await offer(payload);
    await page.locator("engage-view a").evaluate((link) => {
      // Unlike a MouseEvent, this reaches the listeners without following the link.
      link.dispatchEvent(new Event("click", { cancelable: true }));
      deliveries.it.withdraw();
    });
  }
  assert.deepEqual(await routed(), []);
});

test("a preview's links lead nowhere", async () => {
  await page.evaluate((payload) => void kit.preview(document.body, payload), toast(`${home}/team`));
  await next().click();
  assert.deepEqual([await routed(), page.url()], [[], site.origin + home]);
});

test("the page loads if navigate throws", async () => {
  await page.evaluate(() => {
    window.route = () => {
      throw new Error("no router");
    };
  });
  await offer(toast(`${home}/team`));
  await next().click();
  await page.waitForURL(/team$/);
  assert.match(page.faults.pop(), /navigate failed.*no router/);
});

test("a listener for engage-navigate works like the option, which ends with its views", async () => {
  await page.evaluate(() => {
    views.stop();
    kit.show(client);
    addEventListener("engage-navigate", (event) => {
      route(event.detail.url);
      event.preventDefault();
    });
  });
  await offer(toast(`${home}/team`));
  await next().press("Enter");
  assert.deepEqual(await routed(), [["router", `${home}/team`]]);
});

const TWO_PAGES = { kind: "tour", where: "/reports", stops: [{ title: "First" }, { title: "Second", where: "/team" }] };

/** Each runs in the page. It opens `/reports` with a query, and returns the options of the views. */
const ROUTERS = {
  "a hash router"() {
    location.hash = "/reports?tab=2";
    return { path: () => location.hash.slice(1), navigate: (url) => route(`#${url}`) };
  },
  "a hashbang router without navigate"() {
    location.hash = "!/reports?tab=2";
    return { path: () => location.hash.slice(2) };
  },
  "a base path"() {
    route("/app/reports?tab=2");
    return { path: () => location.pathname.slice(4), navigate: route };
  },
};

for (const [name, start] of Object.entries(ROUTERS)) {
  test(`Next opens a stop's page with ${name}`, async () => {
    await page.evaluate(`views.stop(); kit.show(client, Object.values({ ${start} })[0]())`);
    await offer(TWO_PAGES);
    await next().click();
    await page.getByRole("heading", { name: "Second" }).waitFor();
  });
}

test("Next does not open a `where` if the app's paths are not addresses", async () => {
  await page.evaluate(() => {
    views.stop();
    kit.show(client, { path: () => "/reports/[id]", navigate: route });
  });
  await offer({ kind: "tour", where: "/reports/[id]", stops: [{ title: "First" }, { title: "Second", where: "/teams/[id]" }] });
  await next().click();
  await page.getByRole("heading", { name: "First" }).waitFor({ state: "hidden" });
  assert.deepEqual(await routed(), []);
});

test("a link to a hash route keeps the page's query", async () => {
  await page.evaluate(() => history.replaceState(null, "", "?from=mail#/reports"));
  await offer(toast(`${home}#/team`));
  await next().click();
  await page.waitForURL(`${site.origin}${home}?from=mail#/team`);
  assert.deepEqual(await routed(), []);
});

for (const href of ["team.html", "../team.html", "#/team"]) {
  test(`a stop appears on the page of its relative link ${href}`, async () => {
    await page.evaluate(() => history.replaceState(null, "", "/app/reports.html#/reports"));
    await offer({ kind: "tour", where: "*#/reports", stops: [{ title: "First" }, { title: "Second", href }] });
    await next().click();
    await page.getByRole("heading", { name: "Second" }).waitFor();
  });
}

test("links, tours and $page work on a file:// page", async (t) => {
  const node = await startNode({ origins: ["file://"] });
  const folder = await mkdtemp(`${tmpdir()}/engage-page-`);
  t.after(() => Promise.all([node.remove(), rm(folder, { recursive: true })]));
  const router = `addEventListener("engage-navigate", (event) => { event.preventDefault(); location.hash = event.detail.url; })`;
  await writeFile(`${folder}/app.html`, `<!doctype html><script>${router}</script><script src="${node.url}/engage-ui.js" data-token="${token("ann")}"></script>`);
  await page.goto(`file://${folder}/app.html`);

  const text = "[Next](/reports), [web](//acme.example/help) and [local](file:///notes.txt)";
  await node.api.publish("ann", { id: "news", payload: { kind: "banner", format: "markdown", text } });
  await next().click();
  const links = await page.getByRole("link").evaluateAll((all) => all.map((link) => link.getAttribute("href")));
  assert.deepEqual(links, ["/reports", "https://acme.example/help"]);
  await page.getByRole("button", { name: "Close" }).click();

  const stops = [{ title: "First", where: "*#/reports" }, { title: "Second", where: "*#/team", href: "#/team?tab=2" }];
  await node.api.publish("ann", { id: "tour", steps: 2, payload: { kind: "tour", stops } });
  for (const name of ["Next", "Done"]) await page.getByRole("button", { name }).click();

  await node.api.publish("ann", { id: "ask", payload: { kind: "survey", record_page: true, questions: [{ id: "a", type: "info", title: "A" }] } });
  await page.getByRole("button", { name: "Send" }).click();
  const data = await until("the response", async () => (await node.api.delivery("ann", "ask")).data);
  assert.equal(data.$page, `${folder}/app.html#/team`);
});
