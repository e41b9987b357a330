/**
 * Finds the property names that the build may shorten: those that only the client's own modules use. Names in the public
 * interface, on the wire, in a token or in messages between tabs (which may run different versions) are kept. So is any
 * name that the client also uses on a platform object.
 */
import { basename, dirname, resolve } from "node:path";
import ts from "typescript";

/** Files whose names others rely on. */
const SHARED = ["types.ts", "platform-types.ts", "wire.ts", "hub.ts", "token.ts"];

/** The most frequent letters come first. `n` is a property of the messages between tabs. */
const LETTERS = "etrasoildcufpmgwhvybkxqjzSMOITJNPABCVED";

/** Returns the name and the declarations of the property that a node reads or writes, if it is such a node. */
function propertyUsedBy(node, checker) {
  const on = (type, { text: name = "" }) => {
    const types = type?.isUnion() ? type.types : [type];
    return { name, declarations: types.flatMap((one) => one?.getProperty(name)?.declarations ?? []) };
  };
  if (ts.isPropertyAccessExpression(node)) return on(checker.getTypeAtLocation(node.expression), node.name);
  if (ts.isObjectLiteralExpression(node.parent) && node.name) return on(checker.getContextualType(node.parent), node.name);
  if (ts.isObjectBindingPattern(node.parent) && !node.dotDotDotToken) return on(checker.getTypeAtLocation(node.parent), node.propertyName ?? node.name);
  return undefined;
}

/**
 * Returns the names that an internal interface in the folder `source` declares, and whose every use there resolves to
 * such an interface. Interfaces in the `shared` files are not internal. Each name maps to a letter, which it shares only
 * with names that are never on the same object.
 */
export function internalNames(source, shared = SHARED) {
  const { config } = ts.readConfigFile(ts.findConfigFile(source, ts.sys.fileExists), ts.sys.readFile);
  const { options } = ts.convertCompilerOptionsFromJson(config.compilerOptions, source);
  const program = ts.createProgram([`${source}/index.ts`], options);
  const checker = program.getTypeChecker();
  const isOurs = ({ fileName }) => resolve(dirname(fileName)) === resolve(source);
  const isShared = ({ fileName }) => shared.includes(basename(fileName));
  const isInternal = (member) => ts.isInterfaceDeclaration(member.parent) && isOurs(member.getSourceFile()) && !isShared(member.getSourceFile());
  const declared = new Set();
  const kept = new Set();
  /** The names of each interface and object literal. */
  const shapes = [];
  /** Any object may be passed where a property is optional, so such a name shares its letter with no other. */
  const optional = [];
  const visit = (node) => {
    if (ts.isInterfaceDeclaration(node) || ts.isObjectLiteralExpression(node)) shapes.push(checker.getTypeAtLocation(node).getProperties().map(({ name }) => name));
    if (ts.isTypeElement(node) && node.questionToken) optional.push(node.name.text);
    if (ts.isPropertySignature(node) || ts.isMethodSignature(node)) (isInternal(node) ? declared : kept).add(node.name.text);
    const used = propertyUsedBy(node, checker);
    if (used && !(used.declarations.length > 0 && used.declarations.every(isInternal))) kept.add(used.name);
    ts.forEachChild(node, visit);
  };
  for (const file of program.getSourceFiles().filter(isOurs)) ts.forEachChild(file, visit);
  const names = [...declared].filter((name) => !kept.has(name));
  shapes.push(...optional.flatMap((name) => names.map((other) => [name, other])));
  const letters = {};
  for (const name of names) {
    const taken = shapes.filter((shape) => shape.includes(name)).flatMap((shape) => shape.map((other) => letters[other] ?? other));
    letters[name] = [...LETTERS].find((letter) => !taken.includes(letter));
  }
  return letters;
}
