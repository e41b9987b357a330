// Opens the console in a browser, and checks the properties that every page must have.

import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { complaints, shot } from "./browser.mjs";
import { EDITOR_KEY } from "./tokens.mjs";
import { barriers } from "./ui-axe.mjs";
import { DEADLINE_MS, until } from "./wait.mjs";
import { rowsOf } from "./workbook.mjs";

const DESKTOP = { width: 1280, height: 800 };
const PHONE = { width: 390, height: 800 };

/** Text that must never be interpreted as markup. */
export const MARKUP = '<img src=x onerror="alert(1)"><b>bold</b>';

/**
 * Opens the console at `path` and logs in, unless `key` is null. The page closes with the test `t`, which fails if the
 * page threw an error or violated the content security policy. Other options go to the browser context.
 */
export async function openConsole(t, browser, node, { path = "/campaigns", key = EDITOR_KEY, ...options } = {}) {
  const context = await browser.newContext({ viewport: DESKTOP, locale: "en-US", timezoneId: "UTC", ...options });
  context.setDefaultTimeout(DEADLINE_MS);
  if (process.env.CONSOLE_DIR) await serveBundle(context, node, process.env.CONSOLE_DIR);
  const page = await context.newPage();
  const errors = complaints(page);
  t.after(async () => {
    await context.close();
    // Chromium also logs every response with an error status.
    assert.deepEqual(
      errors.filter((error) => !error.startsWith("Failed to load resource")),
      [],
    );
  });
  await page.goto(`${node.url}/console#${path}`);
  if (key !== null) await logIn(page, key);
  return page;
}

/** Opens another tab of the same browser. */
export async function openTab(page, url) {
  const tab = await page.context().newPage();
  await tab.goto(url);
  return tab;
}

export async function logIn(page, key) {
  await page.getByLabel("API key").fill(key);
  await page.keyboard.press("Enter");
  await button(page, "Log out").waitFor();
}

/** Replaces the embedded bundle with the one in `folder`, so that a change can be tested without building the server. */
async function serveBundle(context, node, folder) {
  const policy = (await fetch(`${node.url}/console`)).headers.get("content-security-policy");
  const files = await readdir(folder);
  await context.grantPermissions(["local-network-access"]);
  await context.route(/\/console(\/[^/]+)?$/, (route) => {
    const name = basename(route.request().url()).replace(/^console$/, "index.html");
    // Playwright does not intercept a redirect's target, so the embedded page loads and requests its own files.
    if (!files.includes(name)) {
      const current = files.find((file) => file.split("-")[0] === name.split("-")[0]);
      if (name.endsWith(".css")) return route.fulfill({ path: join(folder, current) });
      return route.fulfill({ contentType: "text/javascript", body: current ? `import "./${current}";` : "" });
    }
    return route.fulfill({ path: join(folder, name), headers: { "content-security-policy": policy } });
  });
}

export const button = (scope, name) => scope.getByRole("button", { name, exact: true });
export const link = (scope, name) => scope.getByRole("link", { name, exact: true });
export const region = (scope, name) => scope.getByRole("region", { name, exact: true });
export const field = (scope, label) => scope.getByLabel(label, { exact: true });

/** Returns the control that opens or closes an optional section. */
export const section = (scope, title) => scope.locator("summary").filter({ hasText: title, visible: true });

/** Waits until the element's text includes a string or matches a pattern. */
export async function expectText(locator, expected) {
  let text;
  await until(
    () => `${locator} has the text ${expected}, but it has: ${text}`,
    async () => {
      text = (await locator.allInnerTexts()).join(" ").replace(/\s+/g, " ");
      return typeof expected === "string" ? text.includes(expected) : expected.test(text);
    },
  );
}

/** Chooses an item of the Download menu. */
export async function chooseDownload(page, name) {
  await button(page, "Download").click();
  await page.getByRole("menuitem", { name }).click();
}

/** Runs `start`, and returns the name and text of the file that it downloads. */
export async function download(page, start) {
  const [file] = await Promise.all([page.waitForEvent("download"), start()]);
  return { name: file.suggestedFilename(), text: await readFile(await file.path(), "utf8") };
}

/** Chooses a workbook in the Download menu, and returns its file name, its headings and its other rows. */
export async function downloadWorkbook(page, label = "Download spreadsheet") {
  const [file] = await Promise.all([page.waitForEvent("download"), chooseDownload(page, label)]);
  const [headings, ...rows] = rowsOf(await readFile(await file.path()));
  return { name: file.suggestedFilename(), headings, rows };
}

/**
 * Checks the page with axe-core, in light mode on a desktop and in dark mode on a phone, and checks that it fits both
 * widths. With SHOTS=1, it also saves screenshots.
 */
export async function checkPage(page, name) {
  for (const [colorScheme, viewport] of [
    ["dark", PHONE],
    ["light", DESKTOP],
  ]) {
    await page.setViewportSize(viewport);
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    const violations = await barriers(page);
    if (process.env.SHOTS) await shot(page, `console-${name}-${colorScheme}`, { fullPage: true });
    assert.deepEqual(violations, [], `${name} in ${colorScheme} mode`);
    await until(`${name} fits ${viewport.width} px`, () =>
      page.evaluate(() => document.documentElement.scrollWidth <= innerWidth),
    );
  }
}

/** Creates or edits a campaign for everyone. `definition` overrides that, and `engagement` adds to the payload. */
export async function putCampaign(api, id, payload, { engagement, ...definition } = {}) {
  const body = { audience: "everyone", engagement: { payload, ...engagement }, ...definition };
  const response = await api.call("PUT", `/v1/campaigns/${encodeURIComponent(id)}`, { body });
  assert.ok(response.status < 300, JSON.stringify(response.body));
  return response.body;
}

export async function definitionOf(api, id) {
  return (await api.call("GET", `/v1/campaigns/${encodeURIComponent(id)}/definition`)).body;
}
