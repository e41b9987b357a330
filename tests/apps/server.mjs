// Runs an app's server in a temporary folder.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { promisify } from "node:util";
import { freePort } from "../browser/lib/ports.mjs";
import { clear, home, watch } from "../browser/lib/process.mjs";
import { until } from "../browser/lib/wait.mjs";

export const PASSWORD = "only-for-these-tests-1";

const START_DEADLINE_MS = 120_000;
const NOBODY = 65_534;

/** Reserves a port and a folder. The app's commands inherit no variables, and so no proxy. */
export async function prepareServer(variables) {
  const port = await freePort();
  const origin = `http://127.0.0.1:${port}`;
  const folder = home();
  const options = { cwd: folder, env: { PATH: process.env.PATH, HOME: folder, ...variables } };
  return {
    port,
    origin,
    folder,
    run: (command, args) => promisify(execFile)(command, args, options),

    /** Runs the later commands as `nobody` if the tests run as root. That user must be able to read the program. */
    async leaveRoot() {
      if (process.getuid() !== 0) return;
      await this.run("chown", ["-R", `${NOBODY}:${NOBODY}`, folder]);
      Object.assign(options, { uid: NOBODY, gid: NOBODY });
    },

    /** Starts the server, waits until it accepts requests, and returns a function that stops it. */
    async start(command, args) {
      const child = spawn(command, args, options);
      const watcher = watch(child.pid, folder);
      const exit = once(child, "exit");
      let log = "";
      for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (log += text));
      const isUp = () => fetch(origin, { redirect: "manual" }).then(Boolean, () => false);
      await until(() => `${command} listens; its log:\n${log}`, isUp, START_DEADLINE_MS);
      return async () => {
        child.kill("SIGKILL");
        await exit;
        watcher.kill("SIGKILL");
        clear(folder);
      };
    },
  };
}
