// The setup of the tests of the screen guarantees. Each device has its own network and, by default, a clock that moves
// only when the test moves it. So a test can check both sides of a time limit, however slow the machine is.

import assert from "node:assert/strict";
import { afterEach } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { startFaultProxy } from "./fault-proxy.mjs";
import { setUpViews } from "./ui-live.mjs";
import { DEADLINE_MS, until } from "./wait.mjs";

export const MINUTE_MS = 60_000;

/** The views look at the page within this time. */
export const LOOK_MS = 250;

/** The fields of an urgent engagement. */
export const URGENT = { priority: 100, window: "5m" };

/** Returns a payload of any kind whose heading is `title`. A survey or tour has the second step "`title` 2". */
export function payloadOf(kind, title, fields) {
  const steps = [title, `${title} 2`];
  if (kind === "survey") return { kind, questions: steps.map((title, index) => ({ id: `q${index}`, type: "text", title })), ...fields };
  if (kind === "tour") return { kind, stops: steps.map((title) => ({ title })), ...fields };
  return { kind, title, buttons: [{ text: "Yes" }, { text: "No", does: "dismiss" }], ...fields };
}

const APP = `<main><h1>Acme</h1><textarea id=notes aria-label=Notes></textarea><button id=save>Save</button>
<button data-engage-request=feedback id=feedback>Feedback</button><dialog id=edit><input aria-label=Order></dialog></main>`;

/** Leaves the top and the corner to the views. */
const APP_CSS = "main { margin: 200px 20px }";

/** Runs before the app's scripts. */
function watchClient() {
  window.messages = [];
  addEventListener("engage", ({ detail }) => {
    window.engage = detail;
    detail.on("message", ({ direction, message }) => messages.push({ direction, ...message }));
  });
}

/** A tab or window of a device. */
class Screen {
  /** The text of every frame and request that the client has sent. */
  sent = [];

  constructor(page, device) {
    page.on("websocket", (socket) => socket.on("framesent", ({ payload }) => this.sent.push(payload)));
    page.on("request", (request) => this.sent.push(request.postData()));
    this.page = page;
    this.device = device;
    this.network = device.network;
  }

  /** Lets time pass. Timers fire on time. */
  pass(ms) {
    return this.page.clock.runFor(ms);
  }

  /** Moves the wall clock alone, without any event. A sleep does that, and so does a user who sets the clock. */
  async moveWallClock(ms) {
    await this.page.clock.setSystemTime((await this.page.evaluate(() => Date.now())) + ms);
  }

  /** Like `until`, and lets time pass meanwhile. */
  passUntil(what, isMet, stepMs = 10) {
    return until(what, async () => {
      if (await isMet()) return true;
      if (!this.device.hasRealClock) await this.pass(stepMs);
      return false;
    });
  }

  connected(stepMs) {
    return this.passUntil("the client is connected", () => this.page.evaluate(() => window.engage?.state.name === "open"), stepMs);
  }

  async goOffline() {
    this.network.set("kill");
    await this.page.waitForFunction(() => engage.state.name !== "open");
  }

  async goOnline() {
    this.network.set("none");
    await this.page.evaluate(() => void dispatchEvent(new Event("online")));
    await this.connected(100);
  }

  async load(path = "") {
    await this.page.goto(this.device.address + path);
    await this.connected();
  }

  async reload() {
    await this.page.reload();
    await this.connected();
  }

  /** Navigates as a router does. */
  route(path) {
    return this.page.evaluate((url) => {
      history.pushState(null, "", url);
      dispatchEvent(new PopStateEvent("popstate"));
    }, this.device.address + path);
  }

  /** Playwright keeps every page visible, so this only tells the page that it is not. */
  setHidden(isHidden) {
    return this.page.evaluate((isHidden) => {
      Object.defineProperty(document, "visibilityState", { value: isHidden ? "hidden" : "visible", configurable: true });
      document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
    }, isHidden);
  }

  /** Waits until the server has handled everything that the client has sent, and the client has the responses. */
  sync() {
    return this.page.evaluate(() => engage.track("sync"));
  }

  /** Returns the messages of a type that this page has sent ("out") or received ("in"). */
  messages(direction, type) {
    return this.page.evaluate(([direction, type]) => messages.filter((one) => one.direction === direction && one.type === type), [direction, type]);
  }

  /** Waits until the client has an offer or a notice for the engagement with this title. */
  received(title) {
    return this.page.waitForFunction((title) => messages.some(({ payload, id }) => payload && id.startsWith(`${title}-`)), title);
  }

  /** Returns the sorted headings of the views that the user can see. */
  async headings() {
    return (await this.page.locator("engage-view h2:visible").allTextContents()).sort();
  }

  /** Waits until the screen has exactly these views. */
  shows(...titles) {
    const describe = async () => `the screen has [${titles}]; it has [${await this.headings()}]`;
    return this.passUntil(describe, async () => isDeepStrictEqual(await this.headings(), titles.toSorted()));
  }

  /** Checks that the screen has exactly these views after their next look at the page. */
  async stillShows(...titles) {
    if (this.device.hasRealClock) await this.page.evaluate(() => void dispatchEvent(new PopStateEvent("popstate")));
    else await this.pass(LOOK_MS);
    assert.deepEqual(await this.headings(), titles.toSorted());
  }

  view(title) {
    return this.page.locator("engage-view").filter({ has: this.page.locator(`h2:text-is("${title}")`) });
  }

  /** `name` is `button0`, `button1`, `close`, `next` or `answer`. */
  control(title, name) {
    return this.view(title).locator(`[name=${name}]`);
  }

  /** Clicks a control once the view accepts clicks. */
  async press(title, name) {
    const isGuarded = () => this.view(title).locator(".arriving, .shielded, .locked").count();
    await this.passUntil(`"${title}" accepts clicks`, async () => !(await isGuarded()), 100);
    await this.control(title, name).click();
  }
}

/** Registers the hooks of a test file. An engagement's name in these functions is its heading. */
export function setUpScreens(settings) {
  const devices = [];
  afterEach(async () => {
    const closing = devices.splice(0);
    for (const { context, network } of closing) {
      await context.close();
      await network.close();
    }
    assert.deepEqual(closing.flatMap(({ errors }) => errors), []);
  });
  const live = setUpViews({ "limits.heartbeat": "5m", ...settings });

  async function openWindow(device, path) {
    const screen = new Screen(await device.context.newPage(), device);
    screen.page.setDefaultTimeout(DEADLINE_MS);
    await screen.load(path);
    return screen;
  }

  return Object.assign(live, {
    /**
     * Opens the app on a new device. `app` replaces its page. Without a tag, its script finds the settings in a `meta`
     * element. Other options are for the browser's context.
     */
    async openDevice({ app, path, hasTag = true, hasRealClock = false, transport = "websocket", ...options } = {}) {
      const context = await live.browser.newContext({ locale: "en", reducedMotion: "reduce", ...options });
      const network = await startFaultProxy(live.node.url);
      if (transport === "stream") network.set("no-websocket");
      const settings = `data-url="${network.url}" data-token-url="/engage-token?user=${live.user}"`;
      const tag = hasTag ? `<script type="module" src="/engage-ui.js" ${settings}></script>` : `<meta ${settings}>`;
      const address = live.site.add({ html: APP, css: APP_CSS, policy: "default-src 'self' blob:; connect-src *", ...app, tag });
      const device = { context, network, address, hasRealClock, errors: [] };
      devices.push(device);
      context.on("weberror", (error) => device.errors.push(error.error().stack));
      await context.addInitScript(watchClient);
      if (!hasRealClock) await context.clock.pauseAt(Date.now() + MINUTE_MS);
      const screen = await openWindow(device, path);
      assert.equal(await screen.page.evaluate(() => engage.state.transport), transport);
      return screen;
    },

    /** Opens another window on the device of `screen`. */
    openWindow: (screen, path) => openWindow(screen.device, path),

    /** Publishes a view that settles when it is completed, unless `fields` say otherwise. */
    send: (kind, title, fields, payloadFields) => live.publish(payloadOf(kind, title, payloadFields), { name: title, ...fields }),

    sendNotice: (title, payloadFields) =>
      live.node.api.publish(live.user, { id: live.idOf(title), mode: "fire_and_forget", payload: payloadOf("toast", title, payloadFields) }),

    withdraw: (title) => live.node.api.withdraw(live.user, live.idOf(title)),

    /** Checks a delivery's state once the server has everything that `screen` has sent. Its clock stands still meanwhile. */
    async assertState(screen, title, state) {
      await screen.sync();
      await live.node.api.awaitCommits(live.user);
      await live.reaches({ state }, title);
    },
  });
}
