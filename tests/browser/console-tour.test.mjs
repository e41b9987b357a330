// Single sign-on, themes and the element picker together, in the way that a product manager uses them.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { button, expectText, field, link, openConsole, region, section } from "./lib/console.mjs";
import { CHART, LOGO, loadedImages, serveImages } from "./lib/images.mjs";
import { signIn, startNodeWithProvider } from "./lib/oidc-provider.mjs";
import { pickTarget } from "./lib/picker.mjs";
import { token } from "./lib/tokens.mjs";
import { startPages } from "./lib/ui-site.mjs";

const STOPS = ["Search", "Filter", "Export"];
const APP = `<main><h1>Reports</h1><button id="search">Search</button> <button data-action="filter">Filter</button>
  <button class="export-button css-1x2y3z">Export</button></main>`;

let browser;
let site;
before(async () => {
  [browser, site] = await Promise.all([openBrowser(), startPages()]);
});
after(() => Promise.all([browser.close(), site.close()]));

async function takeTour(app) {
  const card = app.locator("[part~=tour]");
  for (const [index, name] of STOPS.entries()) {
    await card.getByRole("heading", { name: `Try ${name}` }).waitFor();
    assert.deepEqual(await loadedImages(card), index === 0 ? [true, true] : [true]);
    const next = button(card, index === STOPS.length - 1 ? "Done" : "Next");
    assert.equal(await next.evaluate((element) => getComputedStyle(element).backgroundColor), "rgb(194, 65, 12)");
    await next.click();
    await app.mouse.move(0, 0);
  }
}

test("a person signs in, then builds, tests and launches a branded tour without CSS", async (t) => {
  const { node } = await startNodeWithProvider(t, { "http.allowed_origins": site.origin });
  const tag = `<script type="module" src="${node.url}/engage-ui.js" data-token="${token("maria")}"></script>`;
  const app = await browser.newPage({ reducedMotion: "reduce" });
  const page = await openConsole(t, browser, node, { key: null });
  await Promise.all([serveImages(app), serveImages(page)]);
  await app.goto(site.add({ html: APP, tag, policy: "img-src 'self' https:" }));

  await signIn(page);
  await page.getByRole("link", { name: /^Tour/ }).click();
  await section(page, "Appearance").click();
  await field(page, "Accent colour").fill("#c2410c");
  await field(page, "Logo URL").fill(LOGO);
  for (const [index, name] of STOPS.entries()) {
    const stop = page.getByRole("group", { name: `stop ${index + 1}`, exact: true });
    if (index === 0) await field(stop, "Image URL").fill(CHART);
    else await stop.locator("summary").first().click();
    await field(stop, "Title").fill(`Try ${name}`);
    await pickTarget(stop, "maria", button(app, name));
  }

  await button(page, "Send a test").click();
  await button(page, "Send test").click();
  await takeTour(app);
  await button(page.getByRole("dialog"), "Close").click();

  await link(page, "Review").click();
  await button(page, "Launch").click();
  await takeTour(app);
  await expectText(region(page, "Funnel"), "3. Try Export 1 100% Completed 1 100%");

  await link(page, "History").click();
  await expectText(region(page, "Revision 2"), "Saved by maria@example.com");
  const { entries } = (await node.api.call("GET", "/v1/audit")).body;
  assert.deepEqual(
    [...new Set(entries.map(({ key, action }) => `${key} ${action}`))],
    ["campaign.launch", "campaign.test", "campaign.create", "picker.start"].map((name) => `maria@example.com ${name}`),
  );
});
