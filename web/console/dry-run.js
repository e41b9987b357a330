// The dry run of a drain or a removal, whose warnings are shown before the operator confirms.

import { measured } from "./trouble.js";

/**
 * Returns a function that fetches the warnings for a request, or undefined if the cluster has no zones. An older node
 * ignores `dry_run` and executes the request, and only a node that reports zones is known to support it.
 * @param {{cluster: {zones?: unknown[]}, figures?: unknown}} status
 * @param {string} method
 * @param {string} path
 * @returns {((api: import("./api.js").Api) => Promise<string[]>) | undefined}
 */
export function dryRun({ cluster, figures }, method, path) {
  if (!cluster.zones?.length) return undefined;
  /** @type {{figures: {version: string}}[]} */
  const nodes = measured({ figures });
  // During an upgrade, a load balancer could pass the request to an older node.
  if (new Set(nodes.map((node) => node.figures.version)).size > 1)
    return async () => ["The effect on zones was not checked, because nodes are running different versions."];
  return async (api) => {
    try {
      const response = await api.send(method, `${path}?dry_run=true`);
      if (response.status === 202) return ["An older node ignored the dry run and has already started this operation."];
      return (await response.json()).warnings ?? [];
    } catch (error) {
      return [`The effect on zones could not be checked: ${/** @type {Error} */ (error).message}.`];
    }
  };
}
