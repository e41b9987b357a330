/**
 * Minifies the two scripts that have a size limit. The steps around Oxc save about 4 % of the gzipped size.
 *
 * Afterwards, a top-level name cannot be used before its declaration. A module that does so while it loads makes the
 * whole script throw, so every test of the script fails.
 */
import { minify } from "oxc-minify";
import ts from "typescript-5";
import { TARGETS } from "./browsers.mjs";
import { findInternalNames } from "./internal-names.mjs";
import { nodesOf, parse } from "./syntax.mjs";

/** These constants are long texts, which compress better apart from the code. */
const LONG_TEXT = /^let (STYLES|WORDS) =/;

/** No property is shortened to these, which `.ci/check-browsers.mjs` would mistake for APIs that some browsers lack. */
const BROWSER_API_NAMES = ["ml", "xr"];

/**
 * @param {string} script
 * @param {import("oxc-minify").MinifyOptions} options
 */
export async function runOxc(script, options) {
  const { code, errors } = await minify("bundle.js", script, { compress: { target: TARGETS }, ...options });
  if (errors.length) throw new Error(`cannot minify: ${errors[0].message}`);
  return code;
}

/**
 * Moves the long texts to the end. Also replaces esbuild's top-level `var`s, because Oxc inlines more of `let`.
 * @param {string} script
 */
function arrangeStatements(script) {
  const statements = parse(script).statements.map((statement) => statement.getText().replace(/^var /, "let "));
  return [...statements.filter((text) => !LONG_TEXT.test(text)), ...statements.filter((text) => LONG_TEXT.test(text))].join("\n");
}

/**
 * Whether a node is `this`, `new.target` or `arguments`.
 * @param {ts.Node} node
 */
const needsOwnFunction = (node) =>
  node.kind === ts.SyntaxKind.ThisKeyword || ts.isMetaProperty(node) || (ts.isIdentifier(node) && node.text === "arguments");

/**
 * Whether a node is a top-level or anonymous function that behaves like an arrow function.
 * @param {ts.Node} node
 * @returns {node is (ts.FunctionDeclaration | ts.FunctionExpression) & { body: ts.Block }}
 */
function canBeArrow(node) {
  if (!ts.isFunctionDeclaration(node) && !ts.isFunctionExpression(node)) return false;
  const isCandidate = ts.isFunctionDeclaration(node) ? ts.isSourceFile(node.parent) : !node.name;
  return isCandidate && !node.asteriskToken && !nodesOf(node).some(needsOwnFunction);
}

/** @param {string} script */
function convertToArrows(script) {
  /** @type {[start: number, end: number, text: string][]} */
  const edits = nodesOf(parse(script)).filter(canBeArrow).flatMap((node) => {
    const keyword = node.getText().startsWith("async") ? "async " : "";
    const [before, after] = node.name ? [`let ${node.name.text} = `, ";"] : ["(", ")"];
    const bodyStart = node.body.getStart();
    return [[node.getStart(), node.parameters.pos, `${before}${keyword}(`], [bodyStart, bodyStart, "=> "], [node.end, node.end, after]];
  });
  edits.sort(([one], [other]) => other - one);
  return edits.reduce((text, [start, end, replacement]) => text.slice(0, start) + replacement + text.slice(end), script);
}

/**
 * @param {string} script An unminified bundle in module format.
 * @returns {Promise<string>}
 */
export async function compact(script) {
  // Oxc inlines a function that is called once, but not an arrow function, so this pass comes first.
  const inlined = await runOxc(arrangeStatements(script), { module: true, mangle: false, codegen: { removeWhitespace: false } });
  const include = new RegExp(`^(${findInternalNames(script).join("|")})$`);
  return runOxc(convertToArrows(inlined), { module: true, mangleProps: { include, reserved: BROWSER_API_NAMES } });
}
