// The production build of clients/js/examples/nextjs, with a real node. Start it with tests/nextjs/run.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { after, before, test } from "node:test";
import { complaints, openBrowser } from "../browser/lib/browser.mjs";
import { button, field, link, region } from "../browser/lib/console.mjs";
import { startNode } from "../browser/lib/node.mjs";
import { freePort } from "../browser/lib/ports.mjs";
import { binary } from "../browser/lib/process.mjs";
import { ADMIN_KEY, SECRET } from "../browser/lib/tokens.mjs";
import { until } from "../browser/lib/wait.mjs";
import { runJourney } from "../recipes/journey.mjs";

const FOLDER = process.env.NEXTJS_APP;
assert.ok(FOLDER, "NEXTJS_APP is not set; hint: run tests/nextjs/run");

const servers = [];
let browser;
let node;
let app;

before(async () => {
  browser = await openBrowser();
  node = await startNode();
  campaignCommand("apply", `${FOLDER}/campaigns`);
  app = await startApp(SECRET);
});

after(async () => {
  for (const server of servers) server.kill("SIGKILL");
  await Promise.all([browser?.close(), node?.remove()]);
});

function campaignCommand(...args) {
  const options = { encoding: "utf8", stdio: "pipe", env: { ENGAGE_API_KEY: ADMIN_KEY } };
  return execFileSync(binary(), ["campaign", ...args, "--url", node.url], options);
}

async function startApp(secret) {
  const port = await freePort();
  const args = ["node_modules/.bin/next", "start", "--hostname", "127.0.0.1", "--port", port];
  const env = { NEXT_TELEMETRY_DISABLED: "1", ENGAGE_URL: node.url, ENGAGE_JWT_SECRET: secret };
  const server = spawn(process.execPath, args, { cwd: FOLDER, env, stdio: ["ignore", "ignore", "pipe"] });
  servers.push(server);
  const started = { url: `http://127.0.0.1:${port}`, log: "" };
  server.stderr.on("data", (chunk) => {
    started.log += chunk;
  });
  await until(
    () => `Next.js serves the app; its log:\n${started.log}`,
    () => fetch(started.url).then((response) => response.ok, () => false),
  );
  return started;
}

/** Runs `steps` on a new device. Fails on a second page load, and on any error, including CSP and hydration errors. */
async function withApp(steps, user) {
  const context = await browser.newContext({ reducedMotion: "reduce" });
  if (user) await context.addCookies([{ name: "example-user", value: user, url: app.url }]);
  const page = await context.newPage();
  const faults = complaints(page);
  await page.addInitScript(() => {
    addEventListener("securitypolicyviolation", (event) => console.error(`CSP: ${event.violatedDirective}`));
  });
  try {
    const response = await page.goto(app.url);
    assert.match(response.headers()["content-security-policy"], /script-src 'nonce-[^']+' 'strict-dynamic';/);
    assert.doesNotMatch(response.headers()["content-security-policy"], /unsafe/);
    page.on("request", (request) => request.isNavigationRequest() && faults.push(`page load: ${request.url()}`));
    // Next.js adds this element after hydration. Until then, a form loads a new page.
    await page.locator("next-route-announcer").waitFor({ state: "attached" });
    await steps(page);
  } catch (error) {
    faults.push(error);
  }
  await context.close();
  assert.deepEqual(faults, []);
}

const heading = (page, name) => page.getByRole("heading", { name, exact: true });
const checklist = (page) => region(page, "Get started");
const feedbackField = (page) => page.getByRole("textbox", { name: "What should we improve?" });

async function signIn(page, user) {
  await field(page, "User ID").fill(user);
  await button(page, "Sign in").click();
  // React resets the form when it commits the new render.
  await until("the form is reset", async () => (await field(page, "User ID").inputValue()) === "");
  await heading(page, `Hello, ${user}`).waitFor();
}

async function typeFeedback(page, text) {
  // An unticked item shows that this user's views have loaded.
  await button(checklist(page), "Send feedback").waitFor();
  await button(page, "Feedback").click();
  assert.equal(await feedbackField(page).inputValue(), "");
  await feedbackField(page).fill(text);
}

/** Sends the open survey, and returns the users under whom `text` is stored. */
async function sendFeedback(page, text) {
  await button(page, "Send").click();
  return until(`"${text}" is stored`, () => {
    const lines = campaignCommand("responses", "feedback", "--json").split("\n");
    const users = lines.filter((line) => line.includes(text)).map((line) => JSON.parse(line).user);
    return users.length > 0 && users;
  });
}

test("the app passes the journey of all recipes", () => withApp((page) => runJourney(page, node.api)));

test("typed text survives a render of the layout and a navigation", () =>
  withApp(async (page) => {
    await typeFeedback(page, "Half a thought");
    const original = await feedbackField(page).elementHandle();
    await signIn(page, "ann");
    await link(page, "Reports").click();
    await heading(page, "Reports").waitFor();
    assert.ok(await original.evaluate((element) => element.isConnected), "the view was removed");
    assert.deepEqual(await sendFeedback(page, "Half a thought"), ["ann"]);
  }, "ann"));

test("feedback is stored under the current user after a switch", () =>
  withApp(async (page) => {
    await signIn(page, "bob");
    await typeFeedback(page, "Never sent");
    await button(page, "Sign out").click();
    await heading(page, "Signed out").waitFor();
    await feedbackField(page).waitFor({ state: "detached" });
    await page.getByText("Export a report").waitFor({ state: "detached" });
    // The second switch has no sign-out before it.
    for (const user of ["cleo", "dan"]) {
      await signIn(page, user);
      await typeFeedback(page, `Written by ${user}`);
      assert.deepEqual(await sendFeedback(page, `Written by ${user}`), [user]);
    }
  }));

test("the checklist navigates with the router, and useTrack() ticks its item", () =>
  withApp(async (page) => {
    await signIn(page, "eve");
    await link(page, "Export a report").click();
    await heading(page, "Reports").waitFor();
    await button(page, "Export").click();
    await link(page, "Done Export a report").waitFor();
    await until("the tick is stored", async () => (await node.api.delivery("eve", "get-started")).data?.export);
    await page.goBack();
    await heading(page, "Hello, eve").waitFor();
    await button(page, "Send feedback").click();
    await feedbackField(page).fill("From the checklist");
    assert.deepEqual(await sendFeedback(page, "From the checklist"), ["eve"]);
    await until("it is completed", async () => (await node.api.delivery("eve", "get-started")).state === "completed");
  }));

test("the token route needs a session, and is never cached", async () => {
  for (const [cookie, status] of [["", 401], ["example-user=ann", 200]]) {
    const response = await fetch(`${app.url}/api/engage-token`, { headers: { cookie } });
    assert.deepEqual([response.status, response.headers.get("cache-control")], [status, "no-store"]);
  }
});

test("a missing or empty secret is an error that names the variable", async () => {
  for (const secret of [undefined, ""]) {
    const broken = await startApp(secret);
    const response = await fetch(`${broken.url}/api/engage-token`, { headers: { cookie: "example-user=ann" } });
    assert.equal(response.status, 500);
    await until("the error is logged", () => broken.log.includes("ENGAGE_JWT_SECRET is not set"));
  }
});
