// Drivers for the official server SDKs of Segment and RudderStack. Each driver sends a list of `[method, fields]`
// calls, waits for the SDK to flush, and rejects with the SDK's error.

import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { Socket } from "node:net";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import RudderAnalytics from "@rudderstack/rudder-sdk-node";
import { Analytics as SegmentAnalytics } from "@segment/analytics-node";

const run = promisify(execFile);
const HERE = import.meta.dirname;
const VENV = resolve(HERE, "../../..", process.env.CARGO_TARGET_DIR ?? "target", "analytics-sdks");
const PYTHON = join(VENV, "bin/python");

/** Makes this process fail any connection that is not to loopback, so that an SDK cannot reach its vendor's host. */
export function allowOnlyLoopback() {
  const connect = Socket.prototype.connect;
  Socket.prototype.connect = function (...args) {
    const [{ host }] = args.flat();
    if (host !== "127.0.0.1") throw new Error(`the SDK tried to reach ${host}`);
    return connect.apply(this, args);
  };
}

/** Installs the pinned Python SDKs into a virtual environment, unless it is up to date. */
export async function installPythonSdks() {
  const [requirements, marker] = [join(HERE, "requirements.txt"), join(VENV, ".installed")];
  const wanted = await readFile(requirements, "utf8");
  if (wanted === (await readFile(marker, "utf8").catch(() => null))) return;
  await run("python3", ["-m", "venv", "--clear", VENV]);
  await run(PYTHON, ["-m", "pip", "install", "--quiet", "--disable-pip-version-check", "-r", requirements]);
  await writeFile(marker, wanted);
}

/** Makes all calls, and waits for the callback of each. */
function callAll(client, calls) {
  const call = ([method, fields]) => new Promise((done, fail) => client[method](fields, (error) => (error ? fail(error) : done())));
  return Promise.all(calls.map(call));
}

async function segmentForNode({ url, writeKey, calls }) {
  const client = new SegmentAnalytics({ writeKey, host: url, flushAt: calls.length, httpRequestTimeout: 60_000 });
  // This SDK passes failures to listeners, and only sometimes to callbacks.
  const errors = [];
  client.on("error", (error) => errors.push(error.reason));
  await Promise.all([callAll(client, calls), client.closeAndFlush({ timeout: 60_000 })]);
  if (errors.length > 0) throw errors[0];
}

async function rudderStackForNode({ url, writeKey, calls }) {
  const client = new RudderAnalytics(writeKey, {
    dataPlaneUrl: url,
    flushAt: calls.length,
    maxQueueSize: 4 * 1024 * 1024,
    logLevel: "none",
    axiosConfig: { proxy: false },
    // Without a handler, a failed background flush is an unhandled rejection. The callbacks receive the error too.
    errorHandler: () => {},
  });
  await Promise.all([callAll(client, calls), client.flush()]);
}

function forPython(vendor) {
  return async (job) => {
    // An empty environment keeps proxy settings away from the SDK.
    const running = run(PYTHON, ["-B", join(HERE, "send.py")], { env: {}, timeout: 120_000 });
    running.child.stdin.end(JSON.stringify({ vendor, ...job }));
    await running;
  };
}

/** `gzip`: whether the SDK can compress. `largeBatches`: whether it can send about 4 MB in one request. */
export const SDKS = [
  { name: "Segment for Node", send: segmentForNode, gzip: false, largeBatches: true },
  { name: "RudderStack for Node", send: rudderStackForNode, gzip: true, largeBatches: true },
  { name: "Segment for Python", send: forPython("segment"), gzip: true, largeBatches: false },
  { name: "RudderStack for Python", send: forPython("rudderstack"), gzip: true, largeBatches: true },
];
