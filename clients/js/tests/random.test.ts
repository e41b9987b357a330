/**
 * Whatever networks, tabs and servers do: no ack is lost, nothing is shown again after its confirm, nor without a connection, of which a device has one at a time, and what is on a
 * screen has its newest payload. Seeded:
 * `SEED=7 npm test random` runs one again, `SEEDS=1000` more of them.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { connect, type Delivery, type Engage } from "@engage/client";
import { Browser, type Tab } from "./lib/browser.ts";
import { until } from "./lib/clock.ts";
import { World } from "./lib/setup.ts";

/** One tab of one of Ann's browsers, and what she sees in it. */
interface Page {
  readonly engage: Engage;
  readonly tab: Tab;
  readonly device: number;
}

class Walk {
  readonly world: World;
  readonly browsers: Browser[];
  readonly pages: Page[] = [];
  /** The highest step that Ann did, and whether she dismissed it. By id. */
  readonly did = new Map<string, { step: number; isDismissed: boolean }>();
  /** What somebody was told of each delivery, in order. */
  readonly confirmed: { id: string; step: number; isSettled: boolean; device: number; at: number }[] = [];
  /** When each device last heard a welcome. What was confirmed to another one since, it may not know yet. */
  readonly welcomedAt = [0, 0];
  /** The tab that sent each device's latest hello. */
  readonly lastGreeter: Tab[] = [];
  count = 0;
  published = 0;
  edits = 0;
  opened = 0;
  offers = 0;
  confirms = 0;
  updates = 0;
  /** A device had two connections, other than during a takeover. */
  isDouble = false;

  constructor(
    readonly seed: number,
    readonly random: () => number,
  ) {
    this.world = new World(seed);
    const rest = this.world.environment;
    this.browsers = [new Browser(this.world.clock, rest), new Browser(this.world.clock, rest, { locks: random() < 0.7 })];
  }

  pick<T>(all: readonly T[]): T | undefined {
    return all[Math.floor(this.random() * all.length)];
  }

  fail(what: string): never {
    throw new Error(`seed ${this.seed}: ${what}`);
  }

  open(device = Math.floor(this.random() * 2)): void {
    const browser = this.browsers[device] as Browser;
    // Without locks tabs keep what they have not said in one place, and may write over each other.
    if (browser.options.locks === false && this.pages.some((page) => page.device === device)) return;
    const tab = browser.open();
    const engage = connect({
      url: this.world.server.url,
      getToken: () => this.world.server.token("ann"),
      transport: this.random() < 0.2 ? "stream" : "auto",
      show: this.random() < 0.3 ? 1 : undefined,
      environment: { ...tab.environment, random: this.random },
    });
    const page: Page = { engage, tab, device };
    engage.on("offer", (delivery) => this.offered(page, delivery));
    engage.on("update", () => this.updates++);
    engage.on("confirm", ({ id, step, settled }) => {
      this.confirms++;
      this.confirmed.push({ id, step, isSettled: settled, device, at: ++this.count });
    });
    engage.on("message", ({ message }) => {
      if (message.type === "welcome") this.welcomedAt[device] = ++this.count;
      if (message.type === "bye" && message.code === "replaced" && tab.isAlive) this.isDouble = true;
      // Only a tab that takes over may replace a connection.
      if (message.type !== "hello" || !tab.isAlive) return;
      if (this.lastGreeter[device] === tab && this.isConnected(message.device)) this.isDouble = true;
      this.lastGreeter[device] = tab;
    });
    if (process.env.SEED) {
      // For whoever looks for the reason of a failure.
      const name = `page ${++this.opened} of device ${device}`;
      console.log(name, "opens");
      engage.on("offer", ({ id }) => console.log(name, "shows", id));
      engage.on("message", ({ direction, message }) => tab.isAlive && console.log(name, direction, JSON.stringify(message)));
      engage.on("state", (state) => tab.isAlive && console.log(name, state.name, "code" in state ? state.code : ""));
      engage.on("error", ({ code, message }) => console.log(name, code, message));
    }
    this.pages.push(page);
  }

  isConnected(id: unknown): boolean {
    return this.world.server.connections.some(({ device }) => device === id);
  }

  offered(page: Page, { id, nextStep }: Delivery): void {
    if (!page.tab.isAlive) return;
    this.offers++;
    if (!this.isConnected(page.engage.device)) this.fail(`${id} was shown without a connection`);
    const isKnown = (one: { id: string; device: number; at: number }): boolean => one.id === id && (one.device === page.device || one.at < (this.welcomedAt[page.device] ?? 0));
    for (const { step, isSettled } of this.confirmed.filter(isKnown)) {
      if (isSettled) this.fail(`${id} was shown again after its confirm`);
      if (nextStep <= step) this.fail(`${id} was shown from step ${nextStep}, after ${step} was confirmed`);
    }
    const ids = page.engage.deliveries.map((delivery) => delivery.id);
    if (new Set(ids).size !== ids.length) this.fail(`${ids.join()} on one page`);
  }

  /** Ann does something with what she sees. */
  act(): void {
    const page = this.pick(this.pages);
    const delivery = page && this.pick(page.engage.deliveries);
    if (!delivery || delivery.signal.aborted) return;
    if (process.env.SEED) console.log("page", page.engage.device, page.engage.state.name, "acts on", delivery.id);
    const did = this.did.get(delivery.id) ?? { step: -1, isDismissed: false };
    this.did.set(delivery.id, did);
    const die = this.random();
    if (die < 0.15) {
      did.isDismissed = true;
      void delivery.dismiss();
    } else if (die < 0.3) {
      did.step = Math.max(did.step, 0);
      void delivery.shown();
    } else if (die < 0.4) {
      delivery.close();
    } else {
      const step = Math.min(delivery.steps, delivery.nextStep + Math.floor(this.random() * 2));
      did.step = Math.max(did.step, step);
      void delivery.step(step, this.random() < 0.5 ? { step } : undefined);
    }
  }

  leave(how: "close" | "crash" | "client"): void {
    const page = this.pick(this.pages);
    if (!page) return;
    this.pages.splice(this.pages.indexOf(page), 1);
    if (how === "client") {
      void page.engage.close();
      return;
    }
    page.tab[how]();
    if (how === "crash") this.world.server.cut(page.engage.device);
  }

  async turn(): Promise<void> {
    const { server, clock } = this.world;
    const die = Math.floor(this.random() * 24);
    if (process.env.SEED) console.log("turn", die, this.browsers.map(({ local }) => local.all.get([...local.all.keys()].find((key) => key.includes("outbox")) ?? "")).join(" | "));
    if (die < 3) server.publish("ann", { id: `e${++this.published}`, steps: 1 + Math.floor(this.random() * 3), targets: this.random() < 0.5 ? "all" : "active", priority: Math.floor(this.random() * 3) });
    else if (die < 10) this.act();
    else if (die < 11) server.loseNextConfirm();
    else if (die < 12) server.refuseNext("unavailable", true);
    else if (die < 13) server.cut();
    else if (die < 14) server.stop();
    else if (die < 16) server.start();
    else if (die < 17 && this.pages.length < 4) this.open();
    else if (die < 18) {
      this.leave(this.pick(["close", "crash", "client"] as const) ?? "close");
      // Another one goes while the next tab takes over.
      if (this.random() < 0.5) {
        await clock.pass(this.random() * 200);
        this.leave("close");
      }
    }
    else if (die < 19) {
      const tab = this.pick(this.pages)?.tab;
      if (this.random() < 0.3) tab?.focus();
      else tab?.look(this.random() < 0.5);
    }
    else if (die < 20) server.bye("draining", 1012, this.random() * 1_000);
    else if (die < 21) this.pick(this.pages)?.tab.online();
    else if (die < 22) {
      const page = this.pick(this.pages);
      page?.tab.hide();
      await clock.settle();
      page?.tab.back();
    } else if (die < 23) server.update("ann", `e${Math.ceil(this.random() * this.published)}`, ++this.edits);
    else await clock.pass(this.random() * 5_000);
    // What is done is kept before a tab can die of it.
    await clock.settle();
    if (this.isDouble) this.fail("a device had two connections");
  }

  /** The network is well again, Ann comes back on both devices: all that she did is recorded. */
  async end(): Promise<void> {
    const { server, clock } = this.world;
    server.start();
    server.endLosses();
    // An answer can only be lost with its connection.
    server.cut();
    for (const device of [0, 1]) this.open(device);
    const alive = this.pages;
    const isWell = ({ engage }: Page): boolean => engage.state.name === "open" && engage.pending === 0;
    await until(clock, () => alive.every(isWell), 300_000).catch(() => this.fail(JSON.stringify(alive.map(({ engage }) => [engage.device, engage.state, engage.pending]))));
    for (const [id, { step, isDismissed }] of this.did) {
      const one = server.delivery("ann", id);
      if (!one) this.fail(`${id} is unknown to the server`);
      const isOver = /^[cdew]/.test(one.state);
      if (isDismissed && !isOver) this.fail(`the dismissal of ${id} was lost: ${one.state}`);
      if (step === 0 && one.settleOn === "shown" && !isOver) this.fail(`that ${id} was shown was lost: ${one.state}`);
      if (!isOver && one.step < step) this.fail(`step ${step} of ${id} was lost: ${one.step}`);
    }
    for (const { id, payload } of alive.flatMap(({ engage }) => engage.deliveries)) {
      const one = server.delivery("ann", id);
      // What is settled stays on the screen as it was.
      if (one && !/^[cdew]/.test(one.state) && payload !== (one.engagement.payload ?? null)) this.fail(`${id} shows ${payload}, and is ${one.engagement.payload}`);
    }
    for (const { engage } of alive) await Promise.all([engage.close(), clock.pass(2_000)]);
  }
}

test("no ack is lost, nothing is shown again after its confirm, and edits reach the screen", async () => {
  const first = Number(process.env.SEED ?? 1);
  const count = process.env.SEED ? 1 : Number(process.env.SEEDS ?? 60);
  let [offers, confirms, acts, updates] = [0, 0, 0, 0];
  for (let seed = first; seed < first + count; seed++) {
    const walk = new Walk(seed, new World(seed * 7919).random);
    walk.open();
    for (let turn = 0; turn < 120; turn++) await walk.turn();
    await walk.end();
    offers += walk.offers;
    confirms += walk.confirms;
    acts += walk.did.size;
    updates += walk.updates;
  }
  assert.ok(offers > count * 3 && confirms > count * 3 && acts > count * 2 && updates > count / 3, `${offers} offers, ${confirms} confirms, ${updates} updates: this checked little`);
});
