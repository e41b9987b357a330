/**
 * A device with one browser tab. Each of its pages runs the real client.
 */
import type { ViewClient } from "../../../src/deliveries/for-views.ts";
import { connect } from "../../../src/index.ts";
import type { Facts } from "../../../src/scheduler/facts.ts";
import type { Environment, LocksLike } from "../../../src/types.ts";
import { store } from "../browser.ts";
import { Network } from "./network.ts";
import type { Server } from "./server.ts";
import type { Process, Timeline } from "./timeline.ts";
import { Views } from "./views.ts";

const TOKEN = `e30.${Buffer.from('{"sub":"ann"}').toString("base64url")}.unsigned`;

/** The only live tab gets every lock, and nobody reads its channel. */
const LOCKS: LocksLike = { request: async (name, _options, run) => run(await Promise.resolve({ name })) };

class UnreadChannel {
  onmessage = null;
  postMessage(): void {}
  close(): void {}
}

export type Navigation = "navigate" | "reload";

export class Page implements Process {
  state: "live" | "frozen" | "cached" | "unloaded" = "live";
  /** The app has called `setVisible(false)` or `close()`. */
  isReleased = false;
  readonly window = new EventTarget();
  readonly document = Object.assign(new EventTarget(), { visibilityState: "visible" });
  engage!: ViewClient;
  views!: Views;

  constructor(
    private readonly device: Device,
    public path: string,
  ) {}

  isRunning(): boolean {
    return this.state === "live" && !this.device.network.isAsleep;
  }

  wallClock(): number {
    return this.device.time.now + this.device.clockAheadMs;
  }

  uptime(): number {
    return this.device.time.now - this.device.sleptMs;
  }

  start(type: Navigation): void {
    const { name, network, layout, localStorage, sessionStorage, random } = this.device;
    const environment: Partial<Environment> = {
      localStorage,
      sessionStorage,
      random,
      locks: LOCKS,
      BroadcastChannel: UnreadChannel,
      WebSocket: network.socketClass(this),
      sendBeacon: (_url, body) => network.sendBeacon(body),
      window: Object.assign(this.window, { performance: { getEntriesByType: () => [{ type }] } }),
      document: this.document,
    };
    this.engage = connect({ url: "http://engage.test", getToken: () => TOKEN, device: name, transport: "websocket", environment });
    this.views = new Views(this.engage, layout, () => this.path);
    this.document.addEventListener("visibilitychange", () => this.views.look());
    this.window.addEventListener("pageshow", () => this.views.restore());
  }

  setVisibility(isVisible: boolean): void {
    this.document.visibilityState = isVisible ? "visible" : "hidden";
    this.document.dispatchEvent(new Event("visibilitychange"));
  }

  fireTransition(type: "pagehide" | "pageshow", persisted: boolean): void {
    this.window.dispatchEvent(Object.assign(new Event(type), { persisted }));
  }
}

export class Device {
  readonly network: Network;
  readonly localStorage = store();
  readonly sessionStorage = store();
  /** None during a page load. */
  page: Page | undefined;
  /** The page in the back/forward cache. */
  cached: Page | undefined;
  clockAheadMs = 0;
  sleptMs = 0;
  private asleepSince = 0;

  constructor(
    readonly name: string,
    readonly layout: Facts["layout"],
    readonly time: Timeline,
    server: Server,
    readonly random: () => number,
  ) {
    this.network = new Network(time, server, random);
  }

  /** Whether the user can see the page. */
  isVisible(): boolean {
    return !!this.page?.isRunning() && this.page.document.visibilityState === "visible" && !this.page.isReleased;
  }

  /** Runs an event in the current page. */
  run<T>(action: (page: Page) => T): Promise<T> {
    const { page } = this;
    if (!page) throw new Error(`the ${this.name} has no page`);
    return this.time.run(page, () => action(page));
  }

  async load(path = "/", type: Navigation = "navigate"): Promise<void> {
    const page = new Page(this, path);
    this.page = page;
    await this.run(() => page.start(type));
  }

  /** Browsers differ in the order of the two events. */
  async unload(isCached = false): Promise<void> {
    const hidesFirst = this.random() < 0.5;
    await this.run((page) => {
      if (hidesFirst) page.setVisibility(false);
      page.fireTransition("pagehide", isCached);
      if (!hidesFirst) page.setVisibility(false);
      page.state = isCached ? "cached" : "unloaded";
      if (isCached) this.cached = page;
      this.page = undefined;
    });
  }

  async restore(): Promise<void> {
    this.page = this.cached;
    this.cached = undefined;
    await this.run((page) => {
      page.state = "live";
      page.setVisibility(true);
      page.fireTransition("pageshow", true);
    });
    this.time.unblock();
  }

  async hide(isFrozen = false): Promise<void> {
    await this.run((page) => page.setVisibility(false));
    if (isFrozen && this.page) this.page.state = "frozen";
  }

  async show(): Promise<void> {
    await this.run((page) => {
      page.state = "live";
      page.setVisibility(true);
    });
    this.time.unblock();
  }

  input(type: "keydown" | "pointerdown"): Promise<unknown> {
    return this.run(({ views, window }) => {
      views[type === "keydown" ? "lastKeyAt" : "lastTapAt"] = performance.now();
      window.dispatchEvent(new Event(type));
    });
  }

  /** Neither a sleep nor its end fires an event. */
  sleep(): void {
    this.network.isAsleep = true;
    this.asleepSince = this.time.now;
  }

  wake(): void {
    this.network.isAsleep = false;
    this.sleptMs += this.time.now - this.asleepSince;
    this.time.unblock();
  }
}
