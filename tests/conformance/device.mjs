// One installation of the client under test: its adapter process, its storage and its fault proxy.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { startFaultProxy } from "../browser/lib/fault-proxy.mjs";
import { until } from "../browser/lib/wait.mjs";

/** Detects a hang. It exceeds the longest backoff plus the time to detect a dead connection. */
export const DEADLINE_MS = 60_000;

export async function startDevice(command, nodeUrl) {
  return new Device(command, await startFaultProxy(nodeUrl));
}

class Device {
  /** The connection state that the adapter reported last. */
  state;
  /** The optional rules that the adapter can be tested for. */
  extensions = [];
  /** Every command and event, for the report of a failure. */
  log = [];
  #command;
  #folder = mkdtempSync(join(tmpdir(), "engage-conformance-"));
  #process;
  /** The events that no scenario has waited for yet. */
  #events = [];

  constructor(command, proxy) {
    this.#command = command;
    this.proxy = proxy;
    mkdirSync(join(this.#folder, "storage"));
  }

  /** Sets the token that the client gets the next time that it asks. */
  setToken(user, token) {
    writeFileSync(join(this.#folder, "token.new"), token);
    renameSync(join(this.#folder, "token.new"), join(this.#folder, user));
  }

  /** Signs a user in, and starts the process if it is not running. */
  async signIn(user) {
    if (!this.#process) this.#spawn();
    this.state = undefined;
    const files = { token_file: join(this.#folder, user), storage: join(this.#folder, "storage") };
    const done = await this.run("sign_in", { url: this.proxy.url, user, ...files });
    this.extensions = done.extensions ?? [];
  }

  /** Sends a command, and waits until the adapter has carried it out. */
  async run(command, fields = {}) {
    const line = JSON.stringify({ command, ...fields });
    this.log.push(`> ${line.slice(0, 300)}`);
    this.#process.stdin.write(`${line}\n`);
    return this.next("done");
  }

  /** Removes and returns the oldest event of a type. */
  next(type) {
    return this.#until(`the event ${type}`, () => {
      const index = this.#events.findIndex(({ event }) => event === type);
      return index >= 0 && this.#events.splice(index, 1)[0];
    });
  }

  /** Discards the events that no scenario has waited for. */
  clearEvents() {
    this.#events = [];
  }

  /** Asserts that the next view to open has this ID, and returns its event. */
  async expectShow(id) {
    const event = await this.next("show");
    assert.equal(event.id, id, `the client showed ${event.id} instead of ${id}`);
    return event;
  }

  waitForState(state) {
    return this.#until(`the state ${state}`, () => this.state === state);
  }

  async goOffline() {
    this.proxy.set("kill");
    await this.waitForState("offline");
  }

  /** Kills the process without warning. */
  async kill() {
    const child = this.#process;
    this.#process = undefined;
    if (child?.pid && child.exitCode === null && child.signalCode === null) {
      // The whole group, in case the command is a wrapper script.
      process.kill(-child.pid, "SIGKILL");
      await once(child, "close");
    }
    this.#events = [];
  }

  async remove() {
    await this.kill();
    await this.proxy.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #spawn() {
    const [program, ...args] = this.#command;
    const child = spawn(program, args, { detached: true });
    this.#process = child;
    for (const source of [child, child.stdin]) source.on("error", (error) => this.log.push(`! ${error.message}`));
    createInterface(child.stderr).on("line", (line) => this.log.push(`! ${line}`));
    createInterface(child.stdout).on("line", (line) => {
      this.log.push(`< ${line.slice(0, 300)}`);
      if (!line.startsWith("{")) return;
      const event = JSON.parse(line);
      if (event.event === "state") this.state = event.state;
      else this.#events.push(event);
    });
  }

  #until(description, check) {
    const checkWhileRunning = () => {
      const found = check();
      assert.ok(found || (this.#process.exitCode === null && this.#process.signalCode === null), `the adapter exited before ${description}`);
      return found;
    };
    return until(description, checkWhileRunning, DEADLINE_MS);
  }
}
