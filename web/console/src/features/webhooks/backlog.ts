import { plural } from "@/lib/format";
import type { Reader, Webhook } from "./queries";

/** `None`, `8 outcomes`, or `At most 40,000 outcomes` while the node is still counting. */
export function describeBacklog(target: Webhook | Reader): string {
  if (target.behind === 0) return "None";
  const count = plural(target.behind, "outcome");
  return "behind_exact" in target && !target.behind_exact ? `At most ${count}` : count;
}
