// The tutorial's path, from the login link on a terminal to an answer in the reader's own app.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Api } from "./lib/api.mjs";
import { openBrowser } from "./lib/browser.mjs";
import { button, checkPage, expectText, link, openConsole, region } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { freePort } from "./lib/ports.mjs";
import { BUNDLES, binary, clear, home, watch } from "./lib/process.mjs";
import { ADMIN_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

/** @typedef {import("node:test").TestContext} TestContext */
/** @typedef {{ url: string, folder: string, output: () => string, stop: () => Promise<void> }} NewNode */

const MANUAL_URL = "https://manual.invalid/engage/";

/** @type {Awaited<ReturnType<typeof openBrowser>>} */
let browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser.close());

/**
 * Starts a node that logs every request. With `terminal`, `script` gives it a pseudo-terminal.
 * @param {TestContext} t
 * @param {{ terminal: boolean, variables?: Record<string, string> }} options
 * @returns {Promise<NewNode>}
 */
async function serve(t, { terminal, variables }) {
  const folder = home();
  const address = `127.0.0.1:${await freePort()}`;
  const env = {
    ...BUNDLES,
    ENGAGE: binary(),
    ENGAGE_HTTP__LISTEN: address,
    ENGAGE_HTTP__ACCESS_LOG: "all",
    ENGAGE_CLUSTER__LISTEN: `127.0.0.1:${await freePort()}`,
    ENGAGE_CLUSTER__SHARDS: "2",
    ENGAGE_LIMITS__DRAIN_SPREAD: "300ms",
    ...variables,
  };
  const [program, ...args] = terminal ? ["script", "-qfc", 'exec "$ENGAGE" serve', "/dev/null"] : [binary(), "serve"];
  const child = spawn(program, args, { cwd: folder, env });
  const closed = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (output += chunk));
  const pid = Number(await until("the node serves", () => /; pid (\d+)\s/.exec(output)?.[1]));
  const watcher = watch(pid, folder);
  let isStopped = false;
  /** @returns {Promise<void>} */
  async function stop() {
    if (!isStopped) process.kill(pid, "SIGTERM");
    isStopped = true;
    await closed;
    watcher.kill("SIGKILL");
  }
  t.after(() => stop().then(() => clear(folder)));
  // The node writes this file after its startup messages and before it handles a signal.
  await until("the node has started", () => readFile(join(folder, "data/pid")).catch(() => null));
  return { url: `http://${address}`, folder, output: () => output, stop };
}

/**
 * Runs the tutorial's example app, and returns its URL.
 * @param {TestContext} t
 * @param {NewNode} node
 * @returns {Promise<string>}
 */
async function startExampleApp(t, node) {
  const tutorial = await readFile(new URL("../../docs/guides/tutorial.md", import.meta.url), "utf8");
  const [, source = "", command = ""] = /```js\n(.*?)```.*?```sh\n(.*?)```/s.exec(tutorial) ?? [];
  const port = await freePort();
  const adapted = source.replace("http://127.0.0.1:7400", node.url).replace("8000", String(port));
  await writeFile(join(node.folder, "app.mjs"), adapted);
  const app = spawn("bash", ["-c", command.replace(" node ", " exec node ")], { cwd: node.folder, stdio: "inherit" });
  t.after(() => app.kill("SIGKILL"));
  const url = `http://127.0.0.1:${port}`;
  await until("the app listens", () => fetch(url).catch(() => null));
  return url;
}

/**
 * @param {import("playwright-core").Page} page
 * @param {string} comment
 * @returns {Promise<void>}
 */
async function answerSurvey(page, comment) {
  await page.getByRole("radio", { name: "9" }).check();
  await button(page, "Next").click();
  await page.getByRole("textbox").fill(comment);
  await button(page, "Send").click();
}

test("the tutorial leads from the login link to a first answer", async (t) => {
  const node = await serve(t, { terminal: true });
  const [printed, secret] = await until("the link is printed", () => /http\S+#login=(\w+)(?=\s)/.exec(node.output()));
  assert.equal(printed, `${node.url}/console#login=${secret}`);
  assert.equal((await new Api(node.url, secret).call("GET", "/v1/key")).status, 401, "the secret is not an API key");

  const page = await openConsole(t, browser, node, { path: `login=${secret}`, key: null });
  await link(page, "Open the sample page").waitFor();
  assert.equal(page.url(), `${node.url}/console#/campaigns`);
  assert.equal(await link(page, "Manual").count(), 0);

  await page.getByRole("link", { name: /^NPS survey/ }).click();
  await link(page, "Review").click();
  await button(page, "Launch").click();
  await page.getByText("Waiting for the first user").waitFor();
  await link(page, "Open the sample page").click();
  await expectText(page.getByRole("main"), "Connected as engage-sample-user");
  await page.getByRole("radio").first().waitFor();
  await checkPage(page, "sample");
  await answerSurvey(page, "From the sample page");
  await expectText(region(page, "Results"), "1 completed");
  await link(region(page, "Results"), "NPS survey").click();
  await link(page, "Responses").click();
  await expectText(region(page, "Responses"), "From the sample page");

  await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Sample page" }).click();
  await button(page, "Reset the sample user").click();
  await page.getByRole("radio").first().waitFor();
  await link(region(page, "Results"), "NPS survey").click();
  await link(page, "Responses").click();
  const app = await page.context().newPage();
  await app.goto(await startExampleApp(t, node));
  await answerSurvey(app, "From the app");
  await page.bringToFront();
  await expectText(region(page, "Responses"), "From the app");
  assert.doesNotMatch(await region(page, "Responses").innerText(), /From the sample page/);

  const second = await openConsole(t, browser, node, { key: null });
  await second.getByLabel("API key").waitFor();
  await second.goto(printed);
  await second.getByText("already used or has expired").waitFor();
  await node.stop();
  assert.match(node.output(), /#login=.*first start.*new cluster/s);
  assert.match(node.output(), /\/session/);
  assert.equal(node.output().split(secret).length - 1, 1, "no log line has the secret");
});

test("no link is printed to a pipe, or for a configured API key", async (t) => {
  const variables = { ENGAGE_AUTH__API_KEYS: `admin:${ADMIN_KEY}:admin` };
  for (const options of [{ terminal: false }, { terminal: true, variables }]) {
    const node = await serve(t, options);
    await node.stop();
    assert.match(node.output(), /first start.*engage has stopped/s);
    assert.doesNotMatch(node.output(), /login=/);
    assert.equal(node.output().includes("disables the generated admin key"), Boolean(options.variables));
  }
});

test("a sample token works only for the sample user, and editors get only the manual's link", async (t) => {
  // The token does not depend on the rules for the app's own tokens.
  const node = await startNode({ settings: { "auth.issuer": "https://id.invalid", "http.manual_url": MANUAL_URL } });
  t.after(() => node.remove());
  const { token } = (await node.api.call("POST", "/v1/sample-token")).body;
  const [header, payload, signature] = token.split(".");
  const claims = JSON.parse(Buffer.from(payload, "base64url").toString());
  assert.deepEqual([claims.sub, claims.exp - claims.iat], ["engage-sample-user", 600]);
  const forAnn = [header, Buffer.from(JSON.stringify({ ...claims, sub: "ann" })).toString("base64url"), signature];
  const body = { device: "laptop", messages: [{ type: "dismiss", id: "none", window: "1" }] };
  assert.equal((await new Api(node.url, token).call("POST", "/v1/messages", { body })).status, 200);
  assert.equal((await new Api(node.url, forAnn.join(".")).call("POST", "/v1/messages", { body })).status, 401);
  assert.equal((await new Api(node.url, token).call("GET", "/v1/key")).status, 401);

  const page = await openConsole(t, browser, node);
  assert.equal(await link(page, "Manual").getAttribute("href"), MANUAL_URL);
  await region(page, "Install Engage").waitFor();
  assert.equal(await link(page, "Open the sample page").count(), 0);
});
