// One login with an API key for all tabs of a browser.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Api } from "./lib/api.mjs";
import { openBrowser } from "./lib/browser.mjs";
import { button, expectText, field, logIn, openConsole, openTab } from "./lib/console.mjs";
import { newNode, startNode } from "./lib/node.mjs";
import { clear, home } from "./lib/process.mjs";
import { ADMIN_KEY, COLLEAGUE_KEY, EDITOR_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const folder = home();
const keysFile = join(folder, "keys");

let browser;
let node;
/** Another cluster on the same host, which has the same admin key. */
let other;
before(async () => {
  await writeFile(keysFile, `admin:${ADMIN_KEY}:admin\n`);
  other = await newNode();
  other.variables = { ENGAGE_AUTH__API_KEYS: undefined, ENGAGE_AUTH__API_KEYS_FILE: keysFile };
  [browser, node] = await Promise.all([openBrowser(), startNode({ origins: [other.url] }), other.start()]);
});
after(async () => {
  await Promise.all([browser.close(), node.remove(), other.remove()]);
  clear(folder);
});

const expectLogin = (page) => field(page, "API key").waitFor();
const expectCaller = (page, pattern) => expectText(page.getByRole("banner"), pattern);
const storedIn = (page) => page.evaluate(() => JSON.stringify([sessionStorage, localStorage, document.cookie]));

test("a login covers new tabs and links, stores no key, and ends in all tabs", async (t) => {
  const page = await openConsole(t, browser, node);
  const tab = await openTab(page, `${node.url}/console#/users`);
  await expectText(tab.getByRole("heading", { level: 1 }), "Users");
  // A link on another site, as in a chat message.
  await tab.goto(`${other.url.replace("127.0.0.1", "localhost")}/healthz`);
  await tab.evaluate((url) => addEventListener("click", () => location.assign(url)), `${node.url}/console#/outcomes`);
  await tab.mouse.click(1, 1);
  await tab.getByRole("heading", { level: 1, name: "Outcomes" }).waitFor();

  const [{ value, httpOnly, sameSite, expires }] = await page.context().cookies();
  assert.deepEqual([httpOnly, sameSite, Math.round((expires - Date.now() / 1000) / 3600)], [true, "Lax", 8]);
  const visible = [value, Buffer.from(value.split(".")[0], "base64url"), await storedIn(page), await page.content()];
  assert.ok(!visible.join().includes(EDITOR_KEY));

  await button(tab, "Log out").click();
  await Promise.all([expectLogin(tab), expectLogin(page)]);
  assert.deepEqual(await page.context().cookies(), []);
});

test("a session follows its key's role, and ends when the key is replaced or removed", async (t) => {
  async function setKey(line) {
    await writeFile(keysFile, `admin:${ADMIN_KEY}:admin\n${line}\n`);
  }
  const page = await openConsole(t, browser, other, { key: null, path: "/settings" });
  await setKey(`pia:${EDITOR_KEY}:editor`);
  await until("the key is loaded", async () => (await new Api(other.url, EDITOR_KEY).call("GET", "/v1/key")).body.name);
  await logIn(page, EDITOR_KEY);
  await setKey(`pia:${EDITOR_KEY}:read`);
  await expectText(page.getByRole("main"), "Your role is read");
  await setKey(`pia:${COLLEAGUE_KEY}:editor`);
  await page.getByText("Your login is no longer valid").waitFor();
  await logIn(page, COLLEAGUE_KEY);
  assert.ok(!(await storedIn(page)).includes(COLLEAGUE_KEY));
  await setKey("");
  await expectLogin(page);
});

test("two clusters on one host have separate sessions, which other origins cannot use", async (t) => {
  const page = await openConsole(t, browser, node, { key: ADMIN_KEY });
  const tab = await openTab(page, `${other.url}/console`);
  await logIn(tab, ADMIN_KEY);
  assert.equal((await page.context().cookies()).length, 2);
  await button(tab, "Log out").click();
  await expectLogin(tab);

  // Another port is the same site, so the browser attaches the cookie. The node even lists it as an allowed origin.
  await tab.goto(`${other.url}/healthz`);
  const send = (path, options) =>
    tab.evaluate(
      ([url, more]) => fetch(url, { credentials: "include", ...more }).then(Boolean, () => false),
      [node.url + path, options],
    );
  const headers = { authorization: "Session" };
  await send("/v1/users/ann/sign-out", { method: "POST", mode: "no-cors" });
  assert.equal(await send("/v1/users/ann/sign-out", { method: "POST", headers }), false);
  assert.equal(await send("/sso", { method: "DELETE", headers }), false);
  assert.deepEqual((await node.api.call("GET", "/v1/audit")).body.entries, []);

  // A proxy that allows every preflight would let these through.
  const [{ name, value }] = await page.context().cookies();
  const cookie = `${name}=${value}`;
  for (const [method, path, sent, status] of [
    ["GET", "/v1/key", { ...headers, cookie }, 200],
    ["GET", "/v1/key", { cookie }, 401],
    ["GET", "/v1/key", { ...headers, cookie, "sec-fetch-site": "same-site" }, 401],
    ["POST", `/session?console_url=${node.url}`, { ...headers, cookie }, 401],
    [
      "POST",
      `/session?console_url=${node.url}`,
      { authorization: `Bearer ${ADMIN_KEY}`, "sec-fetch-site": "cross-site" },
      403,
    ],
  ]) {
    const response = await new Api(node.url, null).call(method, path, { headers: sent });
    assert.equal(response.status, status, `${method} ${path} with ${Object.keys(sent)}`);
  }
  await page.reload();
  await expectCaller(page, /admin admin/i);
});

test("without a cookie, the key stays in its tab until any tab logs out", async (t) => {
  const page = await openConsole(t, browser, node, { key: null });
  const context = page.context();
  // A proxy without the route, an unavailable cluster, and a dropped cookie.
  for (const status of [404, 503, 204]) {
    await context.route("**/session?*", (route) => route.fulfill({ status }), { times: 1 });
    await logIn(page, EDITOR_KEY);
    assert.ok((await storedIn(page)).includes(EDITOR_KEY), `after ${status}`);
    await button(page, "Log out").click();
  }

  // The node rejects a console that has neither HTTPS nor a loopback address.
  const url = `${node.url}/session?console_url=http://engage.invalid/`;
  await context.route("**/session?*", (route) => route.continue({ url }));
  await logIn(page, EDITOR_KEY);
  await page.reload();
  await expectCaller(page, /editor editor/i);
  const tab = await openTab(page, `${node.url}/console`);
  await logIn(tab, ADMIN_KEY);
  assert.deepEqual(await context.cookies(), []);
  await button(tab, "Log out").click();
  for (const each of [tab, page]) {
    await expectLogin(each);
    assert.equal(await each.evaluate(() => sessionStorage.length), 0);
  }
});
