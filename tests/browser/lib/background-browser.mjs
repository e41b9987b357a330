// Chromium with tabs that are really hidden, throttled and frozen. Playwright keeps every page visible and turns
// throttling off, so this uses the DevTools protocol directly.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CHROMIUM } from "./browser.mjs";
import { until } from "./wait.mjs";

const ARGUMENTS = [
  "--headless",
  "--no-sandbox",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--remote-debugging-pipe",
  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
  // A hidden page's chained timers fire once a minute. By default, that starts after five minutes.
  "--enable-features=IntensiveWakeUpThrottling:grace_period_seconds/1",
];

/** Opens a browser with an empty profile. */
export async function openBackgroundBrowser() {
  const profile = await mkdtemp(join(tmpdir(), "engage-profile-"));
  const stdio = ["ignore", "ignore", "ignore", "pipe", "pipe"];
  const child = spawn(CHROMIUM, [...ARGUMENTS, `--user-data-dir=${profile}`, "about:blank"], { stdio });
  await once(child, "spawn");
  const exited = once(child, "exit");
  const call = connectDevTools(child.stdio[3], child.stdio[4]);
  return {
    /** Opens a visible tab. It has a window of its own, because the headless shell has no tab strip. */
    async openTab(url) {
      const { targetId } = await call("Target.createTarget", { url, newWindow: true });
      const { sessionId } = await call("Target.attachToTarget", { targetId, flatten: true });
      const { windowId } = await call("Browser.getWindowForTarget", { targetId });
      return new Tab((method, params) => call(method, params, sessionId), windowId);
    },
    async close() {
      // The browser exits when this pipe ends. A signal would reach only Debian's wrapper script.
      child.stdio[3].end();
      await exited;
      await rm(profile, { recursive: true, force: true, maxRetries: 10 });
    },
  };
}

/** Returns a function that sends a command, and resolves with its result. Messages are JSON, each ended by a NUL. */
function connectDevTools(commands, responses) {
  const pending = new Map();
  let lastId = 0;
  let rest = "";
  responses.setEncoding("utf8").on("data", (chunk) => {
    const texts = (rest + chunk).split("\0");
    rest = texts.pop();
    for (const text of texts) {
      const { id, result, error } = JSON.parse(text);
      if (error) pending.get(id)?.reject(new Error(error.message));
      else pending.get(id)?.resolve(result);
      pending.delete(id);
    }
  });
  responses.on("close", () => {
    for (const { reject } of pending.values()) reject(new Error("the browser has exited"));
  });
  return (method, params, sessionId) =>
    new Promise((resolve, reject) => {
      pending.set(++lastId, { resolve, reject });
      commands.write(`${JSON.stringify({ id: lastId, method, params, sessionId })}\0`);
    });
}

class Tab {
  #call;
  #windowId;

  constructor(call, windowId) {
    this.#call = call;
    this.#windowId = windowId;
  }

  /** Runs a function in the page, also while it is frozen. */
  async evaluate(action, ...args) {
    const expression = `(${action})(...${JSON.stringify(args)})`;
    const options = { expression, returnByValue: true, awaitPromise: true };
    const { result, exceptionDetails } = await this.#call("Runtime.evaluate", options);
    if (exceptionDetails) throw new Error(exceptionDetails.exception?.description ?? exceptionDetails.text);
    return result.value;
  }

  hide() {
    return this.#setWindowState("minimized", "hidden");
  }

  show() {
    return this.#setWindowState("normal", "visible");
  }

  /** Freezes a hidden tab, as Chrome on Android does after a minute. */
  freeze() {
    return this.#call("Page.setWebLifecycleState", { state: "frozen" });
  }

  resume() {
    return this.#call("Page.setWebLifecycleState", { state: "active" });
  }

  type(text) {
    return this.#call("Input.insertText", { text });
  }

  async #setWindowState(windowState, visibility) {
    await this.#call("Browser.setWindowBounds", { windowId: this.#windowId, bounds: { windowState } });
    await until(`the tab is ${visibility}`, async () => (await this.evaluate(() => document.visibilityState)) === visibility);
  }
}
