// One device of a user: a browser context that shows the built-in survey and has its own faulty network.

import assert from "node:assert/strict";
import { startFaultProxy } from "./fault-proxy.mjs";
import { until } from "./wait.mjs";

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

/** Creates a device without an open page. `site` comes from `startPages`. */
export async function createDevice({ browser, site, node, user, name }) {
  const [context, nodeProxy, siteProxy] = await Promise.all([
    browser.newContext({ viewport: { width: 390, height: 760 }, reducedMotion: "reduce" }),
    startFaultProxy(node.url),
    startFaultProxy(site.origin),
  ]);
  await context.addInitScript(instrumentPage);
  const attributes = `data-url="${nodeProxy.url}" data-token-url="/engage-token?user=${user}"`;
  const tag = `<script type="module" src="/engage-ui.js" ${attributes}></script>`;
  const url = site.add({ tag, policy: "connect-src *" }).replace(site.origin, siteProxy.url);
  return new Device({ name, context, nodeProxy, siteProxy, url });
}

class Device {
  /** The open page, if any. */
  page;
  /** Whether the user has completed or closed the survey on this device. */
  isFinished = false;
  #context;
  #nodeProxy;
  #siteProxy;
  #url;

  constructor({ name, context, nodeProxy, siteProxy, url }) {
    this.name = name;
    this.#context = context;
    this.#nodeProxy = nodeProxy;
    this.#siteProxy = siteProxy;
    this.#url = url;
  }

  get fault() {
    return this.#nodeProxy.fault;
  }

  /** Applies a fault to the connections to both the node and the app's token URL. */
  setFault(fault) {
    this.#nodeProxy.set(fault);
    this.#siteProxy.set(fault);
  }

  /** Opens the app, or makes its page visible. The app loads during any fault, as it would from a cache. */
  async open() {
    if (this.page) return this.page.evaluate(() => probe.setVisibility("visible"));
    this.page = await this.#context.newPage();
    this.#siteProxy.set("none");
    await this.page.goto(this.#url);
    if (this.fault !== "half-open") this.#siteProxy.set(this.fault);
  }

  async hide() {
    await this.page.evaluate(() => probe.setVisibility("hidden"));
  }

  /** Crashes the page, so that it gets no `pagehide`. */
  async kill() {
    // No client can keep an answer if it is killed before the browser has written it.
    await until(`the ${this.name}'s storage is idle`, () => this.page.evaluate(() => probe.transactions === 0));
    await this.assertNotAskedAgain();
    const session = await this.#context.newCDPSession(this.page);
    const crashed = this.page.waitForEvent("crash");
    session.send("Page.crash").catch(() => {});
    await crashed;
    await this.page.close();
    this.page = undefined;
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
    );
  }

  waitForQuestion(id) {
    return this.waitFor(`asks for the ${id}`, ({ question }) => question === id);
  }

  /** Ends the fault, and waits until the client is connected and has no unconfirmed messages. */
  async reconnect() {
    this.setFault("none");
    await this.open();
    await this.waitFor("is connected and has sent everything", async ({ state, pending }) => {
      // The event cuts the client's backoff short.
      if (state === "waiting") await this.page.evaluate(() => dispatchEvent(new Event("online")));
      return state === "open" && pending === 0;
    });
  }

  /**
   * Answers the question on screen with its entry in `answers`. Returns nothing if there is no question, and otherwise
   * `{question, submitted}`. If the user was thanked, `submitted` has all answers that the view submitted.
   */
  async answer(answers) {
    await this.assertNotAskedAgain();
    const result = await this.page.evaluate((answers) => probe.answer(answers), answers);
    if (result?.submitted) this.isFinished = true;
    return result;
  }

  /** Closes the survey. Returns false if no question is on screen. */
  async dismiss() {
    await this.assertNotAskedAgain();
    const wasOpen = await this.page.evaluate(() => probe.dismiss());
    if (wasOpen) this.isFinished = true;
    return wasOpen;
  }

  async assertNotAskedAgain() {
    if (!this.isFinished) return;
    const { question, offers } = await this.status();
    assert.ok(!question && offers === 0, `the ${this.name} asked again after the user had finished`);
  }

  async close() {
    await this.#context.close();
    await Promise.all([this.#nodeProxy.close(), this.#siteProxy.close()]);
  }
}

/** Runs in the page. Each action is synchronous, because the server can withdraw the survey between any two tasks. */
function instrumentPage() {
  let client;
  /** Counts offers since the page loaded or the user finished. */
  let offers = 0;
  const find = (selector) =>
    [...document.querySelectorAll("engage-view")].map((view) => view.shadowRoot.querySelector(selector)).find(Boolean);
  const question = () => find("form h2")?.textContent;

  window.probe = {
    transactions: 0,
    status() {
      const { name, code, transport } = client.state;
      return { question: question(), state: name, code, transport, pending: client.pending, offers };
    },
    renewToken: () => client.reconnect(),
    setVisibility(value) {
      Object.defineProperty(document, "visibilityState", { value, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));
    },
    answer(answers) {
      const id = question();
      if (!id) return undefined;
      const [delivery] = client.deliveries;
      if (id === "rating") find(`input[value="${answers[id]}"]`).click();
      else find(".field").value = answers[id];
      find("[name=next]").click();
      if (find("h2")?.textContent !== "thanks") return { question: id };
      offers = 0;
      return { question: id, submitted: delivery.data };
    },
    dismiss() {
      if (!question()) return false;
      find("[name=close]").click();
      offers = 0;
      return true;
    },
  };

  addEventListener("engage", ({ detail }) => {
    client = detail;
    client.on("offer", () => offers++);
  });

  const begin = IDBDatabase.prototype.transaction;
  IDBDatabase.prototype.transaction = function (...args) {
    const transaction = begin.apply(this, args);
    probe.transactions++;
    for (const type of ["complete", "abort"]) transaction.addEventListener(type, () => probe.transactions--);
    return transaction;
  };
}
