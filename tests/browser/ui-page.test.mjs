// What a product's page sets around the ready-made views, and changes while they are there: its colours, its language, its address.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { complaints, openBrowser } from "./lib/browser.mjs";
import { barriers } from "./lib/ui-axe.mjs";
import { openPage, startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

let browser, site;

before(async () => {
  [browser, site] = await Promise.all([openBrowser(), startPages()]);
});

after(async () => {
  await Promise.all([browser?.close(), site?.close()]);
});

test("a page without a dark mode sets its colours, and everything can be read in them, whatever the system prefers", async () => {
  const css = ":root { --engage-background: #fff; --engage-text: #1a1c22; --engage-muted: #5a6070; --engage-border: #dfe2e9 }";
  const page = await openPage(browser, site.add({ css }));
  const choices = ["Work", "Fun"].map((text) => ({ id: text, text }));
  const questions = [{ id: "use", type: "some", title: "What for?", choices, min: 2, optional: true }];
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    await page.reload();
    await page.waitForFunction(() => window.isReady);
    await page.evaluate((questions) => (kit.show(client), offer({ kind: "survey", questions })), questions);
    await page.getByRole("checkbox", { name: "Work" }).check();
    await page.getByRole("button", { name: "Send" }).click();
    assert.equal(await page.getByRole("alert").textContent(), "Choose at least 2.");
    await page.getByRole("button", { name: "Skip" }).hover();
    assert.deepEqual(await barriers(page, ["color-contrast"]), [], colorScheme);
  }
  assert.deepEqual(page.faults, []);
  await page.close();
});

test("what is drawn anew in another language says so, and runs in its direction", async () => {
  const page = await openPage(browser, site.add());
  const payload = { kind: "toast", title: { en: "Hello", ar: "مرحبا" } };
  await page.evaluate((payload) => (kit.show(client), offer(payload)), payload);
  await page.getByRole("region", { name: "Hello" }).waitFor();
  await page.evaluate((payload) => ((document.documentElement.lang = "ar"), deliveries.it.update(payload)), payload);
  const panel = page.getByRole("region", { name: "مرحبا" });
  await panel.waitFor();
  assert.deepEqual(await panel.evaluate(({ lang, dir }) => [lang, dir]), ["ar", "rtl"]);
  assert.deepEqual(page.faults, []);
  await page.close();
});

test("a relative data-token-url means the page on which the tag began, wherever the app goes from there", async () => {
  const address = site.add({ tag: '<script type="module" src="/engage-ui.js" data-token-url="engage-token"></script>' });
  const page = await browser.newPage();
  const faults = complaints(page);
  const asked = [];
  // It asks again and again.
  await page.route("**/engage-token", (route) => (asked.push(route.request().url()), route.fulfill({ status: 503 })));
  await page.goto(address);
  await until("it asks for a token", () => asked.length);
  await page.evaluate(() => history.pushState({}, "", `${location.pathname}/reports/7`));
  const before = asked.length;
  await until("it asks again", () => asked.length > before + 1);
  assert.deepEqual([...new Set(asked)], [`${site.origin}/engage-token`]);
  assert.ok(faults.some((fault) => fault.includes("returned 503")), `${faults}`);
  await page.close();
});
