/**
 * Finds the property names that never leave a bundle, so that the minifier may shorten them.
 *
 * A name is internal if the sources declare it only as a method or function, which cannot be stored or sent, or as a
 * field in one of `INTERNAL_DATA`. It is kept if any of these has it too:
 * - an interface with apps or with another bundle, in `SHARED`;
 * - JavaScript or the DOM, or a cast, which describes a foreign object;
 * - a string in the bundle, which may be a computed key, an attribute or a class.
 */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import ts from "typescript-5";
import { nodesOf, parse } from "./syntax.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));

/** Apps use these types, or another version's bundle does. */
const SHARED = [
  "types.ts",
  "platform-types.ts",
  "visitors.ts",
  "platform/environment.ts",
  "deliveries/for-views.ts",
  "deliveries/view-gate.ts",
  "users/fetch-token.ts",
  "ui/page-events.ts",
  "ui/preview.ts",
  "ui/show.ts",
  "ui/start.ts",
  "ui/tag.ts",
];

/** No type in these files and folders describes data that is stored, sent or received. */
const INTERNAL_DATA = [
  "connection/host.ts",
  "device/deferrals.ts",
  "device/screen.ts",
  "device/session.ts",
  "device/token-choice.ts",
  "platform/clock.ts",
  "scheduler/",
  "users/user-watch.ts",
  "ui/checklists/checklist-drawing.ts",
  "ui/checklists/checklist.ts",
  "ui/content/speech.ts",
  "ui/frame/",
  "ui/host-page/",
  "ui/page-screen.ts",
  "ui/queue/",
  "ui/surveys/",
  "ui/tours/card-position.ts",
  "ui/tours/stuck-stop.ts",
  "ui/tours/tour-card.ts",
  "ui/tours/tour-rescue.ts",
];

/**
 * Returns the members that the types in a file declare.
 * @param {string} path
 */
function membersOf(path) {
  return nodesOf(parse(readFileSync(path, "utf8"))).flatMap((node) => {
    if (!ts.isTypeElement(node) || !node.name || !ts.isIdentifier(node.name)) return [];
    const isFunction = ts.isMethodSignature(node) || (ts.isPropertySignature(node) && !!node.type && ts.isFunctionTypeNode(node.type));
    return [{ name: node.name.text, isFunction, isInCast: !!ts.findAncestor(node, ts.isAsExpression) }];
  });
}

const MEMBER = /^(?: +|declare )(?:readonly |get |set |function |var )?(\w+)\??[(:<]/gm;

/** Reads the members of JavaScript and the DOM from TypeScript's declarations, which are too large to parse each time. */
function findPlatformNames() {
  const library = `${root}node_modules/typescript-5/lib/`;
  const files = readdirSync(library).filter((file) => /^lib\.(dom|es)/.test(file));
  return files.flatMap((file) => [...readFileSync(library + file, "utf8").matchAll(MEMBER)].map(([, name]) => name));
}

function findDeclaredNames() {
  const kept = new Set(findPlatformNames());
  const internal = new Set();
  for (const file of readdirSync(`${root}src`, { recursive: true, encoding: "utf8" })) {
    const path = file.replaceAll("\\", "/");
    if (!path.endsWith(".ts")) continue;
    const hasInternalData = INTERNAL_DATA.some((start) => path.startsWith(start));
    for (const { name, isFunction, isInCast } of membersOf(`${root}src/${path}`)) {
      if (!SHARED.includes(path) && !isInCast && (isFunction || hasInternalData)) internal.add(name);
      else kept.add(name);
    }
  }
  return internal.difference(kept);
}

/** @type {Set<string> | undefined} */
let declared;

/**
 * @param {string} bundle The unminified script.
 * @returns {string[]}
 */
export function findInternalNames(bundle) {
  declared ??= findDeclaredNames();
  const strings = nodesOf(parse(bundle)).flatMap((node) => (ts.isStringLiteralLike(node) || ts.isTemplateLiteralToken(node) ? [node.text] : []));
  return [...declared.difference(new Set(strings.join(" ").match(/[\w$]+/g)))].sort();
}
