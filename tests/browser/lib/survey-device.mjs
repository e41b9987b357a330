// One device of a user: a browser context that shows the built-in survey and has its own faulty network.

import assert from "node:assert/strict";
import { openBrowser } from "./browser.mjs";
import { startFaultProxy } from "./fault-proxy.mjs";
import { installProbe } from "./survey-probe.mjs";
import { DEADLINE_MS, until } from "./wait.mjs";
import { openWebDriver } from "./webdriver.mjs";

/** `chromium`, `firefox` or `webkit`. */
export const ENGINE = process.env.ENGINE ?? "chromium";

/** Opens the engine's browser with its back/forward cache, which Playwright and the headless shell both turn off. */
export function openEngine() {
  if (ENGINE !== "chromium") return openWebDriver(ENGINE);
  return openBrowser({ ignoreDefaultArgs: ["--disable-back-forward-cache"], args: ["--enable-bfcache"] });
}

/** Each question's title is its ID, so a heading identifies the question. */
export const SURVEY = {
  kind: "survey",
  questions: [
    { id: "rating", title: "rating", type: "rating", score: "nps" },
    { id: "reason", title: "reason", type: "text" },
    { id: "comment", title: "comment", type: "text" },
  ],
  thanks: "thanks",
};

/** Creates a device without an open page. `site` comes from `startPages`. `script` runs before the client loads. */
export async function createDevice({ browser, site, node, user, name, script = "" }) {
  const [context, nodeProxy, siteProxy] = await Promise.all([
    browser.newContext({ viewport: { width: 390, height: 760 }, reducedMotion: "reduce" }),
    startFaultProxy(node.url),
    startFaultProxy(site.origin),
  ]);
  const attributes = `data-url="${nodeProxy.url}" data-token-url="/engage-token?user=${user}"`;
  const tag = `<script type="module" src="/engage-ui.js" ${attributes}></script>`;
  // The proxy's port gives each device its own origin.
  const addPage = (page) => site.add({ ...page, isCacheable: true }).replace(site.origin, siteProxy.url);
  const url = addPage({ tag, script: `(${installProbe})(); ${script}`, policy: "connect-src *" });
  return new Device({ name, context, nodeProxy, siteProxy, url, otherUrl: addPage({ tag: "" }) });
}

class Device {
  /** The tab in use, if any. */
  page;
  /** The other tab, if there are two. */
  otherTab;
  /** Whether the user has completed or closed the survey on this device. */
  isFinished = false;
  /** Whether the user has finished by closing the survey. */
  hasDismissed = false;
  /** Returns whether the server may have ignored this device's dismissal (G16). */
  mayBeOverruled = async () => false;
  #context;
  #nodeProxy;
  #siteProxy;
  #url;
  /** A page of the app without the client. */
  #otherUrl;
  #loads = 0;

  constructor({ name, context, nodeProxy, siteProxy, url, otherUrl }) {
    this.name = name;
    this.#context = context;
    this.#nodeProxy = nodeProxy;
    this.#siteProxy = siteProxy;
    this.#url = url;
    this.#otherUrl = otherUrl;
  }

  get fault() {
    return this.#nodeProxy.fault;
  }

  /** The number of the app's requests that got a portal's page. */
  get refusedRequests() {
    return this.#siteProxy.refused;
  }

  /** Applies a fault to the connections to both the node and the app's token URL. */
  setFault(fault) {
    this.#nodeProxy.set(fault);
    this.#siteProxy.set(fault);
  }

  /** Opens the app, or makes its page visible. */
  async open() {
    if (this.page) return this.page.evaluate(() => probe.setVisibility("visible"));
    this.page = await this.#context.newPage();
    await this.load();
  }

  /** Loads the app in the current tab, as a link does. */
  load() {
    return this.#navigate(() => this.page.goto(`${this.#url}/${++this.#loads}`));
  }

  /** Follows a link to a page without the client. */
  leave() {
    return this.#navigate(() => this.page.goto(this.#otherUrl));
  }

  /** Presses Back. Returns whether the page came from the back/forward cache. `beforeToken` runs before it gets one. */
  async goBack(beforeToken) {
    await this.#navigate(async () => {
      await this.page.goBack({ waitUntil: "commit" });
      await until(`the ${this.name} is back`, () => this.page.evaluate(() => window.probe?.isLoaded()));
    });
    await beforeToken?.();
    await this.page.evaluate(() => probe.resumeTokens());
    return (await this.status()).isRestored;
  }

  /** Pages load during any fault, as they would from a cache. */
  async #navigate(action) {
    this.#siteProxy.set("none");
    await action();
    if (this.fault !== "half-open") this.#siteProxy.set(this.fault);
  }

  /** Continues in the other tab, and opens it if necessary. */
  async switchTab() {
    await this.page.evaluate(() => window.probe?.setVisibility("hidden"));
    [this.page, this.otherTab] = [this.otherTab, this.page];
    if (this.page) await this.page.evaluate(() => window.probe?.setVisibility("visible"));
    else await this.open();
  }

  /** Closes the tab in use, and continues in the other one, if any. */
  async closeTab() {
    await this.page.close();
    [this.page, this.otherTab] = [this.otherTab, undefined];
    if (this.page) await this.open();
  }

  /** Makes `indexedDB` or `localStorage` fail for the rest of the page's life. */
  breakStore(name) {
    return this.page.evaluate((name) => probe.breakStore(name), name);
  }

  async hide() {
    await this.page.evaluate(() => probe.setVisibility("hidden"));
  }

  /** Waits until the client reports that the user's last action is saved. No client can keep it before then. */
  waitUntilSaved() {
    return this.waitFor("has saved the last action", ({ saved }) => saved);
  }

  /** Ends all tabs without `pagehide`. Only Chromium can be made to crash. */
  async kill() {
    await this.waitUntilSaved();
    await this.assertNotAskedAgain();
    for (const page of this.#tabs()) {
      if (ENGINE === "chromium") {
        const session = await this.#context.newCDPSession(page);
        const crashed = page.waitForEvent("crash");
        session.send("Page.crash").catch(() => {});
        await crashed;
      } else await page.evaluate(() => probe.silence());
      await page.close();
    }
    this.page = this.otherTab = undefined;
  }

  #tabs() {
    return [this.page, this.otherTab].filter(Boolean);
  }

  /** Returns the question on screen and the client's status. */
  status() {
    return this.page.evaluate(() => probe.status());
  }

  /** Waits until `matches` accepts the status. */
  waitFor(description, matches) {
    return until(
      async () => `the ${this.name} ${description}; its status is ${JSON.stringify(await this.status())}`,
      async () => matches(await this.status()),
      // The client waits 16 s for a lost store.
      DEADLINE_MS * 2,
    );
  }

  waitForQuestion(id) {
    return this.waitFor(`asks for the ${id}`, ({ question }) => question === id);
  }

  /** Ends the fault, and waits until the client is connected and has no unconfirmed messages. */
  async reconnect() {
    this.setFault("none");
    await this.open();
    await this.waitFor("is connected and has sent everything", async ({ state, pending, saved }) => {
      // The event cuts the client's backoff short.
      if (state === "waiting") await this.page.evaluate(() => dispatchEvent(new Event("online")));
      // `pending` omits an ack that is on its way to the tab with the connection. `saved` is false until it arrives.
      return state === "open" && pending === 0 && saved;
    });
  }

  /**
   * Answers the question on screen with its entry in `answers`. Returns nothing if there is no question, and otherwise
   * `{question, submitted}`. After the last question, it waits for the thanks, and `submitted` has all answers.
   */
  async answer(answers) {
    await this.assertNotAskedAgain();
    const result = await this.page.evaluate((answers) => probe.answer(answers), answers);
    if (!result?.submitted) return result;
    await this.#finish(false);
    await this.waitFor("thanks the user", ({ heading }) => heading === "thanks");
    return result;
  }

  /** Closes the survey. Returns false if no question is on screen. */
  async dismiss() {
    await this.assertNotAskedAgain();
    const wasOpen = await this.page.evaluate(() => probe.dismiss());
    if (wasOpen) await this.#finish(true);
    return wasOpen;
  }

  async #finish(hasDismissed) {
    this.isFinished = true;
    this.hasDismissed = hasDismissed;
    await this.otherTab?.evaluate(() => window.probe?.resetOffers());
  }

  async assertNotAskedAgain() {
    if (!this.isFinished) return;
    for (const page of this.#tabs()) {
      const { question, offers } = (await page.evaluate(() => window.probe?.status())) ?? {};
      if (!question && !offers) continue;
      assert.ok(this.hasDismissed && (await this.mayBeOverruled()), `the ${this.name} asked again after the user had finished`);
      this.isFinished = false;
    }
  }

  async close() {
    await this.#context.close();
    await Promise.all([this.#nodeProxy.close(), this.#siteProxy.close()]);
  }
}
