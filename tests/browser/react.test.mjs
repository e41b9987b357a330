// `<Engage>` in a React app: rendered on a server, taken over by the page in StrictMode, with a real node behind. React and the bundler are those of clients/js.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { after, afterEach, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { openBrowser } from "./lib/browser.mjs";
import { startNode } from "./lib/node.mjs";
import { startSite } from "./lib/site.mjs";
import { token } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const CLIENT = fileURLToPath(new URL("../../clients/js/", import.meta.url));
const ofClient = createRequire(`${CLIENT}package.json`);

// Signing in and out is a change of state, as in an app that loads no new page for it.
const APP = `
import { StrictMode, useState } from "react";
import { Engage, useEngageState } from "@engage/client/react";
const State = () => <output>{useEngageState().name}</output>;
const Product = ({ url, first }) => {
  const [user, setUser] = useState(first);
  const [renders, setRenders] = useState(0);
  const navigate = (url) => history.pushState(null, "", url + "?renders=" + renders);
  const other = renders ? ({ id }) => (document.title = id) : undefined;
  const getToken = () => fetch("/engage-token?user=" + user).then((answer) => answer.text());
  const signIn = (event) => (event.preventDefault(), setUser(new FormData(event.target).get("name") || null));
  return (
    <Engage user={user} url={url} getToken={getToken} views={{ navigate, other }}>
      <h1>{user ? "Hello, " + user : "Signed out"}</h1>
      <State />
      <button onClick={() => setRenders(renders + 1)}>Renders: {renders}</button>
      <button data-engage-request="feedback">Feedback</button>
      <form onSubmit={signIn}><input name="name" aria-label="Name" /><button>Go on</button></form>
    </Engage>
  );
};
export const App = (props) => <StrictMode><Product {...props} /></StrictMode>;
`;
const IN_PAGE = `
import { createRoot, hydrateRoot } from "react-dom/client";
import { App } from "app";
const root = document.getElementById("root");
const app = <App {...JSON.parse(root.dataset.props)} />;
if (root.firstChild) hydrateRoot(root, app);
else createRoot(root).render(app);
`;
const ON_SERVER = `
import { renderToString } from "react-dom/server";
import { App } from "app";
export const render = (props) => renderToString(<App {...props} />);
`;

const SURVEY = { kind: "survey", title: "One question", questions: [{ id: "nps", type: "rating", score: "nps", title: "Would you recommend us?" }], thanks: "Thank you!" };

let browser, site, node, render;
let pages = [];
let users = 0;

before(async () => {
  if (!existsSync(`${CLIENT}node_modules`) || !existsSync(`${CLIENT}dist/react.js`)) throw new Error("the JavaScript client is not built; hint: (cd clients/js && npm ci && npm run build)");
  const script = await bundled(IN_PAGE, { format: "esm", platform: "browser" });
  const module = { exports: {} };
  new Function("module", "require", await bundled(ON_SERVER, { format: "cjs", platform: "node", packages: "external" }))(module, ofClient);
  render = module.exports.render;
  const asked = (request) => new URL(request.url, "http://site").searchParams;
  const pages = {
    "/": (request) => document(asked(request).get("user"), asked(request).has("rendered")),
    "/app.js": script,
    "/engage-token": (request) => token(asked(request).get("user")),
    "/favicon.ico": { type: "image/svg+xml", body: "<svg xmlns='http://www.w3.org/2000/svg'/>" },
  };
  [browser, site] = await Promise.all([openBrowser(), startSite({ pages })]);
  node = await startNode({ origins: [site.origin] });
});

afterEach(async () => {
  const faults = pages.flatMap((page) => page.faults);
  await Promise.all(pages.map((page) => page.context().close()));
  pages = [];
  assert.deepEqual(faults, []);
});

after(async () => {
  await Promise.all([browser?.close(), node?.remove(), site?.close()]);
});

for (const isRendered of [false, true]) {
  test(`a survey is drawn once, answered, and not offered again${isRendered ? ", where a server rendered the app first" : ""}`, async () => {
    const user = person();
    await node.api.publish(user, { id: "nps", payload: SURVEY, steps: 1 });
    const page = await open(user, { isRendered });
    await page.getByRole("radio", { name: "9" }).waitFor();
    assert.deepEqual([await panels(page).count(), await page.locator("engage-view .status").count()], [1, 1], "one survey, by one set of views");
    assert.equal((await node.api.devices(user)).length, 1);
    await page.getByRole("radio", { name: "9" }).check();
    await page.getByRole("button", { name: "Send" }).click();
    await page.getByRole("heading", { name: "Thank you!" }).waitFor();
    await until("the node has the answer", async () => (await node.api.delivery(user, "nps")).state === "completed");
    const { data, timeline } = await node.api.delivery(user, "nps");
    assert.equal(data.nps, 9);
    assert.equal(timeline.filter(({ outcome }) => outcome === "offered").length, 1);
    await page.reload();
    await node.api.publish(user, { id: "after", payload: { kind: "toast", title: "After" } });
    await page.getByRole("region", { name: "After" }).waitFor();
    assert.equal(await panels(page).count(), 1, "the survey is over");
  });
}

test("a capped custom payload is deferred until the app passes `other`", async (t) => {
  const user = person();
  await node.api.call("PUT", "/v1/settings", { body: { cap: { max: 1, per: "1d" } } });
  await node.api.call("PUT", "/v1/campaigns/custom", { body: { engagement: { payload: {} }, audience: "everyone" } });
  t.after(() => Promise.all([node.api.call("DELETE", "/v1/campaigns/custom"), node.api.call("PUT", "/v1/settings", { body: {} })]));
  const page = await open(user);
  await node.api.publish(user, { id: "hello", payload: { kind: "toast", title: "Hello" } });
  await page.getByRole("region", { name: "Hello" }).waitFor();
  await until("the offer is deferred", async () => (await node.api.delivery(user, "custom"))?.waits?.for === "app");
  await page.getByRole("button", { name: "Renders" }).click();
  await page.waitForFunction(() => document.title === "custom");
});

test("who signs out is shown nothing more, and who signs in then is shown what is theirs", async () => {
  const [ann, bea] = [person(), person()];
  for (const user of [ann, bea]) await node.api.publish(user, { id: "hello", payload: { kind: "toast", title: `For ${user}`, buttons: [{ text: "Fine" }] }, settle_on: "completed" });
  const page = await open(ann);
  const toast = (user) => page.getByRole("region", { name: `For ${user}` });
  await toast(ann).waitFor();
  await signIn(page, "");
  await toast(ann).waitFor({ state: "detached" });
  await until("the node knows that nobody is there", async () => (await node.api.devices(ann)).length === 0);
  await signIn(page, bea);
  await toast(bea).waitFor();
  assert.equal(await panels(page).count(), 1);
  // At once, without signing out between.
  await signIn(page, ann);
  await toast(ann).waitFor();
  await toast(bea).waitFor({ state: "detached" });
  await toast(ann).getByRole("button", { name: "Fine" }).click();
  await until("it is answered", async () => (await node.api.delivery(ann, "hello")).state === "completed");
  assert.notEqual((await node.api.delivery(bea, "hello")).state, "completed");
});

test("repeated renders keep the views, typed text and connection, and update navigate", async () => {
  const user = person();
  const questions = [{ id: "idea", type: "text", title: "Any ideas?" }];
  await node.api.publish(user, { id: "idea", payload: { kind: "survey", questions }, settle_on: "completed" });
  const page = await open(user);
  const field = await page.getByRole("textbox", { name: "Any ideas?" }).elementHandle();
  await field.fill("Dark mode");
  const tokens = site.asked.get("/engage-token");
  for (let count = 0; count < 5; count++) await page.getByRole("button", { name: `Renders: ${count}` }).click();
  const buttons = [{ text: "Read", href: "/news" }];
  await node.api.publish(user, { id: "news", payload: { kind: "banner", title: "News", buttons } });
  await page.getByRole("region", { name: "News" }).waitFor();
  assert.deepEqual(await field.evaluate(({ isConnected, value }) => [isConnected, value]), [true, "Dark mode"]);
  assert.deepEqual([await page.innerText("output"), site.asked.get("/engage-token")], ["open", tokens]);
  await page.getByRole("link", { name: "Read" }).click();
  await page.waitForURL("**/news?renders=5");
});

test("a request button has a visible result while the user is null", async () => {
  const page = await open(person());
  await page.locator("engage-view .status").waitFor({ state: "attached" });
  await signIn(page, "");
  await page.getByRole("button", { name: "Feedback" }).click();
  await panels(page).waitFor();
});

function person() {
  return `react-${++users}-${process.pid}`;
}

/** All that the ready-made views show. */
const panels = (page) => page.locator("engage-view .panel");

async function signIn(page, name) {
  await page.getByRole("textbox", { name: "Name" }).fill(name);
  await page.getByRole("button", { name: "Go on" }).click();
}

/** The app in a page of its own, signed in. React's warnings are faults, too. */
async function open(user, { isRendered = false } = {}) {
  const page = await (await browser.newContext()).newPage();
  pages.push(page);
  page.faults = [];
  page.on("pageerror", (error) => page.faults.push(String(error.stack ?? error)));
  page.on("console", (message) => ["error", "warning"].includes(message.type()) && page.faults.push(message.text()));
  await page.goto(`${site.origin}/?user=${user}${isRendered ? "&rendered" : ""}`);
  await page.locator("output", { hasText: "open" }).waitFor();
  return page;
}

function document(user, isRendered) {
  const props = { url: node.url, first: user };
  return `<!doctype html><html lang="en"><meta charset="utf-8"><title>A product</title><div id="root" data-props='${JSON.stringify(props)}'>${isRendered ? render(props) : ""}</div><script type="module" src="/app.js"></script></html>`;
}

/** One script of an entry and the app, with React's checks for development. */
async function bundled(entry, options) {
  const { build } = ofClient("esbuild");
  const app = {
    name: "app",
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^app$/ }, () => ({ path: "app", namespace: "app" }));
      onLoad({ filter: /./, namespace: "app" }, () => ({ contents: APP, loader: "jsx", resolveDir: CLIENT }));
    },
  };
  const stdin = { contents: entry, loader: "jsx", resolveDir: CLIENT };
  const { outputFiles } = await build({ stdin, bundle: true, write: false, jsx: "automatic", define: { "process.env.NODE_ENV": '"development"' }, plugins: [app], logLevel: "warning", ...options });
  return outputFiles[0].text;
}
