/**
 * Builds the ready-made views: dist/ui.js and dist/ui.cjs for bundlers, which share the client of the main entry, and dist/engage-ui.js, which has it inside and needs nothing else. The
 * last is what the binary carries as web/generated/engage-ui.js. Needs the main entry, dist/index.js, to be built.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { build, transform } from "esbuild";
import { minify } from "terser";
import { rendererHtml } from "./webview.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
const BUNDLE = `${root}../../web/generated/engage-ui.js`;
const HEADER = "// made by npm run build in clients/js; do not edit\n";

/** The client as it was built, its names shortened: they are not shortened again with those of the payloads. */
const client = (external) => ({
  name: "client",
  setup({ onResolve }) {
    onResolve({ filter: /^\.\.\/index\.ts$/ }, () => (external ? { path: external, external: true } : { path: `${root}dist/index.js` }));
  },
});

const styles = {
  name: "styles",
  setup({ onLoad }) {
    onLoad({ filter: /ui\/styles\.ts$/ }, async ({ path }) => {
      const [, before, css, after] = /^([^]*? CSS = )`([^`]*)`([^]*)$/.exec(readFileSync(path, "utf8"));
      const { code } = await transform(css, { loader: "css", minify: true, target: ["chrome114", "safari16.4", "firefox115"] });
      return { contents: `${before}${JSON.stringify(code.trim())}${after}`, loader: "ts", resolveDir: dirname(path) };
    });
  },
};

/**
 * Makes the kit valid both as a module and as a classic script, which is how tag managers load it. `export` and
 * `import.meta` are syntax errors in a classic script, so the first line hides them there:
 * - In a module, `await` is an operator and `/0/` is a regular expression, so the rest of the line is code.
 * - In a classic script, `await` is a variable that is divided by 0, and the rest of the line is a comment.
 * The second line runs only in a classic script, because `this` is undefined in a module. Choosing a file by request
 * headers instead would fail behind a CDN, on plain HTTP and for self-hosted copies.
 */
const START = `if(0)await/0/*0;export const{connect,preview,show}=engageUi;engageUi.startScript(import.meta.url)//*/
;this&&engageUi.startScript(document.currentScript?.src,document.currentScript);
`;

async function bundled(format, external) {
  // The script runs only in the supported browsers. The npm entries also pass through older bundlers.
  const entry = format === "iife" ? { entryPoints: ["src/ui/script.ts"], target: "es2022" } : { entryPoints: ["src/ui/index.ts"], target: "es2020" };
  const options = { absWorkingDir: root, ...entry, bundle: true, minifySyntax: true, write: false, legalComments: "none", logLevel: "warning" };
  // Modules of the other kind have no address; only a script of a page needs one.
  const define = format === "cjs" ? { "import.meta.url": "undefined" } : {};
  const { outputFiles } = await build({ ...options, format, define, charset: "utf8", plugins: [client(external), styles] });
  const compress = { passes: 3, sequences: false, unsafe_arrows: true, unsafe_methods: true, pure_getters: true };
  const { code } = await minify(outputFiles[0].text, { module: format === "esm", toplevel: true, ecma: 2020, compress });
  return `${code}\n`;
}

/** `isDistOnly`: leaves what the binary carries as it was committed. */
export async function buildUi({ isDistOnly = false } = {}) {
  if (!existsSync(`${root}dist/index.js`)) throw new Error("dist/index.js is missing; hint: npm run build");
  writeFileSync(`${root}dist/ui.js`, await bundled("esm", "./index.js"));
  writeFileSync(`${root}dist/ui.cjs`, await bundled("cjs", "./index.cjs"));
  const renderer = await rendererHtml(styles);
  writeFileSync(`${root}dist/engage-webview.html`, renderer);
  if (!isDistOnly) writeFileSync(`${root}../webview/engage-webview.html`, renderer);
  const whole = `${HEADER}"use strict";var engageUi={};${await bundled("iife")}${START}`;
  writeFileSync(`${root}dist/engage-ui.js`, whole);
  if (!isDistOnly) writeFileSync(BUNDLE, whole);
  console.log(`the views are built; with the client they have ${gzipSync(whole, { level: 9 }).length} bytes gzipped`);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await buildUi({ isDistOnly: process.argv.includes("--dist") });
