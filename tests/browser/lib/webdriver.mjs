// Drives Debian's Firefox and WebKit over WebDriver, because Playwright needs its own patched builds of them.
// It implements the few Playwright methods that survey-device.mjs uses.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { clear, home, watch } from "./process.mjs";
import { until } from "./wait.mjs";

const START_MS = 60_000;

/** Each engine's driver command and capabilities. */
const ENGINES = {
  firefox: (port, folder) => ({
    command: ["geckodriver", `--port=${port}`, "--websocket-port=0", `--profile-root=${folder}`],
    capabilities: {
      "moz:firefoxOptions": {
        binary: process.env.FIREFOX ?? "/usr/bin/firefox-esr",
        args: ["-headless"],
        // The tests use only loopback addresses, so this disables all background requests.
        prefs: { "network.dns.disabled": true, "network.trr.mode": 5, "network.proxy.type": 0 },
      },
    },
  }),
  webkit: (port) => ({
    command: ["xvfb-run", "-a", "dbus-run-session", "--", "WebKitWebDriver", `--port=${port}`],
    capabilities: {},
  }),
};

/** Starts a browser with a new profile. All its pages share that profile, so only their origins isolate them. */
export async function openWebDriver(engine) {
  if (!ENGINES[engine]) throw new Error(`unknown engine "${engine}"; hint: set ENGINE to chromium, firefox or webkit`);
  const folder = home();
  const port = await unusedPort();
  const { command, capabilities } = ENGINES[engine](port, folder);
  const env = { PATH: process.env.PATH, HOME: folder, TMPDIR: folder, WEBKIT_DISABLE_COMPOSITING_MODE: "1" };
  // The driver leads a process group, so that one signal also ends the browser and its display.
  const driver = spawn(command[0], command.slice(1), { env, detached: true, stdio: "ignore" });
  await once(driver, "spawn");
  driver.unref();
  const watcher = watch(-driver.pid, folder);

  const url = `http://127.0.0.1:${port}`;
  const isListening = () => request(url, "GET", "/status").catch(() => false);
  await until(`${command.join(" ")} starts; hint: .ci/full engines installs it`, isListening, START_MS);
  const { sessionId } = await request(url, "POST", "/session", { capabilities: { alwaysMatch: capabilities } });
  const call = (method, path, body) => request(`${url}/session/${sessionId}`, method, path, body);
  const inWindow = serialize(call);
  const firstWindow = await call("GET", "/window");

  return {
    async newContext() {
      const pages = new Set();
      return {
        async newPage() {
          // A background tab would be hidden and throttled.
          const { handle } = await inWindow(firstWindow, "POST", "/window/new", { type: "window" });
          const page = createPage((...args) => inWindow(handle, ...args), () => pages.delete(page));
          pages.add(page);
          return page;
        },
        close: () => Promise.all([...pages].map((page) => page.close())),
      };
    },
    async close() {
      await call("DELETE", "");
      driver.ref();
      process.kill(-driver.pid, "SIGTERM");
      await once(driver, "exit");
      watcher.kill();
      clear(folder);
    },
  };
}

/** A session has one current window. Returns a function that runs one command at a time, each in its own window. */
function serialize(call) {
  let previous = Promise.resolve();
  let current;
  return (handle, ...command) => {
    const result = previous.then(async () => {
      if (handle !== current) await call("POST", "/window", { handle });
      current = handle;
      return call(...command);
    });
    previous = Promise.allSettled([result]);
    return result;
  };
}

function createPage(call, onClose) {
  const perform = (type, actions) => call("POST", "/actions", { actions: [{ type, id: type, actions }] });
  const evaluate = (run, ...args) => call("POST", "/execute/sync", { script: `return (${run})(...arguments)`, args });
  // WebKit's driver can return before the page's module scripts have run.
  const untilLoaded = () => until("the page has loaded", () => evaluate(() => document.readyState === "complete"));
  return {
    goto: (url) => call("POST", "/url", { url }).then(untilLoaded),
    goBack: () => call("POST", "/back", {}),
    reload: () => call("POST", "/refresh", {}).then(untilLoaded),
    evaluate,
    mouse: {
      click: (x, y) =>
        perform("pointer", [
          { type: "pointerMove", x, y },
          { type: "pointerDown", button: 0 },
          { type: "pointerUp", button: 0 },
        ]),
    },
    keyboard: {
      type: (text) => perform("key", [...text].flatMap((value) => ["keyDown", "keyUp"].map((type) => ({ type, value })))),
    },
    close() {
      onClose();
      return call("DELETE", "/window");
    },
  };
}

async function request(url, method, path, body) {
  const headers = { "content-type": "application/json" };
  const response = await fetch(url + path, { method, headers, body: JSON.stringify(body) });
  const { value } = await response.json();
  if (!response.ok) throw new Error(`WebDriver ${method} ${path}: ${value.error}: ${value.message}`);
  return value;
}

/** Unlike `freePort`, this does not reserve the port, because a driver may bind it without SO_REUSEADDR. */
async function unusedPort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  return port;
}
