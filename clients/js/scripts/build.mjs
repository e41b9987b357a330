/**
 * Builds the package into dist/, and the bundle that the binary carries into web/generated/engage.js; with `--dist` only the first.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { build, transform } from "esbuild";
import { minify } from "terser";
import { internalNames } from "./mangle.mjs";
import { renameForGzip } from "./rename.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
const BUNDLE = `${root}../../web/generated/engage.js`;
/** Builds the ready-made views. */
const UI = `${root}scripts/ui.mjs`;
const HEADER = "// made by npm run build in clients/js; do not edit\n";
const common = { absWorkingDir: root, bundle: true, target: "es2020", logLevel: "warning", write: false, legalComments: "none" };

async function bundled(entry, options) {
  const result = await build({ ...common, entryPoints: [`src/${entry}`], ...options });
  return result.outputFiles[0].text;
}

/** The main entry, as a module, in a smaller text that does the same. */
async function mainEntry() {
  const mangleCache = internalNames(`${root}src`);
  const mangleProps = new RegExp(`^(${Object.keys(mangleCache).join("|")})$`);
  const text = await bundled("index.ts", { format: "esm", mangleProps, mangleCache, minifySyntax: true });
  const unsafe = { unsafe: true, unsafe_arrows: true, unsafe_methods: true, pure_getters: true };
  const compress = { ...unsafe, hoist_funs: true, lhs_constants: false, passes: 2 };
  const { code } = await minify(text, { module: true, toplevel: true, ecma: 2020, compress });
  return `${renameForGzip(code)}\n`;
}

const gzipBytes = (text) => gzipSync(text, { level: 9 }).length;

/** What an entry has of others stays outside of it: an app has one client, and the views only where it uses them. */
const others = (suffix) => ({
  name: "others",
  setup({ onResolve }) {
    onResolve({ filter: /^\.\/index\.ts$/ }, ({ kind }) => (kind === "entry-point" ? undefined : { path: `./index.${suffix}`, external: true }));
    onResolve({ filter: /^@engage\/client\/ui$/ }, () => ({ path: `./ui.${suffix}`, external: true }));
  },
});

/** The React entry, for either kind of modules. Frameworks that render on a server leave it to the browser. */
const reactEntry = (name, format, suffix) =>
  bundled(`${name}.ts`, { format, external: ["react"], plugins: [others(suffix)], banner: { js: '"use client";' }, supported: { "dynamic-import": format === "esm" } });

async function buildAll() {
  rmSync(`${root}dist`, { recursive: true, force: true });
  mkdirSync(`${root}dist`, { recursive: true });
  copyFileSync(`${root}../../LICENSE`, `${root}LICENSE`);
  // Both take long, on a processor each.
  const [, main] = await Promise.all([declare(), mainEntry()]);
  writeFileSync(`${root}dist/index.js`, main);
  writeFileSync(`${root}dist/index.cjs`, (await transform(main, { format: "cjs", target: "es2020", minify: true })).code);
  writeFileSync(`${root}dist/visitors.js`, await bundled("visitors.ts", { format: "esm", plugins: [others("js")] }));
  writeFileSync(`${root}dist/visitors.cjs`, await bundled("visitors.ts", { format: "cjs", plugins: [others("cjs")] }));
  for (const name of ["react", "hooks"]) {
    writeFileSync(`${root}dist/${name}.js`, await reactEntry(name, "esm", "js"));
    writeFileSync(`${root}dist/${name}.cjs`, await reactEntry(name, "cjs", "cjs"));
  }
  writeFileSync(`${root}dist/testing.js`, await bundled("testing.ts", { format: "esm" }));
  writeFileSync(`${root}dist/testing.cjs`, await bundled("testing.ts", { format: "cjs" }));
  const isDistOnly = process.argv.includes("--dist");
  if (!isDistOnly) writeFileSync(BUNDLE, HEADER + main);
  if (existsSync(UI)) await (await import(UI)).buildUi({ isDistOnly });
  console.log(`dist/ is built; the main entry has ${gzipBytes(main)} bytes gzipped`);
}

/** Type declarations, for modules of both kinds: those of the entries, and what these need. */
async function declare() {
  const tsc = `${root}node_modules/typescript/bin/tsc`;
  const compiler = spawn(process.execPath, [tsc, "-p", root, "--noEmit", "false", "--emitDeclarationOnly", "--rootDir", `${root}src`, "--outDir", `${root}dist/all`], { stdio: "inherit" });
  const [status] = await once(compiler, "exit");
  if (status !== 0) throw new Error("there are no declarations of the types");
  const wanted = ["index", "react", "testing", "visitors"];
  if (existsSync(`${root}dist/all/ui/index.d.ts`)) {
    wanted.push("ui/index");
    writeFileSync(`${root}dist/ui.d.ts`, 'export * from "./ui/index.js";\n');
    writeFileSync(`${root}dist/ui.d.cts`, 'export * from "./ui/index.cjs";\n');
  }
  for (const name of wanted) {
    const text = readFileSync(`${root}dist/all/${name}.d.ts`, "utf8");
    mkdirSync(dirname(`${root}dist/${name}`), { recursive: true });
    for (const [, path] of text.matchAll(/from "(\.[^"]+)\.(?:ts|js)"/g)) {
      const next = join(dirname(name), path);
      if (!wanted.includes(next)) wanted.push(next);
    }
    const imports = (suffix) => text.replace(/(from "\.[^"]+)\.(ts|js)"/g, `$1${suffix}"`);
    writeFileSync(`${root}dist/${name}.d.ts`, imports(".js"));
    writeFileSync(`${root}dist/${name}.d.cts`, imports(".cjs"));
  }
  rmSync(`${root}dist/all`, { recursive: true });
}

await buildAll();
