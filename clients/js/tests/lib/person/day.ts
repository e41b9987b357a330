/**
 * A random stretch of Ann's day with a laptop and a phone: what she does, what is published, and what goes wrong.
 */
import { dice } from "../clock.ts";
import { Device } from "./device.ts";
import { Oracle } from "./oracle.ts";
import { type Content, type Engagement, isOpen, Server } from "./server.ts";
import { Timeline } from "./timeline.ts";
import type { Response } from "./views.ts";
import { Witness } from "./witness.ts";

const TURNS = 120;
const PATHS = ["/", "/reports"];
const HOUR_MS = 3_600_000;
/** A shorter sleep need not be noticed. */
const SLEEP_MIN_MS = 5000;
const TICK_MS = 250;

type Move = readonly [weight: number, name: string, run: () => unknown];

export class Day {
  private readonly time = new Timeline();
  private readonly server = new Server(this.time);
  private readonly random: () => number;
  private readonly witnesses: readonly [Witness, Witness];
  private readonly oracle: Oracle;
  /** Scales the weight of faults, so that some days are calm enough for the strictest checks. */
  private readonly faultRate: number;
  /** The device in front of Ann. */
  private witness: Witness;
  private published = 0;

  constructor(
    seed: number,
    private readonly count: (situation: string) => void,
    private readonly log?: (line: string) => void,
  ) {
    this.random = dice(seed);
    const create = (name: string, layout: Device["layout"]): Witness => new Witness(new Device(name, layout, this.time, this.server, this.random));
    this.witnesses = [create("laptop", "slots"), create("phone", this.pick(["slots", "single"]))];
    this.witness = this.witnesses[0];
    this.oracle = new Oracle(this.time, this.server, this.witnesses, count);
    this.faultRate = this.pick([0.2, 1, 2]);
  }

  run(): Promise<void> {
    return this.time.control(async () => {
      this.watch();
      for (const witness of this.witnesses) {
        this.witness = witness;
        witness.device.clockAheadMs = this.pick([0, HOUR_MS, -HOUR_MS]);
        await this.load("/");
        await this.time.pass(1000);
      }
      for (let turn = 0; turn < TURNS; turn++) {
        await this.move();
        await this.time.pass(this.between(100, this.pick([700, 700, 3000, 8000])));
      }
      await this.finish();
    });
  }

  private get device(): Device {
    return this.witness.device;
  }

  private pick<T>(choices: readonly T[]): T {
    return choices[Math.floor(this.random() * choices.length)] as T;
  }

  private between(least: number, most: number): number {
    return Math.round(least + this.random() * (most - least));
  }

  private sometimes<T>(probability: number, value: T): T | undefined {
    return this.random() < probability ? value : undefined;
  }

  private note(text: string): void {
    this.log?.(`${((this.time.now % 100_000_000) / 1000).toFixed(3)} ${text}`);
  }

  /** Runs the oracle after each event, and at regular times. */
  private watch(): void {
    let screens = "";
    const describe = ({ device }: Witness): string => `${device.name}: [${device.page?.views.open().map(({ delivery }) => delivery.id) ?? ""}]`;
    this.time.onEvent = () => {
      const next = this.log ? this.witnesses.map(describe).join(" ") : "";
      if (next !== screens) this.note(next);
      screens = next;
      this.oracle.check();
    };
    const tick = (): void => this.time.after(TICK_MS, tick);
    tick();
  }

  private async move(): Promise<void> {
    const fault = this.faultRate;
    const moves: Move[] = [
      [10, "publish", () => this.publish()],
      [3, "notice", () => this.sendNotice()],
      [1, "withdrawal", () => this.server.end(`e${this.between(1, this.published)}`, "withdrawn")],
      [6, "other device", () => this.changeDevice()],
      [14, "response", () => this.respond()],
      [5, "typing", () => this.repeatInput("keydown")],
      [3, "tapping", () => this.repeatInput("pointerdown")],
      [2, "route change", () => this.changeRoute()],
      [2, "dialog", () => this.toggleDialog()],
      [4, "link", () => this.followLink()],
      [3, "back", () => this.goBack()],
      [2, "reload", () => this.reload(this.pick(this.witnesses))],
      [4, "app switch", () => this.switchApps()],
      [1, "release", () => this.release()],
      [1, "sign-out", () => this.signOut()],
      [1, "break", () => this.time.pass(this.between(10_000, 70_000))],
      [1, "deploy", () => this.server.drain()],
      [1, "clock change", () => this.setClock(this.pick(this.witnesses))],
      [2 * fault, "sleep", () => this.sleep()],
      [2 * fault, "network fault", () => this.breakNetwork(this.pick(this.witnesses))],
      [fault, "fault before a deadline", () => this.breakNetworkBeforeDeadline()],
    ];
    let rest = this.random() * moves.reduce((sum, [weight]) => sum + weight, 0);
    for (const [weight, name, run] of moves) {
      rest -= weight;
      if (rest >= 0) continue;
      this.note(`${name} (${this.device.name})`);
      this.count(name);
      await run();
      this.oracle.check();
      return;
    }
  }

  private publish(): void {
    const limitMs = this.between(3000, 40_000);
    const limit = this.pick([{ ttlMs: limitMs }, { windowMs: limitMs }]);
    if (this.random() < 0.3) {
      const kind = this.pick(["modal", "modal", "banner", "toast"] as const);
      this.send({ payload: { kind }, priority: 100, settleOn: kind === "modal" ? "completed" : "shown", ...limit });
    } else {
      const kind = this.pick(["toast", "toast", "banner", "modal", "survey", "survey"] as const);
      const payload = { kind, where: this.sometimes(0.2, this.pick(PATHS)), delay: this.sometimes(0.1, 3) };
      this.send({ payload, priority: this.pick([0, 0, 50]), settleOn: kind === "survey" ? "completed" : "shown", ...this.sometimes(0.6, limit) });
    }
  }

  private send(fields: Omit<Engagement, "id">): void {
    const engagement = { id: `e${++this.published}`, ...fields };
    this.note(JSON.stringify(engagement));
    this.server.publish(engagement);
  }

  private sendNotice(): void {
    const id = `n${this.oracle.notices.size}`;
    const payload: Content = { kind: "toast", where: this.sometimes(0.3, this.pick(PATHS)), delay: this.sometimes(0.2, 3) };
    this.oracle.notices.set(id, { payload, sentAt: this.time.now });
    this.note(`${id} ${JSON.stringify(payload)}`);
    this.server.notice(id, payload);
  }

  private async input(type: "keydown" | "pointerdown"): Promise<void> {
    this.witness.use();
    this.witness[type === "keydown" ? "lastKeyAt" : "lastTapAt"] = this.time.now;
    await this.device.input(type);
  }

  private async repeatInput(type: "keydown" | "pointerdown"): Promise<void> {
    for (let left = this.between(1, 15); left > 0; left--) {
      await this.input(type);
      if (this.random() < 0.05) this.publish();
      await this.time.pass(this.between(100, 800));
    }
  }

  private async respond(): Promise<void> {
    const view = this.pick([...this.witness.onScreen.keys()]);
    if (!view) return;
    await this.input("pointerdown");
    if (!view.isOpen || view.isLocked) return;
    const { id, payload } = view.delivery;
    const isSurvey = (payload as Content).kind === "survey";
    const response = this.pick<Response>(isSurvey ? ["type", "continue", "continue", "dismiss"] : ["continue", "dismiss"]);
    this.note(`${response} ${id}`);
    this.oracle.checkResponse(this.witness, view);
    if (isSurvey && response !== "dismiss") this.oracle.begun.add(id).add(view);
    await this.device.run(({ views }) => views.respond(view, response) && this.witness.answered.add(id));
  }

  private async clearScreen(responsesMax: number): Promise<void> {
    for (let left = responsesMax; left > 0 && this.witness.onScreen.size; left--) {
      await this.respond();
      await this.time.pass(1100);
    }
  }

  private changeRoute(): Promise<void> {
    return this.click((page) => {
      page.path = this.pick(PATHS);
    });
  }

  private toggleDialog(): Promise<void> {
    return this.click(({ views }) => {
      views.hasDialog = !views.hasDialog && this.random() < 0.5;
    });
  }

  private async click(effect: Parameters<Device["run"]>[0]): Promise<void> {
    await this.input("pointerdown");
    await this.device.run((page) => {
      effect(page);
      page.views.look();
    });
  }

  private async load(path: string): Promise<void> {
    this.witness.use();
    await this.device.load(path);
    await this.logTraffic(this.device);
  }

  private async logTraffic(device: Device): Promise<void> {
    if (!this.log) return;
    await device.run(({ engage }) => engage.on("message", ({ direction, message }) => this.note(`  ${device.name} ${direction} ${JSON.stringify(message)}`)));
  }

  private async unload(witness: Witness, isCached: boolean): Promise<void> {
    this.oracle.forgetPage(witness);
    await witness.device.unload(isCached);
    if (this.random() < 0.2) this.publish();
    await this.time.pass(this.between(50, 3000));
  }

  private async followLink(): Promise<void> {
    // A form's result is often published just before its page unloads.
    if (this.random() < 0.3) this.publish();
    await this.input("pointerdown");
    await this.time.pass(this.between(10, 600));
    await this.unload(this.witness, this.random() < 0.7);
    await this.load(this.pick(PATHS));
  }

  private async goBack(): Promise<void> {
    if (!this.device.cached) return;
    await this.unload(this.witness, false);
    this.count("page restored");
    this.witness.use();
    this.witness.resumedAt = this.time.now;
    await this.device.restore();
  }

  /** An app can reload a page that nobody uses. */
  private async reload(witness: Witness): Promise<void> {
    const { device } = witness;
    const path = device.page?.path;
    if (!device.isVisible()) return;
    await this.unload(witness, false);
    await device.load(path, "reload");
    await this.logTraffic(device);
  }

  private async switchApps(): Promise<void> {
    await this.device.hide(this.random() < 0.3);
    if (this.random() < 0.4) this.publish();
    await this.time.pass(this.between(200, this.pick([4500, 4500, 20_000])));
    await this.takeUp();
  }

  private async release(): Promise<void> {
    await this.device.run((page) => {
      page.isReleased = true;
      page.engage.setVisible(false);
    });
    await this.time.pass(this.between(500, 4000));
    this.witness.use();
    this.witness.resumedAt = this.time.now;
    this.witness.presentAt = 0;
    await this.device.run((page) => {
      page.isReleased = false;
      page.engage.setVisible("page");
    });
  }

  private async signOut(): Promise<void> {
    await this.input("pointerdown");
    await this.device.run((page) => {
      page.isReleased = true;
      void page.engage.close();
    });
    await this.time.pass(this.between(500, 3000));
    this.oracle.checkSignedOut(this.witness);
    this.witness.presentAt = 0;
    await this.unload(this.witness, false);
    await this.load("/");
  }

  /** Ann leaves her device visible, hidden or asleep, and turns to the other one. */
  private async changeDevice(): Promise<void> {
    const leaves = this.pick(["visible", "visible", "hidden", this.random() < this.faultRate ? "asleep" : "visible"]);
    this.note(`leaves it ${leaves}`);
    if (leaves === "hidden") await this.device.hide(this.random() < 0.3);
    if (leaves === "asleep") await this.fallAsleep();
    await this.time.pass(this.between(600, 3000));
    this.witness = this.witnesses[this.witness === this.witnesses[0] ? 1 : 0];
    await this.takeUp();
  }

  private async fallAsleep(): Promise<void> {
    const { socket } = this.device.network;
    this.device.sleep();
    this.oracle.check();
    // Data that is sent until then waits in the socket.
    if (this.random() < 0.7) this.time.after(this.between(0, 3000), () => socket?.die());
    if (this.random() < 0.5) this.publish();
    await this.time.pass(SLEEP_MIN_MS);
  }

  private async sleep(): Promise<void> {
    await this.fallAsleep();
    await this.time.pass(this.between(0, this.pick([5000, 90_000])));
    await this.takeUp();
  }

  private async takeUp(): Promise<void> {
    const { device, witness } = this;
    if (device.network.isAsleep) {
      this.note(`${device.name} wakes`);
      device.wake();
      witness.wokeAt = this.time.now;
      witness.resumedAt = this.time.now;
      this.oracle.check();
      await this.time.pass(this.pick([0, 0, 2000]));
      if (this.random() < 0.5) await this.respond();
    } else if (device.isVisible()) {
      await this.input("pointerdown");
    } else {
      this.note(`${device.name} becomes visible`);
      witness.use();
      witness.resumedAt = this.time.now;
      await device.show();
    }
  }

  private async setClock(witness: Witness): Promise<void> {
    // A step back during a sleep, or right beside one, only looks like a shorter sleep.
    if (witness.device.network.isAsleep || this.time.now - witness.wokeAt < 2000) return;
    const changeMs = this.pick([-HOUR_MS, -20_000, 20_000, HOUR_MS]);
    this.note(`the ${witness.device.name}'s clock changes by ${changeMs} ms`);
    witness.device.clockAheadMs += changeMs;
    witness.clockChangedAt = this.time.now;
    if (changeMs > 0) witness.clockAdvancedAt = this.time.now;
    await this.time.pass(1100);
  }

  private breakNetwork({ device: { name, network } }: Witness): void {
    if (network.state !== "up") return;
    const state = this.pick(["stalled", "down"] as const);
    const durationMs = this.between(1000, state === "down" ? 60_000 : 15_000);
    this.note(`the ${name}'s network is ${state} for ${durationMs} ms`);
    this.count(`network ${state}`);
    network.set(state);
    this.time.after(durationMs, () => network.set("up"));
  }

  /** The client must then end views itself. By chance alone, that would rarely meet a clock change or a waiting view. */
  private async breakNetworkBeforeDeadline(): Promise<void> {
    await this.clearScreen(4);
    this.send({ payload: { kind: "toast" }, settleOn: "shown", ttlMs: this.between(2000, 6000) });
    this.send({ payload: { kind: "banner", delay: 3 }, settleOn: "shown", windowMs: this.between(2000, 4000) });
    await this.time.pass(this.between(200, 1500));
    this.breakNetwork(this.witness);
    if (this.random() < 0.5) await this.setClock(this.witness);
  }

  /** The faults end, and Ann closes every view on every page of one device. */
  private async finish(): Promise<void> {
    this.note("finish");
    for (const { device } of this.witnesses) {
      device.network.set("up");
      if (device !== this.device && device.isVisible()) await device.hide();
    }
    const isLeft = (): boolean => [...this.server.deliveries.values()].some(isOpen);
    for (let round = 0; round < 20 && isLeft(); round++) {
      await this.unload(this.witness, false);
      await this.load(PATHS[round % PATHS.length] as string);
      await this.time.pass(4000);
      await this.clearScreen(50);
    }
    this.oracle.checkNothingLost();
  }
}
