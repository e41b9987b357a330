/**
 * A browser, as far as the client looks at one: tabs that come into view, go, crash and come back, with locks, channels and storage that they share.
 */
import type { ChannelLike, Environment, LocksLike, Store } from "../../src/types.ts";
import type { Clock } from "./clock.ts";

const MINUTE_MS = 60_000;

/** Who has a lock, and what tells that it was taken away. */
interface Held {
  readonly tab: Tab;
  readonly lose: (why: Error) => void;
}

interface Waiting {
  readonly tab: Tab;
  readonly name: string;
  readonly grant: () => void;
  readonly lose: (why: Error) => void;
}

export class Browser {
  private readonly held = new Map<string, Held>();
  private readonly waiting: Waiting[] = [];
  private readonly channels = new Set<Channel>();
  readonly local = store();

  constructor(
    readonly clock: Clock,
    readonly rest: Partial<Environment>,
    readonly options: { locks?: boolean | "forbidden" } = {},
  ) {}

  open(): Tab {
    return new Tab(this);
  }

  locks(tab: Tab): LocksLike {
    return {
      request: (name, { ifAvailable, steal, signal }, run) =>
        new Promise((resolve, reject) => {
          if (this.options.locks === "forbidden") return reject(Object.assign(new Error("denied"), { name: "SecurityError" }));
          const grant = (): void => {
            Promise.resolve(run({ name }))
              .then(resolve, reject)
              .finally(() => this.free(name, reject));
          };
          if (ifAvailable && this.held.has(name)) return void Promise.resolve(run(null)).then(resolve, reject);
          const one = { tab, name, grant, lose: reject };
          signal?.addEventListener("abort", () => {
            if (!this.waiting.includes(one)) return;
            this.waiting.splice(this.waiting.indexOf(one), 1);
            reject(signal.reason);
          });
          if (steal) {
            const before = this.held.get(name);
            this.held.delete(name);
            if (before) before.tab.later(() => before.lose(Object.assign(new Error("stolen"), { name: "AbortError" })));
            this.waiting.unshift(one);
          } else this.waiting.push(one);
          this.grant();
        }),
    };
  }

  channel(tab: Tab): Environment["BroadcastChannel"] {
    const { channels } = this;
    return class extends Channel {
      constructor(name: string) {
        super(name, tab, channels);
      }
    };
  }

  /** A tab is gone: what it held is free, what it waited for is forgotten. */
  forget(tab: Tab): void {
    for (const channel of [...this.channels]) if (channel.tab === tab) channel.close();
    this.waiting.splice(0, Infinity, ...this.waiting.filter((one) => one.tab !== tab));
    for (const [name, holder] of [...this.held]) if (holder.tab === tab) this.free(name, holder.lose);
  }

  private free(name: string, lose: Held["lose"]): void {
    if (this.held.get(name)?.lose !== lose) return;
    this.held.delete(name);
    this.grant();
  }

  private grant(): void {
    const next = this.waiting.findIndex(({ name }) => !this.held.has(name));
    if (next < 0) return;
    const [one] = this.waiting.splice(next, 1) as [Waiting];
    this.held.set(one.name, one);
    setImmediate(() => {
      if (one.tab.isAlive) one.tab.later(one.grant);
      else this.free(one.name, one.lose);
    });
    this.grant();
  }
}

class Channel implements ChannelLike {
  onmessage: ChannelLike["onmessage"] = null;

  constructor(
    readonly name: string,
    readonly tab: Tab,
    private readonly all: Set<Channel>,
  ) {
    all.add(this);
  }

  postMessage(message: unknown): void {
    // What a crashed tab would still do, it doesn't.
    if (!this.tab.isAlive) return;
    if (!this.all.has(this)) throw new Error("the channel is closed");
    const copy = structuredClone(message);
    for (const other of this.all) {
      if (other !== this && other.name === this.name) setImmediate(() => other.tab.dispatch(() => this.all.has(other) && other.tab.isAlive && other.onmessage?.({ data: copy })));
    }
  }

  close(): void {
    this.all.delete(this);
  }
}

export class Tab {
  isAlive = true;
  /** What happens to a frozen tab, happens when it thaws. */
  private late: (() => unknown)[] | undefined;
  private getsMessagesWhileFrozen = false;
  private isThrottled = false;
  readonly window = new EventTarget();
  readonly document = Object.assign(new EventTarget(), { visibilityState: "visible" });
  readonly session = store();
  private readonly sockets: { close(): void }[] = [];

  constructor(private readonly browser: Browser) {}

  get environment(): Partial<Environment> {
    const { clock, local, options } = this.browser;
    const alive = (run: () => void) => () => {
      if (this.isAlive) this.later(run);
    };
    return {
      ...this.browser.rest,
      ...clock.environment,
      setTimeout: (run, ms) => clock.environment.setTimeout(alive(run), this.isThrottled ? ms + MINUTE_MS - ((clock.now + ms) % MINUTE_MS) : ms),
      localStorage: local,
      sessionStorage: this.session,
      indexedDB: undefined,
      locks: options.locks === false ? undefined : this.browser.locks(this),
      BroadcastChannel: options.locks === false ? undefined : this.browser.channel(this),
      window: this.window as Environment["window"],
      document: this.document as unknown as Environment["document"],
    };
  }

  look(isVisible: boolean): void {
    // A person takes time for that.
    this.browser.clock.sleep(1);
    this.document.visibilityState = isVisible ? "visible" : "hidden";
    this.document.dispatchEvent(new Event("visibilitychange"));
  }

  /** Its window is the one that is used now. */
  focus(): void {
    this.browser.clock.sleep(1);
    this.window.dispatchEvent(new Event("focus"));
  }

  /** Now, or when it is not frozen any more. */
  later(run: () => unknown): void {
    if (this.late) this.late.push(run);
    else run();
  }

  /** Delivers a message from another tab. */
  dispatch(run: () => unknown): void {
    if (this.getsMessagesWhileFrozen) run();
    else this.later(run);
  }

  /** From now on, new timers fire only at a full minute, as in a tab that Chrome has hidden for long. */
  throttle(): void {
    this.isThrottled = true;
  }

  /** Stops everything without an event, as Safari does. */
  freeze(): void {
    this.late = [];
  }

  /** Chromium announces the freeze, and still delivers the messages of other tabs. */
  freezeLikeChromium(): void {
    this.document.dispatchEvent(new Event("freeze"));
    this.freeze();
    this.getsMessagesWhileFrozen = true;
  }

  thaw(): void {
    const late = this.late ?? [];
    this.late = undefined;
    if (this.getsMessagesWhileFrozen) this.document.dispatchEvent(new Event("resume"));
    this.getsMessagesWhileFrozen = false;
    for (const run of late) run();
  }

  /** As a browser closes or reloads a tab. */
  close(): void {
    this.window.dispatchEvent(new Event("pagehide"));
    this.crash();
  }

  /** Into the back-forward cache. */
  hide(): void {
    this.window.dispatchEvent(Object.assign(new Event("pagehide"), { persisted: true }));
  }

  back(): void {
    this.window.dispatchEvent(Object.assign(new Event("pageshow"), { persisted: true }));
  }

  online(): void {
    this.window.dispatchEvent(new Event("online"));
  }

  /** Without a word. What the page still does, nobody hears. */
  crash(): void {
    this.isAlive = false;
    for (const socket of this.sockets) socket.close();
    this.browser.forget(this);
  }
}

/** A WebSocket, and a function by which all that are open go dead: nothing comes or goes any more, and nobody is told. */
export function mortal(WebSocket: Environment["WebSocket"]): { WebSocket: Environment["WebSocket"]; die(): void } {
  const alive = new Set<object>();
  class Mortal extends WebSocket {
    constructor(url: string, protocols: string[]) {
      super(url, protocols);
      alive.add(this);
      for (const name of ["onmessage", "onclose"]) {
        let handler: unknown;
        Object.defineProperty(this, name, { get: () => (alive.has(this) ? handler : undefined), set: (next) => (handler = next) });
      }
    }

    override send(text: string): void {
      if (alive.has(this)) super.send(text);
    }
  }
  return { WebSocket: Mortal, die: () => alive.clear() };
}

/** A WebSocket whose events wait while `tab` is frozen. */
export function freezable(WebSocket: Environment["WebSocket"], tab: Tab): Environment["WebSocket"] {
  return class extends WebSocket {
    constructor(url: string, protocols: string[]) {
      super(url, protocols);
      for (const name of ["onopen", "onmessage", "onclose"]) {
        let handler: ((event: unknown) => void) | undefined;
        const get = () => (event: unknown) => tab.later(() => handler?.(event));
        Object.defineProperty(this, name, { get, set: (next) => (handler = next) });
      }
    }
  };
}

/** As localStorage. */
export function store(): Store & { readonly all: Map<string, string> } {
  const all = new Map<string, string>();
  return {
    all,
    getItem: (key) => all.get(key) ?? null,
    setItem: (key, value) => {
      all.set(key, value);
    },
  };
}
