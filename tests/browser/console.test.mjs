// The console's frame: login, roles, URLs and how the bundle is served.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { button, checkPage, expectText, field, logIn, openConsole } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { EDITOR_KEY, PUBLISH_KEY } from "./lib/tokens.mjs";

let browser;
let node;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
});
after(() => Promise.all([browser.close(), node.remove()]));

test("login explains why a key is rejected", async (t) => {
  const page = await openConsole(t, browser, node, { key: null });
  for (const [key, message] of [
    ["wrong", "Invalid API key"],
    [PUBLISH_KEY, "Log in with a read, editor or admin key"],
    ["ключ", "Invalid API key"],
  ]) {
    await field(page, "API key").fill(key);
    await button(page, "Log in").click();
    await expectText(page.getByRole("alert"), message);
  }
  await checkPage(page, "login");
  await logIn(page, ` ${EDITOR_KEY} `);
  await expectText(page.getByRole("banner"), node.address);
});

test("the key stays in its tab until logout", async (t) => {
  const page = await openConsole(t, browser, node);
  await page.reload();
  await button(page, "Log out").waitFor();
  assert.ok(!(await page.content()).includes(EDITOR_KEY));
  assert.deepEqual(await page.context().storageState(), { cookies: [], origins: [] });
  await button(page, "Log out").click();
  await field(page, "API key").waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
});
