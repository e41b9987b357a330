// The script tag as tag managers add it, and `where` patterns as people copy them from the address bar.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { complaints, openBrowser } from "./lib/browser.mjs";
import { startNode } from "./lib/node.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

let browser, site, node, page, faults;
let users = 0;

before(async () => {
  const nodes = [];
  [browser, site] = await Promise.all([openBrowser(), startPages({ nodes })]);
  node = await startNode({ origins: [site.origin] });
  nodes.push(node.url, node.url.replace("http", "ws"));
});

afterEach(async () => {
  await page?.close();
  assert.deepEqual(faults?.splice(0) ?? [], []);
});

after(() => Promise.all([browser?.close(), node?.remove(), site?.close()]));

for (const type of ["module", "text/javascript"]) {
  test(`an injected ${type} tag starts one client, however often it is added`, async () => {
    const data = await open();
    for (const query of ["", "", "?v=2"]) await inject({ type, query, data });
    await inject({ type, query: "?v=3" });
    await banner().waitFor();
    assert.equal(await page.evaluate(() => clients.length), 1);
  });

  test(`a ${type} tag without attributes reads its URL`, async () => {
    const { tokenUrl, url } = await open();
    await inject({ type, query: `?${new URLSearchParams({ "token-url": tokenUrl, url })}` });
    await banner().waitFor();
  });

  test(`a ${type} tag without settings logs what is missing`, async () => {
    await open();
    await inject({ type });
    await until("the error is logged", () => faults.length);
    assert.match(faults.splice(0).join(), /^engage: the script tag has no data-token-url; hint: .*\?token-url=/);
  });
}

test("a tag with other settings replaces the running client", async () => {
  const data = await open();
  await inject({ type: "module", data });
  await banner().waitFor();
  await node.api.publish("bea", { id: "hello", payload: { kind: "banner", title: "For Bea" } });
  await inject({ type: "text/javascript", data: { ...data, tokenUrl: "/engage-token?user=bea" } });
  await page.getByRole("region", { name: "For Bea" }).waitFor();
  assert.equal(await banner().count(), 0);
});

test("importing the module starts nothing and logs nothing", async () => {
  await open();
  const names = await page.evaluate(async () => Object.keys(await import("/engage-ui.js")));
  assert.deepEqual([names, await page.evaluate(() => clients.length)], [["connect", "fetchToken", "preview", "show", "start"], 0]);
});

test("where follows the query and the hash route", async () => {
  await inject({ type: "module", data: await open({ where: "*?page=reports#/sales/*" }) });
  await until("the banner is offered", () => page.evaluate(() => clients[0]?.deliveries.length));
  assert.equal(await banner().count(), 0);
  await page.evaluate(() => history.pushState({}, "", "?utm_source=mail&page=reports#/sales/7"));
  await banner().waitFor();
  await page.evaluate(() => location.assign("#/team"));
  await banner().waitFor({ state: "detached" });
});

const banner = () => page.getByRole("region", { name: "Hello" });

/** Opens a page without a tag for a new user who has a banner. Returns the data attributes for that user's tag. */
async function open(payload = {}) {
  const user = `ann-${++users}`;
  await node.api.publish(user, { id: "hello", payload: { kind: "banner", title: "Hello", ...payload } });
  page = await browser.newPage();
  faults = complaints(page);
  const script = 'window.clients = []; addEventListener("engage", ({ detail }) => clients.push(detail));';
  await page.goto(site.add({ tag: "", script, policy: "script-src 'self'" }));
  return { tokenUrl: `/engage-token?user=${user}`, url: node.url };
}

/** Adds a script tag as a tag manager does, and waits until it has run. */
function inject({ type, query = "", data = {} }) {
  return page.evaluate(
    ([type, src, data]) =>
      new Promise((resolve, reject) => {
        const tag = Object.assign(document.createElement("script"), { type, src, onload: () => resolve(), onerror: reject });
        Object.assign(tag.dataset, data);
        document.head.append(tag);
      }),
    [type, `/engage-ui.js${query}`, data],
  );
}
