import ts from "typescript-5";

/** @param {string} text */
export const parse = (text) => ts.createSourceFile("script.ts", text, ts.ScriptTarget.Latest, true);

/**
 * Returns a node and all its descendants.
 * @param {ts.Node} top
 */
export function nodesOf(top) {
  const nodes = [top];
  for (const node of nodes) ts.forEachChild(node, (child) => void nodes.push(child));
  return nodes;
}
