// The setup of tests that run the built-in views against a real node. Each test has its own user and campaigns.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, afterEach, before, beforeEach } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { gunzipSync } from "node:zlib";
import { complaints, openBrowser } from "./browser.mjs";
import { putCampaign } from "./console.mjs";
import { startNode } from "./node.mjs";
import { startPages } from "./ui-site.mjs";
import { DEADLINE_MS, until } from "./wait.mjs";

const SCRIPT = `addEventListener("engage", ({ detail }) => { window.engage = detail; });`;

export const heading = (page, name) => page.getByRole("heading", { name, exact: true });
export const sees = (page, name) => heading(page, name).waitFor();
export const press = (page, name) => page.locator(`engage-view [name=${name}]`).click();
export const radio = (page, question, value) => page.getByRole("radiogroup", { name: question, exact: true }).locator(`[value="${value}"]`);
export const textbox = (page, name) => page.getByRole("textbox", { name, exact: true });

/** Navigates as a router does. The views look at the page before this returns. */
export const visit = (page, url) =>
  page.evaluate((url) => {
    history.pushState(null, "", url);
    dispatchEvent(new PopStateEvent("popstate"));
  }, url);

/** Registers the hooks of a test file. `settings` are for the node. */
export function setUpViews(settings) {
  let browser;
  let site;
  let userCount = 0;
  const pages = [];
  const campaigns = new Set();

  before(async () => {
    const nodes = [];
    [browser, site] = await Promise.all([openBrowser(), startPages({ nodes })]);
    Object.assign(live, { browser, site });
    live.node = await startNode({ settings, origins: [site.origin] });
    nodes.push(live.node.url, live.node.url.replace("http", "ws"));
  });
  beforeEach(() => {
    live.user = `user-${++userCount}`;
  });
  afterEach(async () => {
    const faults = pages.flatMap((page) => page.faults);
    await Promise.all(pages.splice(0).map((page) => page.close()));
    for (const id of campaigns) await live.node.api.call("DELETE", `/v1/campaigns/${id}`);
    campaigns.clear();
    assert.deepEqual(faults, []);
  });
  after(() => Promise.all([browser?.close(), live.node?.remove(), site?.close()]));

  async function newDevice(options) {
    const page = await browser.newPage({ locale: "en", reducedMotion: "reduce", ...options });
    page.setDefaultTimeout(DEADLINE_MS);
    page.faults = complaints(page);
    pages.push(page);
    return page;
  }

  const live = {
    /** The IDs of the campaigns to delete after the test. */
    campaigns,

    idOf: (name = "it") => `${name}-${live.user}`,

    /** Creates or edits a campaign. */
    put(payload, { name, ...fields } = {}) {
      campaigns.add(live.idOf(name));
      return putCampaign(live.node.api, live.idOf(name), payload, fields);
    },

    /** Publishes directly, which accepts an invalid payload. */
    publish: (payload, { name, ...fields } = {}) =>
      live.node.api.publish(live.user, { id: live.idOf(name), payload, settle_on: "completed", ...fields }),

    /** Opens the app on a new device. `release` is a commit in `released/`. */
    async open({ path = "", release, hasClock, html, css, script = "", ...options } = {}) {
      const page = await newDevice(options);
      if (hasClock) await page.clock.install();
      if (release) {
        const body = gunzipSync(readFileSync(new URL(`../released/${release}-engage-ui.js.gz`, import.meta.url)));
        await page.route("**/engage-ui.js", (route) => route.fulfill({ body, contentType: "text/javascript; charset=utf-8" }));
      }
      const attributes = `data-url="${live.node.url}" data-token-url="/engage-token?user=${live.user}"`;
      await page.goto(site.add({ tag: `<script type="module" src="/engage-ui.js" ${attributes}></script>`, script: SCRIPT + script, html, css }) + path);
      await page.waitForFunction(() => window.engage?.state.name === "open");
      return page;
    },

    /** Opens the user's link to the survey page on a new device. */
    async openLink(query = "", options = {}) {
      const { body } = await live.node.api.call("POST", `/v1/campaigns/${live.idOf()}/links`, { body: { users: [live.user], expires: "1d" } });
      const page = await newDevice(options);
      await page.goto(`${live.node.url}/s${query}#${body.links[0].token}`);
      return page;
    },

    /** Waits until the delivery has these fields, or matches this function, and returns it. */
    reaches(expected, name) {
      let delivery;
      const hasFields = () => Object.entries(expected).every(([key, value]) => isDeepStrictEqual(delivery[key], value));
      return until(
        () => `the delivery matches ${JSON.stringify(expected) ?? expected}; it is ${JSON.stringify(delivery)}`,
        async () => {
          delivery = await live.node.api.delivery(live.user, live.idOf(name));
          return delivery && (typeof expected === "function" ? expected(delivery) : hasFields()) && delivery;
        },
      );
    },
  };
  return live;
}
