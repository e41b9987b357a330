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
import uglify from "uglify-js";
import { TARGETS } from "./browsers.mjs";
import { internalNames } from "./mangle.mjs";
import { pageFiles } from "./page.mjs";
import { externalPicker, pickerScript } from "./picker.mjs";
import { rendererHtml } from "./webview.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
const BUNDLE = `${root}../../web/generated/engage-ui.js`;
const HEADER = "// made by npm run build in clients/js; do not edit\n";

/** The client as it was built, its names shortened: they are not shortened again with those of the payloads. */
const client = (external) => ({
  name: "client",
  setup({ onResolve }) {
    onResolve({ filter: /^\.\.?\/index\.ts$/ }, () => (external ? { path: external, external: true } : { path: `${root}dist/index.js` }));
  },
});

async function cssLiteral(css) {
  const { code } = await transform(css, { loader: "css", minify: true, target: TARGETS });
  return JSON.stringify(code.trim());
}

const styles = {
  name: "styles",
  setup({ onLoad }) {
    onLoad({ filter: /ui\/styles\.ts$/ }, async ({ path }) => {
      const [, before, css, after] = /^([^]*? STYLES = )`([^`]*)`([^]*)$/.exec(readFileSync(path, "utf8"));
      return { contents: `${before}${await cssLiteral(css)}${after}`, loader: "ts", resolveDir: dirname(path) };
    });
  },
};

/** Removes the constants `STYLES` and `WORDS` from their modules, and stores their source in `literals`. */
const extractLiterals = (literals) => ({
  name: "literals",
  setup({ onLoad }) {
    onLoad({ filter: /ui\/(styles|speech)\.ts$/ }, async ({ path }) => {
      const source = readFileSync(path, "utf8");
      const [declaration, name, value] = /^const (STYLES|WORDS)\b.* = ([^]*?^[`}]);/m.exec(source);
      literals[name] = name === "STYLES" ? await cssLiteral(value.slice(1, -1)) : value;
      return { contents: source.replace(declaration, ""), loader: "ts", resolveDir: dirname(path) };
    });
  },
});

/** Matches the property names that only the views use: none from payloads, public options or the bundled client. */
function viewProperties() {
  const clientWords = new Set(readFileSync(`${root}dist/index.js`, "utf8").match(/\w+/g));
  const names = Object.keys(internalNames(`${root}src/ui`, ["payload.ts", "preview.ts", "show.ts"]));
  return new RegExp(`^(${names.filter((name) => !clientWords.has(name)).join("|")})$`);
}

/** Builds the code of `engage-ui.js`, which has a size budget. */
async function script() {
  const literals = {};
  const body = await bundled("iife", undefined, extractLiterals(literals), viewProperties());
  // gzip finds repeats only within 32 KiB, so the code compresses better without the long literals in its middle.
  const wrapped = `((STYLES, WORDS) => {${body}})(${literals.STYLES}, ${literals.WORDS});`;
  // UglifyJS only renames variables. Its choice of names compresses about 1% better than Terser's.
  const { code, error } = uglify.minify(wrapped, { module: true, compress: false });
  if (error) throw error;
  return `${code}\n`;
}

/**
 * Makes the kit valid both as a module and as a classic script, which is how tag managers load it. `export` and
 * `import.meta` are syntax errors in a classic script, so the first line hides them there:
 * - In a module, `await` is an operator and `/0/` is a regular expression, so the rest of the line is code.
 * - In a classic script, `await` is a variable that is divided by 0, and the rest of the line is a comment.
 * The second line runs only in a classic script, because `this` is undefined in a module. Choosing a file by request
 * headers instead would fail behind a CDN, on plain HTTP and for self-hosted copies.
 */
const START = `if(0)await/0/*0;export const{connect,preview,show}=engageUi;engageUi.startScript(engageUi.url=import.meta.url)//*/
;this&&engageUi.startScript(engageUi.url=document.currentScript?.src,document.currentScript);
`;

async function bundled(format, external, literalsPlugin = styles, mangleProps = undefined) {
  // The script runs only in the supported browsers. The npm entries also pass through older bundlers.
  const entry = format === "iife" ? { entryPoints: ["src/ui/script.ts"], target: "es2022" } : { entryPoints: ["src/ui/index.ts"], target: "es2020" };
  const options = { absWorkingDir: root, ...entry, bundle: true, minifySyntax: true, write: false, legalComments: "none", logLevel: "warning" };
  // Modules of the other kind have no address; only a script of a page needs one.
  const define = format === "cjs" ? { "import.meta.url": "undefined" } : {};
  define.SCRIPT_URL = format === "iife" ? "engageUi.url" : "undefined";
  const supported = { "dynamic-import": format !== "cjs" };
  const { outputFiles } = await build({ ...options, format, define, supported, mangleProps, charset: "utf8", plugins: [client(external), externalPicker(format), literalsPlugin] });
  const compress = { passes: 3, sequences: false, unsafe_arrows: true, unsafe_methods: true, pure_getters: true };
  const { code } = await minify(outputFiles[0].text, { module: format === "esm", toplevel: true, ecma: 2020, compress });
  return `${code}\n`;
}

/** Returns the files of the survey page, which is not part of the npm package. */
export const surveyPage = () => pageFiles(styles);

/** `isDistOnly`: leaves what the binary carries as it was committed. */
export async function buildUi({ isDistOnly = false } = {}) {
  if (!existsSync(`${root}dist/index.js`)) throw new Error("dist/index.js is missing; hint: npm run build");
  writeFileSync(`${root}dist/ui.js`, await bundled("esm", "./index.js"));
  writeFileSync(`${root}dist/ui.cjs`, await bundled("cjs", "./index.cjs"));
  const picker = HEADER + (await pickerScript("esm"));
  writeFileSync(`${root}dist/engage-picker.js`, picker);
  writeFileSync(`${root}dist/engage-picker.cjs`, await pickerScript("cjs"));
  if (!isDistOnly) writeFileSync(`${dirname(BUNDLE)}/engage-picker.js`, picker);
  const renderer = await rendererHtml(styles);
  writeFileSync(`${root}dist/engage-webview.html`, renderer);
  if (!isDistOnly) writeFileSync(`${root}../webview/engage-webview.html`, renderer);
  if (!isDistOnly) for (const [name, text] of Object.entries(await surveyPage())) writeFileSync(`${dirname(BUNDLE)}/survey/${name}`, text);
  const whole = `${HEADER}"use strict";var engageUi={};${await script()}${START}`;
  writeFileSync(`${root}dist/engage-ui.js`, whole);
  if (!isDistOnly) writeFileSync(BUNDLE, whole);
  console.log(`the views are built; with the client they have ${gzipSync(whole, { level: 9 }).length} bytes gzipped`);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await buildUi({ isDistOnly: process.argv.includes("--dist") });
