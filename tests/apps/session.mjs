// Signs a user in to an app, and adds the script tag to its pages.

import assert from "node:assert/strict";
import { token } from "../browser/lib/tokens.mjs";
import { DEADLINE_MS } from "../browser/lib/wait.mjs";
import { PASSWORD } from "./server.mjs";

export const SCREENS = {
  desktop: { width: 1280, height: 800 },
  tablet: { width: 900, height: 700 },
  phone: { width: 390, height: 800 },
};

/** As in most products, the IDs in Engage differ from the names in the app's addresses. */
export const USER_IDS = { ann: "u-4711", bob: "u-4712" };

function addScriptTag({ src, userToken }) {
  if (window !== top) return;
  addEventListener("DOMContentLoaded", () => {
    const tag = Object.assign(document.createElement("script"), { src });
    tag.dataset.token = userToken;
    document.head.append(tag);
  });
}

/** Returns a page that closes with the test `t`, which fails if the app has requested another host. */
export async function signIn(
  t,
  { app, browser, node, origin },
  name,
  { screen = "desktop", id = USER_IDS[name] } = {},
) {
  const context = await browser.newContext({ baseURL: origin, viewport: SCREENS[screen], reducedMotion: "reduce" });
  context.setDefaultTimeout(DEADLINE_MS);
  const hosts = new Set();
  context.on("request", (request) => request.url().startsWith("http") && hosts.add(new URL(request.url()).hostname));
  t.after(async () => {
    await context.close();
    assert.deepEqual([...hosts], ["127.0.0.1"]);
  });
  const page = await context.newPage();
  await page.goto(app.login);
  await page.getByLabel(/username/i).fill(name);
  await page.locator("[type=password]").fill(PASSWORD);
  await page.keyboard.press("Enter");
  await page.waitForURL((url) => url.pathname !== app.login);
  await context.addInitScript(addScriptTag, { src: `${node.url}/engage-ui.js`, userToken: token(id) });
  return page;
}

/** Waits until the app's scripts have drawn the page, and its menus and dialogs have stopped moving. */
export async function settle(app, page) {
  const isMoving = ({ playState, effect }) => playState === "running" && effect.getTiming().iterations === 1;
  await page.locator(app.loaded).waitFor({ state: "attached" });
  await page.waitForFunction(`!document.getAnimations().some(${isMoving})`);
}

export async function visit(app, page, path) {
  assert.equal((await page.goto(path)).status(), 200, path);
  await settle(app, page);
}
