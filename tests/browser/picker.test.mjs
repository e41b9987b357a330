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
    [page.getByText("Second"), "li", /by its label, “Second”.*other languages/],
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
  assert.equal((await resultOf("ada")).selector, '[data-testid="export"]');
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

/** Opens `html` at `path` below a page of its own, with the picker. `{root}` stands for that page's path. */
async function openPicker(t, user, html, path = "") {
  const script = `document.body.innerHTML = document.body.innerHTML.replaceAll("{root}", location.pathname);
    history.replaceState(null, "", location.pathname + "${path}");
    for (const host of document.querySelectorAll("[data-inside]")) {
      host.attachShadow({ mode: "open" }).innerHTML = host.dataset.inside;
      host.removeAttribute("data-inside");
    }`;
  const policy = `default-src 'self' 'unsafe-inline' ${nodes.join(" ")}`;
  const { page } = await openApp(t, { html, script, policy, tag: moduleTag(user) });
  await callPicker("POST", user);
  await toolbar(page).waitFor();
  return page;
}

/** Picks each element by its title, and checks the selector and the warning. */
async function expectPicks(page, cases) {
  for (const [title, selector, warning = /^$/] of cases) {
    await point(page.getByTitle(title, { exact: true }));
    assert.equal(await selectorIn(page), selector, title);
    assert.match(await toolbar(page).locator(".warning").textContent(), warning, title);
  }
}

test("the picker selects the control that a user would operate", async (t) => {
  const pager = "<button class=previous>Previous</button><button class=next title=TITLE>Next</button>";
  const page = await openPicker(
    t,
    "eve",
    `<tool-button id=save data-inside="<button class=control>Save</button>"></tool-button>
    <tool-button id=run data-inside="<button class=control><b title=component>Run</b></button>"></tool-button>
    <page-links id=upper data-inside="${pager}"></page-links>
    <page-links id=lower data-inside="${pager.replace("TITLE", "inner")}"></page-links>
    <page-links data-inside="${pager}"></page-links>
    <page-links data-inside="<button>Cut</button><button title=labelled>Paste</button>"></page-links>
    <div id=mute role=switch><b title=role>Mute</b></div>
    <label id=agree><input type=checkbox hidden><b title=label>Agree</b></label>
    <div id=card style="cursor: pointer"><p><b title=cursor>Open</b></p></div>
    <div id=chip tabindex=0><b title=focusable>Filter</b></div>
    <div id=sort role=button>Sort <p style="position: absolute; top: 400px"><b id=newest title=popup>Newest</b></p></div>
    <main tabindex=-1><h2 id=intro title=heading>Intro</h2><button>Close</button></main>`,
  );
  await expectPicks(page, [
    ["component", "#run"],
    ["inner", ":host(#lower) .next"],
    ["labelled", ":host(page-links) button", /label, “Paste”/],
    ["role", "#mute"],
    ["label", "#agree"],
    ["cursor", "#card"],
    ["focusable", "#chip"],
    ["popup", "#newest"],
    ["heading", "#intro"],
  ]);
  await point(button(page, "Next").last());
  assert.equal(await selectorIn(page), "body > page-links:nth-of-type(3)");
});

test("selectors leave out the author's data, and prefer a label to a position", async (t) => {
  const page = await openPicker(
    t,
    "fay",
    `<nav id=tabs><a href="{root}/acme/fay/shop" title=own>Code</a> <a href="{root}/acme/fay/shop/wiki" title=tab>Wiki</a></nav>
    <button id=fay-menu data-item=shop data-space=acme class=account title=attributes>Account</button>
    <p><button class="invite desktop" title=copy>Invite</button></p><p hidden><button class="invite mobile">Invite</button></p>
    <ul id=menu><li><button>Pages</button><li><button title=count>Inbox (3)</button>
      <li><button title=opener>More <ul hidden><li>Users</ul></button><li><button title=fay>Fay Miller</button></ul>
    <table id=orders><tr><td><a href=/orders/17 title=record>Lamp</a><tr><td><a href=/orders/18>Desk</a></table>`,
    "/acme/fay/shop",
  );
  await expectPicks(page, [
    ["tab", '[href$="/wiki"]'],
    ["own", "#tabs a", /label, “Code”/],
    ["attributes", ".account"],
    ["copy", ".invite"],
    ["opener", "#menu button", /label, “More”/],
    ["fay", "#menu > li:nth-of-type(4) > button", /position/],
    ["record", '[href^="/orders/"]', /first visible/],
  ]);
  await pickInApp(page.getByTitle("count"));
  const [{ target, label }] = (await resultOf("fay")).stops;
  assert.deepEqual([target, label], ["#menu button", "Inbox"]);
});

const JOBS = ["Churn model", "Sales report", "Stock check"];

/** Repeats `row` for each job. `{name}` and `{slug}` stand for the job, and `{title}` marks the second row. */
const rowsOf = (title, row) =>
  JOBS.map((name, index) =>
    row
      .replaceAll("{name}", name)
      .replaceAll("{slug}", name.toLowerCase().replace(" ", "-"))
      .replace("{title}", index === 1 ? `data-pick=${title}` : ""),
  ).join("");

/** Picks each element by its `data-pick`, which it removes first, and checks the selector and the "Each row" button. */
async function expectRowPicks(page, cases) {
  const results = [];
  for (const [title] of cases) {
    const element = await page.locator(`[data-pick=${title}]`).elementHandle();
    await element.evaluate((one) => {
      one.removeAttribute("data-pick");
      one.scrollIntoView({ block: "start" });
    });
    await point(element);
    const isEachRow = await toolbar(page).getByRole("button", { name: "Each row", pressed: true }).isVisible();
    results.push([title, await selectorIn(page), isEachRow]);
  }
  assert.deepEqual(results, cases);
}

const SPACE_FOR_TOOLBAR = '<div style="height: 100vh"></div>';

test("a pick in any row of a list means that control in each row", async (t) => {
  const group = (title) => `<div><ol class=day>${rowsOf(title, "<li class=event {title}>{name}")}</ol></div>`;
  const page = await openPicker(
    t,
    "hal",
    `<div>${rowsOf("marker", "<p><a data-testid=job href=/jobs/{slug} {title}>{name}</a></p>")}</div>
    <ul id=recent>${rowsOf("link", "<li><a href=/runs/{slug} {title}>{name}</a>")}</ul>
    <ul id=queue>${rowsOf("button", "<li id={slug}>{name} <button>Stop</button> <button {title}>Run</button>")}</ul>
    <ul>${rowsOf("icon", '<li>{name} <button class=remove aria-label="Remove {name}" {title}></button>')}</ul>
    <table id=costs>${rowsOf("cell", "<tr data-key={slug}><td>Daily<td {title}>{name}")}</table>
    <div style="display: flex">${rowsOf("card", "<div class=tile><h3 {title}>{name}</h3><p>Daily</p></div>")}</div>
    <table>${rowsOf("column", "<tr><td><a href=#>Daily</a><td class=subject><a href=# {title}>{name}</a>")}</table>
    <div id=files>${rowsOf("name", "<div><span>▣</span> <span {title}>{name}</span></div>")}</div>
    ${group("first")}${group("grouped")}${SPACE_FOR_TOOLBAR}`.replace("data-pick=first", ""),
  );
  await expectRowPicks(page, [
    ["marker", '[data-testid="job"]', true],
    ["link", "#recent a", true],
    ["button", "#queue button", true],
    ["icon", ".remove", true],
    ["cell", "#costs > tbody > tr > td:nth-of-type(2)", true],
    ["card", ".tile h3", true],
    ["column", ".subject a", true],
    ["name", "#files > div > span:nth-of-type(2)", true],
    ["grouped", ".event", true],
  ]);

  await point(button(page, "Run").last());
  assert.match(await toolbar(page).locator(".warning").textContent(), /in each row.*by its label, “Run”/);

  await point(page.locator("#recent a").last());
  assert.match(await toolbar(page).locator(".warning").textContent(), /in each row/);
  await button(page, "Each row").click();
  assert.equal(await selectorIn(page), '#recent [href$="/stock-check"]');
  await page.keyboard.press("Alt+r");
  await page.keyboard.press("Enter");
  assert.equal((await resultOf("hal")).selector, "#recent a");
});

test("the items of menus, bars and forms are not rows of records", async (t) => {
  const page = await openPicker(
    t,
    "ida",
    `<nav><ul>${rowsOf("navigation", "<li><a data-testid=item href=/reports/{slug} {title}>{name}</a>")}</ul></nav>
    <div class=side-menu>${rowsOf("menu", "<div class=entry {title}>{name}</div>")}</div>
    <p id=bar>${rowsOf("bar", "<button data-testid=tool {title}>{name}</button>")}</p>
    <ul id=commands>${rowsOf("command", "<li><button {title}>{name}</button>")}</ul>
    <table>${rowsOf("field", "<tr><th>{name}<td><input name={slug} {title}>")}</table>
    <ul>${rowsOf("marked", "<li>{name} <button data-tour=buy-{slug} {title}>Buy</button>")}</ul>${SPACE_FOR_TOOLBAR}`,
  );
  await expectRowPicks(page, [
    ["navigation", '[href$="/sales-report"]', false],
    ["menu", ".entry", false],
    ["bar", '[data-testid="tool"]', false],
    ["command", "#commands button", false],
    ["field", '[name="sales-report"]', false],
    ["marked", '[data-tour="buy-sales-report"]', false],
  ]);
});

test("the picker selects a diagram's node, but an icon or a logo as a whole", async (t) => {
  const page = await openPicker(
    t,
    "jo",
    `<svg id=flow width=600 height=200 style="cursor: pointer"><g class=layer><rect width=600 height=200 fill=white />
      <g class=source><rect x=20 y=20 width=120 height=40 fill=teal /><g><text x=30 y=45 title=text>Orders</text></g></g>
      <g class=sink><rect x=300 y=20 width=120 height=40 title=shape /></g></g></svg>
    <svg width=300 height=40><rect class=total width=80 height=40 title=ungrouped /></svg>
    <svg id=help width=24 height=24><g class=glyph><rect width=8 height=8 title=icon /></g></svg>
    <a id=logo href=/><svg width=200 height=40><g><rect width=20 height=20 title=logo /></g></svg></a>`,
  );
  await expectPicks(page, [
    ["text", ".source"],
    ["shape", ".sink"],
    ["ungrouped", ".total"],
    ["icon", "#help"],
    ["logo", "#logo svg"],
  ]);
});

test("the console asks which parts of the address vary, and stores the label of the latest pick", async (t) => {
  const editor = await openConsole(t, browser, node, { path: "/new?template=tour", reducedMotion: "reduce" });
  const stop = editor.getByRole("group", { name: "stop 1", exact: true });
  const html = '<a href="{root}/acme">acme</a> <p id=menu><button>Pages</button><button>Reports</button></p>';
  const page = await openPicker(t, "gus", html, "/acme/sales/7");
  const root = `/${new URL(page.url()).pathname.split("/")[1]}`;
  await button(page, "Cancel").click();
  const dialog = await startPicking(stop, "gus");
  await pickInApp(button(page, "Reports"));
  await expectText(dialog, "Next cannot open /*/*/*/* for other users");
  await checkPage(editor, "picker-address");
  for (const part of [root, "/acme", "/sales", "/7"]) await field(dialog, part).uncheck();
  await expectText(dialog, `Next sends other users to ${root}/acme/sales/7.`);
  await field(dialog, "/sales").press("Space");
  await button(dialog, "Use element").click();
  assert.equal(await field(stop, "Pages of this stop").inputValue(), `${root}/acme/*/7`);
  assert.equal(await field(stop, "Target label").inputValue(), "Reports");
  await pickTarget(stop, "gus", link(page, "acme"));
  assert.equal(await field(stop, "Target label").inputValue(), "");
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
    html: '<a id="team">Team</a><hr><hr>',
    script: `team.href = location.pathname + "/teams/42?secret=1";
      addEventListener("engage", (event) => { window.client = event.detail; });`,
    tag: moduleTag("dee"),
  });
  await button(page, "Browse").click();
  await expectText(dialog, "The picker is open");
  await link(page, "Team").click();
  await page.waitForURL(/teams/);
  await page.getByRole("button", { name: "Browse", pressed: true }).waitFor();
  await pickInApp(link(page, "Team"));
  await expectText(dialog, "You picked #team");
  await checkPage(editor, "picker");
  await field(dialog, "Lead users there with the same clicks").uncheck();
  await button(dialog, "Use element").click();
  assert.equal(await field(stop, "Target").inputValue(), "#team");
  assert.equal(await field(stop, "Pages of this stop").inputValue(), "/*/*/*");
  await pickTarget(stop, "dee", page.locator("hr").last());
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
