// Whether all is well, and if not, what an operator is to do about it, in words. Pure: everything it knows is handed in, and what it says of a thing stays the same while the
// thing does, so that a screen reader hears it once. What is to be done in each case stands in docs/operating/troubleshooting.md at length.

import * as words from "./format.js";
import { BOUNDS_RULES } from "./rules-bounds.js";
import { CLUSTER_RULES } from "./rules-cluster.js";
import { OUTCOMES_RULES } from "./rules-outcomes.js";

const RULES = [...CLUSTER_RULES, ...BOUNDS_RULES, ...OUTCOMES_RULES];

/**
 * Judges. `cluster`, `figures`: the answers of the two routes (`figures` may be missing); `memory`: of `track.js`; `history`: of `history.js`; `hooks`: of `hooks.js`, may be missing; `now`: ms since the epoch.
 * Gives `{level: "ok" | "watch" | "act", sentence, troubles: [{id, level, what, more, todo, say?}]}`, the worst first; `say` stands for `what` where that changes from look to look.
 */
export function verdict({ cluster, figures, memory, history, hooks, now }) {
  const look = { cluster, figures, memory, history, hooks, now, nodes: new Map(cluster.nodes.map((node) => [node.name, node])) };
  const found = RULES.flatMap((rule) => rule(look));
  const troubles = [...found.filter(({ level }) => level === "act"), ...found.filter(({ level }) => level === "watch")];
  const level = troubles[0]?.level ?? "ok";
  return { level, sentence: sentence(cluster, troubles), troubles };
}

function sentence(cluster, troubles) {
  const size = `${words.plural(cluster.nodes.length, "node")}, ${words.plural(cluster.shards.length, "shard")}`;
  const acts = troubles.filter(({ level }) => level === "act").length;
  const watches = troubles.length - acts;
  if (acts > 0) return `${acts === 1 ? "1 problem needs" : `${acts} problems need`} attention`;
  if (watches > 0) return `Serving, with ${watches === 1 ? "1 warning" : `${watches} warnings`}`;
  return `Healthy: ${size}, all with a leader and no lagging replicas`;
}
