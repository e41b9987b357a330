/**
 * The package as it is shipped: its size, what it touches at import, its types, and whether README, docs and the committed bundle say what is so.
 */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire, SourceMap, type SourceMapPayload, type SourceMapping } from "node:module";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { gzipSync } from "node:zlib";

const root = process.cwd();
const read = (path: string): string => readFileSync(`${root}/${path}`, "utf8");

/** Typechecks files that import the package by its name, as an app does. */
function typecheck(folder: string, files: Record<string, string>, options: object, compiler = "typescript"): string {
  const where = `${root}/build/${folder}`;
  rmSync(where, { recursive: true, force: true });
  mkdirSync(where, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(`${where}/${name}`, text);
  const compilerOptions = { target: "ES2022", strict: true, noEmit: true, skipLibCheck: true, skipDefaultLibCheck: true, jsx: "react-jsx", ...options };
  writeFileSync(`${where}/tsconfig.json`, JSON.stringify({ compilerOptions, include: ["."] }));
  const { stdout, stderr } = spawnSync(process.execPath, [`${root}/node_modules/${compiler}/bin/tsc`, "-p", where], { encoding: "utf8" });
  return stdout + stderr;
}

test("the client has at most 20 KB gzipped, and the views with the client at most 70 KB", () => {
  for (const [name, limitBytes] of [["engage.js", 20_000], ["engage-ui.js", 70_000]] as const) {
    const bytes = gzipSync(read(`../../web/generated/${name}`), { level: 9 }).length;
    assert.ok(bytes <= limitBytes, `${name} has ${bytes} bytes`);
  }
});

/** One function of each module, and the source file that declares it. */
const FUNCTIONS = [
  { entry: "index", name: "createOutbox", source: "protocol/outbox.ts" },
  { entry: "visitors", name: "openVisitorStore", source: "users/visitor-store.ts" },
  { entry: "react", name: "useClient", source: "bindings/use-client.ts" },
  { entry: "hooks", name: "useClient", source: "bindings/use-client.ts" },
  { entry: "testing", name: "claimsOf", source: "protocol/token.ts" },
  { entry: "ui", name: "startScript", source: "ui/tag.ts" },
  { entry: "engage-picker", name: "pick", source: "picker/index.ts" },
];

test("every module is unminified, and its source map leads to the embedded source", () => {
  for (const { entry, name, source } of FUNCTIONS) {
    for (const file of [`${entry}.js`, `${entry}.cjs`]) {
      const lines = read(`dist/${file}`).trimEnd().split("\n");
      const line = lines.findIndex((text) => text.startsWith(`function ${name}(`));
      assert.ok(line >= 0, `${file} does not declare ${name}`);
      assert.equal(lines.pop(), `//# sourceMappingURL=${file}.map`);

      const map = JSON.parse(read(`dist/${file}.map`)) as SourceMapPayload;
      assert.deepEqual(map.sourcesContent, map.sources.map((path) => read(`dist/${path}`)), file);
      const origin = new SourceMap(map).findEntry(line, "function ".length) as SourceMapping;
      assert.equal(origin.originalSource, `../src/${source}`, file);
      const original = read(`src/${source}`).split("\n")[origin.originalLine];
      assert.ok(original?.startsWith(name, origin.originalColumn), `${file} maps ${name} to ${original}`);
    }
  }
});

test("the entries share one client, and import the views and the picker on demand", () => {
  const importsOf = (file: string): string[] => {
    const found = read(`dist/${file}`).matchAll(/^import .* from "(.+)";$|\b(import\(.*\))/gm);
    return [...new Set([...found].map(([, path, call]) => String(path ?? call?.replace(/\).*/, ")"))))].sort();
  };
  assert.deepEqual(importsOf("visitors.js"), ["./index.js"]);
  assert.deepEqual(importsOf("hooks.js"), ["./index.js", "react"]);
  assert.deepEqual(importsOf("react.js"), ["./index.js", 'import("./ui.js")', "react"]);
  assert.deepEqual(importsOf("ui.js"), ["./index.js", 'import("./engage-picker.js")']);
  for (const file of ["react.js", "react.cjs", "hooks.js", "hooks.cjs"]) assert.match(read(`dist/${file}`), /^"use client";/);
});

test("it needs no package", () => {
  const { dependencies, peerDependencies } = JSON.parse(read("package.json")) as { dependencies?: object; peerDependencies: object };
  assert.equal(dependencies, undefined);
  assert.deepEqual(Object.keys(peerDependencies), ["react"]);
  for (const file of ["index.js", "index.cjs", "testing.js", "testing.cjs"]) assert.doesNotMatch(read(`dist/${file}`), /(^|[;\n])import\b|\bfrom ?"[^"]+";|\brequire\(/, file);
});

test("importing it touches nothing: it needs the language, and no platform", () => {
  const names = "Object.getOwnPropertyNames(globalThis).join()";
  const module = { exports: {} as Record<string, unknown> };
  // What it looked at here that is no part of the language, would throw.
  const after = runInNewContext(`(function (exports) { ${read("dist/index.cjs")} })(module.exports); ${names}`, { module }) as string;
  assert.equal(typeof module.exports.connect, "function");
  assert.equal(after, runInNewContext(names, { module }));
});

test("it works where the language's own objects are frozen", () => {
  const script = `
    import { connect } from "@engage/client";
    import { FakeServer } from "@engage/client/testing";
    const server = new FakeServer();
    const engage = connect({ url: server.url, token: server.token("ann"), environment: server.environment });
    console.log((await engage.ready()).user);
    await engage.close();`;
  assert.equal(execFileSync(process.execPath, ["--frozen-intrinsics", "--no-warnings", "--input-type=module", "-e", script], { encoding: "utf8" }), "ann\n");
});

test("both kinds of modules give the same names", async () => {
  const require = createRequire(`${root}/build/any.js`);
  for (const entry of ["@engage/client", "@engage/client/react", "@engage/client/testing", "@engage/client/visitors"]) {
    const names = Object.keys((await import(entry)) as object).sort();
    assert.deepEqual(Object.keys(require(entry) as object).sort(), names, entry);
    assert.ok(names.length > 0);
  }
});

test("its types are right for both kinds of modules, with and without a DOM, and what a browser has fits into them", () => {
  const app = `
    import { connect, type Delivery, type Engage } from "@engage/client";
    import { FakeServer } from "@engage/client/testing";
    import { type EngageProps, useDelivery } from "@engage/client/react";
    export const views: EngageProps["views"] = { lang: "de", other: (delivery) => delivery.dismiss() };
    const server = new FakeServer();
    export const engage: Engage = connect({ url: server.url, token: "t", environment: server.environment });
    engage.on("offer", (delivery: Delivery) => delivery.step(1, { any: "thing" }).then(({ yours }) => yours satisfies boolean));
    // @ts-expect-error there is no such event
    engage.on("nonsense", () => {});
    // @ts-expect-error an address is needed
    connect({ token: "t" });
    export const hook: () => Delivery | undefined = useDelivery;`;
  const environment = `
    import { connect } from "@engage/client";
    connect({
      url: ["https://a.example", "wss://b.example"],
      getToken: async (why) => (why === "start" ? "t" : null),
      storage: localStorage,
      environment: { WebSocket, fetch, localStorage, sessionStorage, locks: navigator.locks, BroadcastChannel, window, document, indexedDB },
    });`;
  const dom = { lib: ["ES2022", "DOM"], types: ["react"], skipLibCheck: false };
  const bare = { lib: ["ES2022"], types: ["node", "react"] };
  const kind = { module: "node16", moduleResolution: "node16" };
  for (const compiler of ["typescript", "typescript-5"]) {
    assert.equal(typecheck("types-dom", { "app.mts": app, "app.cts": app, "environment.mts": environment }, { ...kind, ...dom }, compiler), "", compiler);
  }
  assert.equal(typecheck("types-node", { "app.mts": app, "app.cts": app }, { ...kind, ...bare }), "");
});

const PAGES = ["README.md", ...readdirSync(`${root}/docs`).map((name) => `docs/${name}`)];

/** The examples of all pages, in order. The API reference has only signatures. */
const examples = [...PAGES.filter((page) => page !== "docs/api.md").map(read).join("").matchAll(/```(tsx?)\n([\s\S]*?)```/g)]
  .map(([, kind, text]) => ({ kind: String(kind), text: String(text) }))
  // These are files of examples/nextjs, which `next build` checks.
  .filter(({ text }) => !text.startsWith("// app/"))
  // `.ci/full recipes` installs Angular and checks these.
  .filter(({ text }) => !text.includes("@angular/"));

/** What the strictest projects ask for. */
const STRICTEST = {
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  noPropertyAccessFromIndexSignature: true,
  noImplicitOverride: true,
  noImplicitReturns: true,
  noFallthroughCasesInSwitch: true,
  noUnusedParameters: true,
  allowUnreachableCode: false,
  isolatedModules: true,
  verbatimModuleSyntax: true,
  skipLibCheck: false,
};

test("older resolvers find the types, too", () => {
  const app = `
    import { connect } from "@engage/client";
    import { useDelivery } from "@engage/client/react";
    import { FakeServer } from "@engage/client/testing";
    import { show } from "@engage/client/ui";
    export const all = [connect, useDelivery, FakeServer, show] satisfies object[];`;
  // They know nothing of a package that names itself.
  rmSync(`${root}/build/node_modules`, { recursive: true, force: true });
  mkdirSync(`${root}/build/node_modules/@engage`, { recursive: true });
  symlinkSync(root, `${root}/build/node_modules/@engage/client`);
  assert.equal(typecheck("types-old", { "app.ts": app }, { module: "commonjs", moduleResolution: "node10", preserveSymlinks: true, lib: ["ES2022", "DOM"], types: [] }, "typescript-5"), "");
  rmSync(`${root}/build/node_modules`, { recursive: true });
});

test("every example has right types, also by the strictest flags", () => {
  assert.ok(examples.length >= 8);
  const others = `
    declare module "react-native" { export const Platform: { OS: string }; export const AppState: { currentState: "active" | "background"; addEventListener(name: "change", listener: (state: "active" | "background") => void): { remove(): void } } }
    declare module "@react-native-async-storage/async-storage" { const AsyncStorage: { getItem(key: string): Promise<string | null>; setItem(key: string, value: string): Promise<void> }; export default AsyncStorage }`;
  const files = Object.fromEntries(examples.map(({ kind, text }, n) => [`example${n}.${kind}`, text]));
  assert.equal(typecheck("readme", { ...files, "others.d.ts": others }, { ...STRICTEST, module: "esnext", moduleResolution: "bundler", lib: ["ES2022", "DOM"], types: ["node", "react"] }), "");
});

test("the documented example of a test runs", () => {
  const example = examples.find(({ text }) => text.includes("FakeServer"))?.text ?? "";
  const run = spawnSync(process.execPath, ["--input-type=module", "-e", example], { encoding: "utf8", timeout: 20_000 });
  assert.deepEqual([run.status, run.stderr], [0, ""]);
});

test("a mistake in `when` keeps one thing waiting, and nothing else, and is reported", () => {
  const script = `
    import { connect } from "@engage/client";
    import { FakeServer } from "@engage/client/testing";
    const told = new Set();
    process.on("unhandledRejection", (thrown) => told.add(thrown.message));
    const server = new FakeServer();
    const when = ({ id }) => id === "good" || (() => { throw new Error("a mistake of the app"); })();
    const engage = connect({ url: server.url, token: server.token("ann"), when, environment: server.environment });
    engage.on("offer", ({ id }) => told.add(id));
    for (const id of ["bad", "good"]) server.publish("ann", { id });
    await engage.ready();
    await new Promise((resolve) => setTimeout(resolve, 20));
    console.log([...told].sort().join());
    await engage.close();`;
  assert.equal(execFileSync(process.execPath, ["--input-type=module", "-e", script], { encoding: "utf8" }), "a mistake of the app,good\n");
});

test("a listener that throws harms nobody else, and is reported", () => {
  const script = `
    import { connect } from "@engage/client";
    import { FakeServer } from "@engage/client/testing";
    process.on("unhandledRejection", (thrown) => console.log("uncaught", thrown.message));
    const server = new FakeServer();
    const engage = connect({ url: server.url, token: server.token("ann"), environment: server.environment });
    engage.on("offer", () => { throw new Error("a mistake of the app"); });
    engage.on("offer", ({ id }) => console.log("offered", id));
    server.publish("ann", { id: "nps" });
    await engage.ready();
    await new Promise((resolve) => setTimeout(resolve, 20));
    console.log(engage.state.name);
    await engage.close();`;
  const told = execFileSync(process.execPath, ["--input-type=module", "-e", script], { encoding: "utf8" });
  assert.deepEqual(told.trim().split("\n"), ["offered nps", "uncaught a mistake of the app", "open"]);
});

test("the package.json of an install from git says what this one does", () => {
  type Manifest = Record<string, unknown> & { files: string[] };
  const { files, scripts, devDependencies, "//": _pins, ...own } = JSON.parse(read("package.json").replaceAll('"./dist/', '"./clients/js/dist/')) as Manifest;
  const { scripts: atRoot, ...rest } = JSON.parse(read("../../package.json")) as Manifest;
  assert.deepEqual(rest, { ...own, files: files.map((file) => `clients/js/${file}`) });
  assert.ok(scripts && devDependencies && atRoot);
});

/** Copies the files of a fresh checkout, including uncommitted ones, to a folder under build/. */
function freshCheckout(name: string): string {
  const folder = `${root}/build/${name}`;
  rmSync(folder, { recursive: true, force: true });
  const list = ["ls-files", "-z", "--cached", "--others", "--exclude-standard", "package.json", ".gitignore", "LICENSE", "README.md", "Cargo.toml", "src/main.rs", "clients/js"];
  const paths = execFileSync("git", list, { cwd: `${root}/../..`, encoding: "utf8" }).split("\0").filter((path) => path && existsSync(`${root}/../../${path}`));
  for (const path of paths) cpSync(`${root}/../../${path}`, `${folder}/${path}`);
  return folder;
}

test("npm pack in a fresh checkout includes every exported file and its source map", () => {
  const cwd = `${freshCheckout("packed")}/clients/js`;
  const output = execFileSync("npm", ["pack", "--dry-run", "--json", "--prefer-offline"], { cwd, encoding: "utf8", stdio: "pipe" });
  const [{ files }] = JSON.parse(output) as [{ files: { path: string }[] }];
  const exported = read("package.json").match(/dist\/[\w.-]+/g) ?? [];
  assert.ok(exported.length >= 16);
  const maps = exported.filter((path) => /\.c?js$/.test(path)).map((path) => `${path}.map`);
  assert.deepEqual([...exported, ...maps, "LICENSE"].filter((expected) => !files.some(({ path }) => path === expected)), []);
});

test("the README and the docs link only to files in the package", () => {
  for (const page of PAGES) {
    const links = [...read(page).matchAll(/\]\((?!https:)([^)#]+)/g)].map(([, path]) => join(dirname(page), String(path)));
    assert.deepEqual(links.filter((path) => !/^(README|docs\/\w+)\.md$/.test(path) || !existsSync(path)), [], page);
  }
});

test("React Native gets the hooks without the DOM views, which Hermes cannot compile", () => {
  const script = 'console.log(Object.keys(await import("@engage/client/react")).join(" "))';
  const names = execFileSync(process.execPath, ["--conditions=react-native", "--input-type=module", "-e", script], { encoding: "utf8" });
  assert.match(names, /\buseDelivery\b/);
  assert.doesNotMatch(names, /\bEngage\b/);
  assert.doesNotMatch(read("dist/hooks.js"), /import\.meta|import\(|\/ui\b/);
});

test("the committed bundles are up to date", async () => {
  const { buildBundles } = (await import(`${root}/scripts/bundles.mjs`)) as { buildBundles(): Promise<Record<string, string>> };
  for (const [path, text] of Object.entries(await buildBundles())) {
    assert.ok(read(`../../${path}`) === text, `${path} is out of date; hint: run npm run build, and commit it`);
  }
  assert.ok(read("dist/engage-ui.js") === read("../../web/generated/engage-ui.js"));
  assert.ok(read("dist/engage-webview.html") === read("../webview/engage-webview.html"));
});

test("it can be installed from the git repository, and is all there", () => {
  const app = `${root}/build/installed`;
  const repository = freshCheckout("repository");
  rmSync(app, { recursive: true, force: true });
  mkdirSync(app, { recursive: true });
  const git = (...args: string[]) => execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@localhost", ...args], { cwd: repository });
  git("init", "--quiet");
  git("add", "--all");
  git("commit", "--quiet", "--message=all");
  writeFileSync(`${app}/package.json`, '{ "private": true }');
  execFileSync("npm", ["install", "--prefer-offline", "--no-audit", "--no-fund", `git+file://${repository}`], { cwd: app, stdio: "pipe" });

  const installed = `${app}/node_modules/@engage/client`;
  assert.deepEqual(readdirSync(`${installed}/clients/js`).sort(), ["README.md", "dist", "docs"]);
  assert.deepEqual(readdirSync(installed).sort(), ["LICENSE", "README.md", "clients", "package.json"]);
  const entries = ["", "/react", "/testing", "/ui", "/visitors"].map((entry) => `@engage/client${entry}`);
  const modules = `for (const entry of ${JSON.stringify(entries)}) console.log(Object.keys(await import(entry)).length > 0, Object.keys(require(entry)).length > 0);`;
  const script = `import { createRequire } from "node:module"; const require = createRequire("${app}/app.js"); ${modules}`;
  assert.equal(execFileSync(process.execPath, ["--input-type=module", "-e", script], { cwd: app, encoding: "utf8" }), "true true\n".repeat(entries.length));
  const typed = `
    import { connect } from "@engage/client";
    import { Engage } from "@engage/client/react";
    import { FakeServer } from "@engage/client/testing";
    import { show } from "@engage/client/ui";
    export const all = [connect, Engage, FakeServer, show] satisfies object[];`;
  const options = { lib: ["ES2022", "DOM"], types: [] };
  assert.equal(typecheck("installed/new", { "app.mts": typed, "app.cts": typed }, { ...options, module: "node16", moduleResolution: "node16" }), "");
  assert.equal(typecheck("installed/old", { "app.ts": typed }, { ...options, module: "commonjs", moduleResolution: "node10" }, "typescript-5"), "");
});

test("docs/api.md is what the types say", () => {
  execFileSync(process.execPath, ["scripts/docs.mjs", "--check"], { stdio: "pipe" });
});
