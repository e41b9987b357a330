// Checks the shipped bundles against the browsers in clients/js/browsers.json, with MDN's compatibility data.
//   node .ci/check-browsers.mjs FOLDER    FOLDER has the node_modules of .ci/linters/package.json
//
// Bundles have no types, so features are found by name: globals, their static members, methods of the language and of
// common interfaces, and CSS properties, selectors, functions and at-rules. An optional call, `a.b?.()`, counts as a
// feature test. Any other use needs a reason among the exceptions. Options and most CSS values are not checked.

import { readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";

/** @typedef {Record<string, any>} Tree A syntax node, or a feature with its subfeatures. */

const load = createRequire(resolve(process.argv[2] ?? ".", "package.json"));
const { api, css, javascript } = load("@mdn/browser-compat-data");
const { parse } = load("acorn");
const walk = load("acorn-walk");

/** The newest syntax that all supported browsers have. */
const ECMA_VERSION = 2022;
const MANUAL = "docs/guides/views.md";
const EXCEPTIONS = ".ci/linters/browser-exceptions.json";

/** @param {string} path */
const read = (path) => readFileSync(path, "utf8");

/** @type {[string, string][]} */
const browsers = Object.entries(JSON.parse(read("clients/js/browsers.json")));
/** @type {Tree} */
const interfaces = { ...api, ...javascript.builtins };

/**
 * Returns the first version of a browser that has a feature without a prefix or flag, or Infinity.
 * @param {Tree} feature
 * @param {string} browser
 */
function firstVersion(feature, browser) {
  const entries = [feature.__compat.support[browser] ?? []].flat();
  const usable = entries.filter((one) => one.version_added && !one.flags && !one.prefix && !one.alternative_name);
  return Math.min(...usable.map((one) => Number.parseFloat(one.version_added.replace("≤", "")) || Infinity));
}

/** @param {Tree} feature */
const browsersWithout = (feature) => browsers.filter(([name, version]) => firstVersion(feature, name) > Number(version));

/**
 * @param {Tree | undefined} parent
 * @param {string} name
 * @returns {Tree[]}
 */
const child = (parent, name) => (parent && Object.hasOwn(parent, name) && parent[name].__compat ? [parent[name]] : []);

/**
 * @param {Tree} parent
 * @param {string} name
 * @returns {Tree[]}
 */
const descendants = (parent, name) =>
  Object.entries(parent)
    .filter(([key]) => key !== "__compat")
    .flatMap(([key, value]) => (key === name ? [value] : descendants(value, name)));

/** The methods of rarer interfaces mostly collide with the names of libraries' own methods. */
const COMMON_INTERFACE = /^(HTML(Dialog|Form|Input|Select|TextArea)?Element|Element|Node|Document|ShadowRoot|Window|Navigator|URL\w*|Request|Response|Headers|Blob|Crypto|IDB\w+|ReadableStream)$/;

/** @type {Map<string, Tree[]>} */
const members = new Map();
for (const [ownerName, owner] of Object.entries(interfaces)) {
  const isBuiltIn = ownerName in javascript.builtins && !ownerName.endsWith("DisposableStack");
  if (!isBuiltIn && !COMMON_INTERFACE.test(ownerName)) continue;
  for (const [name, feature] of Object.entries(owner)) members.set(name, [...(members.get(name) ?? []), feature]);
}

/** @typedef {(name: string, candidates: Tree[]) => void} Use Records a name, with the features that it may refer to. */

/**
 * @param {string} text
 * @param {Use} use
 */
function scanCss(text, use) {
  for (const [, name] of text.matchAll(/[{;]\s*([a-z][a-z-]*):(?=[^{}]*[;}])/g)) use(`CSS ${name}`, child(css.properties, name));
  for (const [, name] of text.matchAll(/:([a-z-]+)(?=[^{};]*\{)/g)) use(`CSS :${name}`, child(css.selectors, name));
  for (const [, name] of text.matchAll(/@([a-z-]+)/g)) use(`CSS @${name}`, child(css["at-rules"], name));
  for (const name of new Set(text.match(/[a-z-]+(?=\()/g))) use(`CSS ${name}()`, descendants(css.types, name));
  if (/\d[dls]v[hw]\b/.test(text)) use("CSS dvh", child(css.types.length, "viewport_percentage_units_dynamic"));
}

/**
 * @param {string} text
 * @param {Use} use
 */
function scanScript(text, use) {
  /** @param {unknown} value */
  const scanString = (value) => typeof value === "string" && /\{\s*[a-z-]+:[^{}]+\}/.test(value) && scanCss(value, use);
  /** @param {Tree} node */
  const nameOf = (node) => (node.type === "MemberExpression" && !node.computed ? node.property.name : undefined);
  walk.ancestor(parse(text, { ecmaVersion: ECMA_VERSION, sourceType: "module" }), {
    Literal: (/** @type {Tree} */ node) => scanString(node.value),
    TemplateElement: (/** @type {Tree} */ node) => scanString(node.value.cooked),
    Identifier(/** @type {Tree} */ { name }, /** @type {unknown} */ _, /** @type {Tree[]} */ path) {
      if (path.at(-2)?.operator !== "typeof") use(name, [...child(interfaces, name), ...child(api.Window, name)]);
    },
    MemberExpression(/** @type {Tree} */ node, /** @type {unknown} */ _, /** @type {Tree[]} */ path) {
      const name = nameOf(node);
      const parent = path.at(-2);
      const isCalled = parent?.callee === node;
      if (!name || (isCalled && parent.optional) || parent?.operator === "typeof") return;
      const { object } = node;
      const [owner] = child(interfaces, object.name);
      if (owner) use(`${object.name}.${name}`, [...child(owner, name), ...child(owner, `${name}_static`)]);
      else if (!isCalled) return;
      else if (object.arguments?.length === 0 && /^(keys|values|entries)$/.test(nameOf(object.callee))) {
        use(`Iterator ${name}()`, child(interfaces.Iterator, name));
      } else use(`.${name}()`, members.get(name) ?? []);
    },
  });
}

/** @type {Record<string, Record<string, string>>} Reasons by feature, for the files whose path starts with the key. */
const exceptions = JSON.parse(read(EXCEPTIONS));
const unused = new Set(Object.entries(exceptions).flatMap(([prefix, reasons]) => Object.keys(reasons).map((name) => `${prefix}: ${name}`)));
const problems = new Set();
const generated = readdirSync("web/generated", { recursive: true, encoding: "utf8" }).map((name) => `web/generated/${name}`);

for (const path of [...generated, "clients/webview/engage-webview.html"]) {
  /** @type {Use} */
  const use = (name, candidates) => {
    const gaps = candidates.filter((one) => one.__compat).map(browsersWithout);
    if (gaps.length === 0 || gaps.some((lacking) => lacking.length === 0)) return;
    const prefix = Object.keys(exceptions).find((key) => path.startsWith(key) && exceptions[key][name]);
    if (prefix) unused.delete(`${prefix}: ${name}`);
    else problems.add(`${path}: ${name} is missing in ${gaps[0].map((browser) => browser.join(" ")).join(", ")}`);
  };
  try {
    if (path.endsWith(".css")) scanCss(read(path), use);
    else if (path.endsWith(".js")) scanScript(read(path), use);
    else if (path.endsWith(".html")) scanScript(/<script>(.*)<\/script>/s.exec(read(path))?.[1] ?? "", use);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    problems.add(`${path}: the syntax is newer than ES${ECMA_VERSION}: ${error.message}`);
  }
}

for (const name of unused) problems.add(`${EXCEPTIONS}: ${name} is no longer needed`);
for (const [name, version] of browsers) {
  if (!read(MANUAL).toLowerCase().includes(`${name} ${version}`)) problems.add(`${MANUAL} does not list ${name} ${version}`);
}
if (problems.size > 0) {
  console.error([...problems, `hint: avoid the feature, or add a fallback and name it in ${EXCEPTIONS}`].join("\n"));
  process.exitCode = 1;
}
