// The snippets of clients/js/docs/recipes.md in apps that Vite builds and Django serves. Start it with tests/recipes/run.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { complaints, openBrowser } from "../browser/lib/browser.mjs";
import { startNode } from "../browser/lib/node.mjs";
import { freePort } from "../browser/lib/ports.mjs";
import { SECRET } from "../browser/lib/tokens.mjs";
import { until } from "../browser/lib/wait.mjs";
import { runJourney } from "./journey.mjs";

const FOLDER = process.env.RECIPES_DIR;
assert.ok(FOLDER, "RECIPES_DIR is not set; hint: run tests/recipes/run");

const readClientFile = (path) => readFileSync(new URL(`../../clients/js/${path}`, import.meta.url), "utf8");
const SECTIONS = new Map(
  readClientFile("docs/recipes.md").split("\n## ").slice(1).map((text) => [text.split("\n")[0], text]),
);

/** Django replaces this comment with the page. */
const SERVER_PAGE = "<!--page-->";
const MAIN_SCRIPT = '<script type="module" src="/src/main.js"></script>';
/** Turbo could replace a cached preview in the middle of a click. */
const NO_PREVIEW = '<meta name="turbo-cache-control" content="no-preview">';

const PLAIN_HTML = { section: "Plain HTML", app: "html", head: "", body: SERVER_PAGE, loadsPages: true };
const RECIPES = [
  PLAIN_HTML,
  { section: "Vite", app: "vite", body: SERVER_PAGE, tag: "" },
  { section: "Vue", app: "vue" },
  { section: "Svelte", app: "svelte", shell: "src/app.html", head: "%sveltekit.head%", body: "%sveltekit.body%" },
  { section: "Angular", app: "angular" },
  { section: "Angular", app: "angular", tag: "" },
  { section: "Turbo", app: "turbo", head: MAIN_SCRIPT + NO_PREVIEW, body: SERVER_PAGE },
  { section: "htmx", app: "htmx", body: SERVER_PAGE },
  { section: "htmx", name: "htmx 2", app: "htmx-2", body: SERVER_PAGE },
];

const run = promisify(execFile);
let browser, node, django, origin;

before(async () => {
  origin = `http://127.0.0.1:${await freePort()}`;
  browser = await openBrowser();
  node = await startNode({ origins: [origin] });
  const body = readClientFile("examples/nextjs/campaigns/feedback.json");
  assert.ok((await node.api.call("PUT", "/v1/campaigns/feedback", { body })).status < 300);
  await startDjango();
});

after(async () => {
  django?.kill("SIGKILL");
  await Promise.all([browser?.close(), node?.remove()]);
});

test("every section of the recipes has a test", () => {
  const tested = [...RECIPES.map(({ section }) => section), "Next.js", "Django", "Tokens"];
  assert.deepEqual(new Set(SECTIONS.keys()), new Set(tested));
});

for (const recipe of RECIPES) {
  test(`${recipe.name ?? recipe.section} passes the journey with ${recipe.tag === "" ? "start" : "the tag"}`, async (context) => {
    const { page, faults } = await openApp(context, recipe);
    if (!recipe.loadsPages) {
      page.on("request", (request) => request.isNavigationRequest() && faults.push(`page load: ${request.url()}`));
    }
    await runJourney(page, node.api).catch((error) => faults.push(error.stack));
    // Chromium logs every 401 response.
    assert.deepEqual(faults.filter((fault) => !/status of 401.*engage-token/.test(fault)), []);
    if (recipe.app === "angular") await until("Angular is stable", () => page.evaluate(() => window.isStable));
  });
}

test("Angular's snippets have correct types", async () => {
  const options = "--noEmit --strict --skipLibCheck --target es2022 --module preserve".split(" ");
  await run(`${FOLDER}/node_modules/.bin/tsc`, [...options, ...writeModules("Angular", "angular")], { cwd: FOLDER });
});

test("Django's token route needs a session, and is never cached", async () => {
  const response = await fetch(`${origin}/engage-token`);
  assert.equal(response.status, 401);
  assert.match(response.headers.get("cache-control"), /no-store/);
});

test("Django's login redirect logs a hint", async (context) => {
  const tag = scriptTag().replace("/engage-token", "/redirecting-token");
  const { faults } = await openApp(context, { ...PLAIN_HTML, tag });
  await until("the hint is logged", () => faults.some((fault) => /after a redirect; hint: .*401/.test(fault)));
});

/** Returns a section's code blocks in the given languages, with the node's URL. */
function snippets(section, ...languages) {
  return [...SECTIONS.get(section).matchAll(/```(\w+)\n(.*?)```/gs)]
    .filter(([, language]) => languages.includes(language))
    .map(([, , code]) => code.replaceAll("https://engage.example", node.url));
}

const scriptTag = () => snippets("Plain HTML", "html")[0];

/** Writes each of a section's modules to the file that its first line names. Returns the paths. */
function writeModules(section, app) {
  return snippets(section, "js", "ts").map((code) => {
    const name = /^\/\/ (\S+)\n/.exec(code)?.[1];
    assert.ok(name, `the block does not start with a comment that names its file:\n${code}`);
    const path = `${FOLDER}/apps/${app}/${name}`;
    writeFileSync(path, code);
    return path;
  });
}

async function buildApp({ section, app, shell = "index.html", tag = scriptTag(), head = MAIN_SCRIPT, body = "" }) {
  const cwd = `${FOLDER}/apps/${app}`;
  mkdirSync(cwd, { recursive: true });
  writeModules(section, app);
  writeFileSync(`${cwd}/${shell}`, `<!doctype html><head>${tag}${head}</head><body><main>${body}</main></body>`);
  await run(`${FOLDER}/node_modules/.bin/vite`, ["build"], { cwd });
}

/** Builds a recipe's app, and opens its sign-in page on a new device. */
async function openApp(context, recipe) {
  await buildApp(recipe);
  const device = await browser.newContext({ reducedMotion: "reduce" });
  context.after(() => device.close());
  await device.addCookies([{ name: "app", value: recipe.app, url: origin }]);
  const page = await device.newPage();
  const faults = complaints(page);
  await page.goto(`${origin}/login`);
  return { page, faults };
}

async function startDjango() {
  writeFileSync(`${FOLDER}/backend/views.py`, snippets("Django", "python")[0]);
  writeFileSync(`${FOLDER}/backend/tokens.py`, snippets("Tokens", "python")[0]);
  const python = `${FOLDER}/venv/bin/python`;
  const options = { cwd: FOLDER, env: { DJANGO_SETTINGS_MODULE: "backend.settings", ENGAGE_JWT_SECRET: SECRET } };
  await run(python, ["-m", "django", "migrate"], options);
  django = spawn(python, ["-m", "django", "runserver", "--noreload", new URL(origin).host], options);
  let log = "";
  django.stderr.on("data", (chunk) => {
    log += chunk;
  });
  await until(() => `Django responds; its log:\n${log}`, () => fetch(`${origin}/engage-token`).catch(() => false));
}
