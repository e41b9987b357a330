// The element picker: on pages built with real libraries, and from the console to the app and back.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { basename } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { compile } from "tailwindcss";
import { complaints, openBrowser, shot } from "./lib/browser.mjs";
import { button, checkPage, expectText, field, link, openConsole } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { pickInApp, pickTarget, point, startPicking, toolbar } from "./lib/picker.mjs";
import { token } from "./lib/tokens.mjs";
import { barriers } from "./lib/ui-axe.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { DEADLINE_MS, until } from "./lib/wait.mjs";

let browser;
let node;
let site;
const nodes = [];
before(async () => {
  [browser, site] = await Promise.all([openBrowser(), startPages({ nodes })]);
  node = await startNode({ origins: [site.origin] });
  nodes.push(node.url, node.url.replace("http", "ws"));
});
after(() => Promise.all([browser.close(), node.remove(), site.close()]));

const read = (path) => readFile(new URL(path, import.meta.url), "utf8");
const callPicker = async (method, user) => (await node.api.call(method, `/v1/users/${user}/picker`)).body;
const resultOf = (user) => until("the picker completes", async () => (await callPicker("GET", user)).data);
const selectorIn = (page) => toolbar(page).locator("code").textContent();
const moduleTag = (user) =>
  `<script type="module" src="/engage-ui.js" data-url="${node.url}" data-token="${token(user)}"></script>`;

/** Returns the chunks of an app by file name. The entry is `page.js`. */
async function bundle(path) {
  const { build } = createRequire(new URL("../../clients/js/package.json", import.meta.url))("esbuild");
  const { outputFiles } = await build({
    absWorkingDir: fileURLToPath(new URL(".", import.meta.url)),
    entryPoints: { page: path },
    // The app and the client must share one copy of React.
    alias: { react: "react" },
    bundle: true,
    splitting: true,
    format: "esm",
    outdir: "unused",
    write: false,
    jsx: "automatic",
    define: { "process.env.NODE_ENV": '"production"' },
  });
  return Object.fromEntries(outputFiles.map((file) => [basename(file.path), file.text]));
}

async function openApp(t, app, chunks = {}) {
  const page = await browser.newPage();
  page.setDefaultTimeout(DEADLINE_MS);
  t.after(() => page.close());
  const errors = complaints(page);
  const loads = [];
  page.on("request", (request) => request.url().includes("engage-picker") && loads.push(request.url()));
  for (const [name, body] of Object.entries(chunks)) {
    await page.route(`**/${name}`, (route) => route.fulfill({ body, contentType: "text/javascript" }));
  }
  await page.goto(site.add(app));
  return { page, errors, loads };
}

test("React and Tailwind: the picker loads on demand, and its selectors survive a reload", async (t) => {
  const tailwind = await compile(await read("node_modules/tailwindcss/index.css"));
  const css = tailwind.build((await read("lib/picker-app.jsx")).split(/[\s"]/));
  const html = `<div id="root" data-url="${node.url}" data-token="${token("ada")}"></div>`;
  const { page, errors, loads } = await openApp(t, { html, css, tag: "" }, await bundle("lib/picker-app.jsx"));
  await node.api.publish("ada", { id: "custom", payload: { kind: "picker" } });
  await node.api.publish("ada", { id: "news", payload: { kind: "toast", title: "News" } });
  await button(page, "Close").waitFor();
  assert.deepEqual(loads, []);

  await callPicker("POST", "ada");
  await toolbar(page).waitFor();
  assert.equal(loads.length, 1);
  const cases = [
    [link(page, "Reports"), '[href="/reports"]'],
    [field(page, "Search"), '[name="query"]'],
    [button(page, "Upgrade"), "#plan button"],
    [button(page, "Archive"), ".archive"],
    [page.getByTitle("Chart"), "iframe", /cannot point inside a frame/],
    [page.getByText("Second"), "li:nth-of-type(2)", /position/],
  ];
  const picked = [];
  for (const [element, ending, warning = /^$/] of cases) {
    await point(element);
    const selector = await selectorIn(page);
    assert.equal(selector.replace("#root ", ""), ending);
    assert.match(await toolbar(page).locator(".warning").textContent(), warning);
    picked.push(page.locator(selector).and(element));
  }
  if (process.env.SHOTS) await shot(page, "picker-tailwind");
  assert.deepEqual(await barriers(page, ["color-contrast", "button-name", "aria-allowed-attr"]), []);
  await button(page, "Select parent").click();
  assert.equal(await selectorIn(page), "#root ul");

  await page.reload();
  for (const element of picked) await element.waitFor();
  await pickInApp(page.locator("circle"));
  assert.deepEqual(await resultOf("ada"), { selector: '[data-testid="export"]', page: new URL(page.url()).pathname });
  assert.deepEqual(errors, []);
});

test("Radix, Bootstrap and native menus and dialogs stay open while picking", async (t) => {
  const app = {
    html: "<div id=root></div>",
    css: await read("node_modules/bootstrap/dist/css/bootstrap.min.css"),
    policy: `default-src 'self' 'unsafe-inline' data: ${nodes.join(" ")}`,
    tag: moduleTag("bob"),
  };
  const { page, errors } = await openApp(t, app, await bundle("lib/ui-libraries.jsx"));
  await callPicker("POST", "bob");
  for (const library of ["radix", "bootstrap", "native"]) {
    for (const [kind, name] of Object.entries({ menu: ".billing", dialog: ".order" })) {
      const trigger = page.locator(`#${library}-${kind}`);
      const element = page.locator(`${name}:visible`);
      await button(page, "Browse").click();
      await trigger.click();
      if (library === "native") await page.locator("#root engage-view section").waitFor();
      await button(page, "Pick").click();
      await point(element);
      const selector = await selectorIn(page);
      assert.match(selector, /^[^:]+$/);
      assert.doesNotMatch(selector, /radix|show|state/);
      await button(page, "Select parent").click();
      if (process.env.SHOTS) await shot(page, `picker-${library}-${kind}`);
      assert.ok(await element.isVisible(), `${library} ${kind}`);
      await page.reload();
      await button(page, "Browse").click();
      await trigger.click();
      await page.locator(selector).and(element).waitFor();
      await element.press("Escape");
      await element.waitFor({ state: "detached" });
    }
  }
  assert.deepEqual(errors, []);
});

test("a classic script loads the picker from the node, and the keyboard operates it", async (t) => {
  const { page, errors, loads } = await openApp(t, {
    html: `<form id="tools"><button id="save">Save</button><span id="card">
      <template shadowrootmode="open"><b class="total">12</b></template></span></form>`,
    policy: `default-src 'self' ${nodes.join(" ")}; require-trusted-types-for 'script'`,
    tag: `<script src="${node.url}/engage-ui.js" data-token="${token("cy")}"></script>`,
  });
  await callPicker("POST", "cy");
  await toolbar(page).waitFor();
  for (const [keys, selector] of [
    [["Tab"], "#save"],
    [["Space", "ArrowUp"], "#tools"],
    [["Alt+p", "Alt+p"], "#save"],
    [["ArrowRight", "ArrowDown"], ".total"],
  ]) {
    for (const key of keys) await page.keyboard.press(key);
    assert.equal(await selectorIn(page), selector);
  }
  await page.keyboard.press("Enter");
  assert.equal((await resultOf("cy")).selector, ".total");
  await expectText(toolbar(page), "Return to the Engage console");
  assert.deepEqual([errors, loads], [[], [`${node.url}/engage-picker.js`]]);
});

test("the console fills in a stop from the app, and reports each other ending", async (t) => {
  const editor = await openConsole(t, browser, node, { path: "/new?template=tour", reducedMotion: "reduce" });
  const stop = editor.getByRole("group", { name: "stop 1", exact: true });
  const dialog = await startPicking(stop, "dee");
  await expectText(dialog, "Waiting for your app");
  const { page } = await openApp(t, {
    html: '<a id="team">Team</a><p>One</p><p>Two</p>',
    script: `team.href = location.pathname + "/teams/42?secret=1";
      addEventListener("engage", (event) => { window.client = event.detail; });`,
    tag: moduleTag("dee"),
  });
  const pages = `${new URL(page.url()).pathname}/teams/*`;
  await button(page, "Browse").click();
  await expectText(dialog, "The picker is open");
  await link(page, "Team").click();
  await page.waitForURL(/teams/);
  await page.getByRole("button", { name: "Browse", pressed: true }).waitFor();
  await pickInApp(link(page, "Team"));
  await expectText(dialog, "You picked #team");
  await checkPage(editor, "picker");
  await button(dialog, "Use element").click();
  assert.equal(await field(stop, "Target").inputValue(), "#team");
  assert.equal(await field(stop, "Pages of this stop").inputValue(), pages);
  await pickTarget(stop, "dee", page.getByText("Two"));
  await expectText(stop, "depends on the element's position");

  await button(stop, "Pick element").click();
  const restart = async () => {
    await button(dialog, "Start picking").click();
    await button(page, "Pick").waitFor();
  };
  await restart();
  await page.keyboard.press("Escape");
  await expectText(dialog, "cancelled in your app");
  await restart();
  await button(dialog, "Cancel").click();
  await toolbar(page).waitFor({ state: "detached" });

  await button(stop, "Pick element").click();
  await restart();
  await page.evaluate(() => window.client.deliveries[0].complete({ selector: { length: 1 }, page: 7 }));
  await expectText(dialog, "did not return a usable selector");
  await page.route("**/engage-picker.js", (route) => route.abort());
  await page.reload();
  await button(dialog, "Start picking").click();
  await expectText(dialog, "could not load engage-picker.js");
});
