/**
 * Renames the variables of a minified module so that it compresses about 3% better. Minifiers number the variables of
 * each scope, so similar code gets different names. This pass picks the names that repeat the most character sequences.
 */
import { createRequire } from "node:module";
import { isDeepStrictEqual } from "node:util";

/** UglifyJS has no type declarations. */
const uglify = createRequire(import.meta.url)("uglify-js");

/**
 * @typedef {object} SyntaxNode
 * @property {unknown} [key]
 * @property {{ undeclared: boolean, scope: SyntaxNode }} [thedef] The variable that a symbol refers to.
 * @property {string} name
 * @property {{ pos: number }} start
 * @property {{ endpos: number }} end
 */

/**
 * @typedef {object} Variable
 * @property {number[]} positions Where its one-letter name occurs.
 * @property {number} start The start of its scope.
 * @property {number} end The end of its scope.
 * @property {boolean} [isFixed] Whether the name is also a property's name, as in `{e}`.
 */

const LETTERS = Buffer.from("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_$");
/** The lengths of the sequences that are counted. */
const LENGTHS = [3, 4, 6, 10];
/** For each pass, the cost at which a new name is still accepted. Accepting some cost at first avoids a local minimum. */
const TOLERANCES = [6000, 5000, 4000, 3000, 2000, 1000, 0, 0];
const HASH_BITS = 22;

/**
 * @param {string} code
 * @returns {Variable[]}
 */
function findVariables(code) {
  const { ast } = uglify.minify(code, { module: true, compress: false, mangle: false, output: { ast: true, code: false } });
  const variables = new Map();
  const keyPositions = new Set();
  ast.figure_out_scope();
  ast.walk(
    new uglify.TreeWalker((/** @type {SyntaxNode} */ { key, thedef, name, start }) => {
      if (key) keyPositions.add(start.pos);
      if (!thedef || thedef.undeclared || name.length > 1) return;
      const variable = variables.get(thedef) ?? { positions: [], start: thedef.scope.start.pos, end: thedef.scope.end.endpos };
      variables.set(thedef, variable);
      variable.positions.push(start.pos);
      variable.isFixed ||= keyPositions.has(start.pos);
    }),
  );
  return [...variables.values()];
}

/**
 * Whether `inner` would hide `outer` if they had the same name.
 * @param {Variable} inner
 * @param {Variable} outer
 */
const hides = (inner, outer) =>
  outer.start <= inner.start && outer.end >= inner.end && outer.positions.some((at) => at >= inner.start && at < inner.end);

/**
 * Returns a function that changes a character of `text`, and returns by how much that raises the estimated size.
 * @param {Uint16Array} text
 * @returns {(at: number, letter: number) => number}
 */
function createEditor(text) {
  const counts = new Int32Array(2 ** HASH_BITS);
  // The first occurrence of a sequence costs the most. Integers make the result the same on every platform.
  const costs = Int32Array.from({ length: text.length }, (_, count) => count && Math.round(1000 + 400 * Math.log(count)));
  /** @type {(start: number, length: number, change: number) => number} */
  const count = (start, length, change) => {
    let hash = length;
    for (let at = start; at < start + length; at++) hash = Math.imul(hash ^ (text[at] ?? 0), 0x9e3779b1);
    const slot = hash >>> (32 - HASH_BITS);
    counts[slot] += change;
    return costs[counts[slot]] - costs[counts[slot] - change];
  };
  /** @type {(at: number, change: number) => number} */
  const countAround = (at, change) => {
    let cost = 0;
    for (const length of LENGTHS) for (let start = at - length + 1; start <= at; start++) cost += count(start, length, change);
    return cost;
  };
  for (const length of LENGTHS) for (let start = 1 - length; start < text.length; start++) count(start, length, 1);
  return (at, letter) => {
    const removed = countAround(at, -1);
    text[at] = letter;
    return removed + countAround(at, 1);
  };
}

/**
 * @param {string} module
 * @returns {string}
 */
export function renameForGzip(module) {
  // UglifyJS's names are a better start than Terser's.
  const { code, error } = uglify.minify(module, { module: true, compress: false });
  if (error) throw error;
  const text = Uint16Array.from(code.split(""), (character) => character.charCodeAt(0));
  const edit = createEditor(text);
  /** @type {(variable: Variable, letter: number) => number} */
  const rename = ({ positions }, letter) => positions.reduce((cost, at) => cost + edit(at, letter), 0);
  /** @type {(variable: Variable) => number} */
  const letterOf = ({ positions }) => text[positions[0]];
  const variables = findVariables(code);
  const byUse = variables.filter(({ isFixed }) => !isFixed).sort((one, other) => other.positions.length - one.positions.length);
  const rivals = byUse.map((one) => variables.filter((other) => hides(one, other) || hides(other, one)));
  for (const tolerance of TOLERANCES) {
    for (const [index, variable] of byUse.entries()) {
      const taken = new Set(rivals[index].map(letterOf));
      let best = { letter: letterOf(variable), cost: tolerance };
      let cost = 0;
      for (const letter of LETTERS.filter((one) => !taken.has(one))) {
        cost += rename(variable, letter);
        if (cost < best.cost) best = { letter, cost };
      }
      rename(variable, best.letter);
    }
  }
  const renamed = String.fromCharCode(...text);
  if (!isDeepStrictEqual(findVariables(renamed), variables)) throw new Error("a renamed variable hides another");
  return renamed;
}
