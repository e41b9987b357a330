/**
 * Virtual time for devices that sleep and have their own clocks.
 *
 * The client and the views read `Date.now()` and `performance.now()`, and set global timers. So the timeline replaces
 * those globals. It runs one event at a time, together with its microtasks, and the globals belong to that event's page.
 */
import { setImmediate } from "node:timers/promises";

/** A page, as far as time is concerned. */
export interface Process {
  /** False while its device sleeps, while it is frozen or cached, and after it has unloaded. */
  isRunning(): boolean;
  wallClock(): number;
  uptime(): number;
}

export interface Task {
  readonly process?: Process | undefined;
  /** While this returns false, the task waits. */
  isReady?(): boolean;
  run(): void;
}

export class Timeline {
  /** The true time, which is also the server's. */
  now = 1_700_000_000_000;
  /** Called after each event. */
  onEvent = (): void => {};
  private current: Process | undefined;
  private readonly queue: { readonly at: number; readonly task: Task }[] = [];
  private readonly blocked: Task[] = [];
  private readonly timers = new Set<number>();
  private timerCount = 0;

  schedule(delayMs: number, task: Task): void {
    const at = this.now + Math.ceil(Math.max(delayMs, 0));
    const index = this.queue.findIndex((other) => other.at > at);
    this.queue.splice(index < 0 ? this.queue.length : index, 0, { at, task });
  }

  after(delayMs: number, run: () => void): void {
    this.schedule(delayMs, { run });
  }

  /** Runs an event now. It may have ended the wait of other tasks. */
  async run<T>(process: Process | undefined, action: () => T): Promise<T> {
    this.current = process;
    const result = action();
    await setImmediate();
    this.onEvent();
    return result;
  }

  /** Call this when a waiting task may have become ready. */
  unblock(): void {
    for (const task of this.blocked.splice(0)) this.schedule(0, task);
  }

  async pass(durationMs: number): Promise<void> {
    const end = this.now + Math.round(durationMs);
    for (let next = this.queue[0]; next && next.at <= end; next = this.queue[0]) {
      const { at, task } = next;
      this.queue.shift();
      this.now = at;
      if (task.process?.isRunning() === false || task.isReady?.() === false) this.blocked.push(task);
      else await this.run(task.process, task.run);
    }
    this.now = end;
  }

  /** Runs `body` with the timeline's clocks and timers as the globals. */
  async control(body: () => Promise<void>): Promise<void> {
    const real = { setTimeout, clearTimeout, dateNow: Date.now, performanceNow: performance.now };
    Date.now = () => this.process().wallClock();
    performance.now = () => this.process().uptime();
    Object.assign(globalThis, {
      setTimeout: (run: () => void, delayMs = 0) => this.setTimer(run, delayMs),
      clearTimeout: (timer: number) => this.timers.delete(timer),
    });
    try {
      await body();
    } finally {
      Date.now = real.dateNow;
      performance.now = real.performanceNow;
      Object.assign(globalThis, { setTimeout: real.setTimeout, clearTimeout: real.clearTimeout });
    }
  }

  private process(): Process {
    return this.current ?? { isRunning: () => true, wallClock: () => this.now, uptime: () => this.now };
  }

  /** A timer counts uptime, so it pauses during a sleep. */
  private setTimer(run: () => void, delayMs: number): number {
    const timer = ++this.timerCount;
    const process = this.process();
    const dueAt = process.uptime() + delayMs;
    const fire = (): void => {
      if (!this.timers.has(timer)) return;
      if (process.uptime() < dueAt) this.schedule(dueAt - process.uptime(), { process, run: fire });
      else if (this.timers.delete(timer)) run();
    };
    this.timers.add(timer);
    this.schedule(delayMs, { process, run: fire });
    return timer;
  }
}
