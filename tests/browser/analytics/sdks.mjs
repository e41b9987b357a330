// Drivers for the official server SDKs of Segment and RudderStack. Each driver sends a list of `[method, fields]`
// calls, waits for the SDK to flush, and rejects with the SDK's error.

import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { Socket } from "node:net";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import RudderAnalytics from "@rudderstack/rudder-sdk-node";
import { Analytics as SegmentAnalytics } from "@segment/analytics-node";
import LegacyAnalytics from "analytics-node";
import RudderAnalytics2 from "rudderstack-2.1.11";
import { Analytics as SegmentAnalytics1 } from "segment-1.3.0";
import { Analytics as SegmentAnalytics2 } from "segment-2.3.0";
import { Analytics as SegmentAnalytics3 } from "segment-3.0.0";

const run = promisify(execFile);
const HERE = import.meta.dirname;
const VENV = resolve(HERE, "../../..", process.env.CARGO_TARGET_DIR ?? "target", "analytics-sdks");
const PYTHON = join(VENV, "bin/python");
/** The older Python SDKs and their modules. Each has its own folder, and shares the dependencies of the current ones. */
const OLDER_PYTHON_SDKS = {
  "analytics-python==1.4.post1": "analytics",
  "segment-analytics-python==2.2.3": "segment.analytics",
  "segment-analytics-python==2.3.6": "segment.analytics",
};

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
  const wanted = (await readFile(requirements, "utf8")) + Object.keys(OLDER_PYTHON_SDKS);
  if (wanted === (await readFile(marker, "utf8").catch(() => null))) return;
  await run("python3", ["-m", "venv", "--clear", VENV]);
  const install = (...args) => run(PYTHON, ["-m", "pip", "install", "--quiet", "--disable-pip-version-check", ...args]);
  await install("-r", requirements);
  for (const name of Object.keys(OLDER_PYTHON_SDKS)) await install("--no-deps", "--target", join(VENV, name), name);
  await writeFile(marker, wanted);
}

/** Makes all calls, and waits for the callback of each. */
function callAll(client, calls) {
  const call = ([method, fields]) => new Promise((done, fail) => client[method](fields, (error) => (error ? fail(error) : done())));
  return Promise.all(calls.map(call));
}

async function segmentForNode({ url, writeKey, calls }, Client = SegmentAnalytics) {
  const client = new Client({ writeKey, host: url, flushAt: calls.length, httpRequestTimeout: 60_000 });
  // This SDK passes failures to listeners, and only sometimes to callbacks.
  const errors = [];
  client.on("error", (error) => errors.push(error.reason));
  await Promise.all([callAll(client, calls), client.closeAndFlush({ timeout: 60_000 })]);
  if (errors.length > 0) throw errors[0];
}

async function rudderStackForNode({ url, writeKey, calls }, Client = RudderAnalytics) {
  const client = new Client(writeKey, {
    // Segment's first SDK, from which this one derives, takes `host`.
    host: url,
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

function forPython(module, env = {}) {
  return async (job) => {
    // Not inheriting the environment keeps proxy settings away from the SDK.
    const running = run(PYTHON, ["-B", join(HERE, "send.py")], { env, timeout: 120_000 });
    running.child.stdin.end(JSON.stringify({ module, ...job }));
    await running;
  };
}

/** `gzip`: whether the SDK can compress. `largeBatches`: whether it can send about 4 MB in one request. */
export const SDKS = [
  { name: "Segment for Node", send: segmentForNode, gzip: false, largeBatches: true },
  { name: "RudderStack for Node", send: rudderStackForNode, gzip: true, largeBatches: true },
  { name: "Segment for Python", send: forPython("segment.analytics"), gzip: true, largeBatches: false },
  { name: "RudderStack for Python", send: forPython("rudderstack.analytics"), gzip: true, largeBatches: true },
];

/** Older versions. Segment's 2.3.0 and 3.0.0 for Node, and 2.3.6 for Python, send the key only in the body. */
export const OLDER_SDKS = [
  { name: "analytics-node 6.2.0", send: (job) => rudderStackForNode(job, LegacyAnalytics) },
  { name: "Segment for Node 1.3.0", send: (job) => segmentForNode(job, SegmentAnalytics1) },
  { name: "Segment for Node 2.3.0", send: (job) => segmentForNode(job, SegmentAnalytics2) },
  { name: "Segment for Node 3.0.0", send: (job) => segmentForNode(job, SegmentAnalytics3) },
  { name: "RudderStack for Node 2.1.11", send: (job) => rudderStackForNode(job, RudderAnalytics2) },
  ...Object.entries(OLDER_PYTHON_SDKS).map(([name, module]) => ({ name, send: forPython(module, { PYTHONPATH: join(VENV, name) }) })),
];
