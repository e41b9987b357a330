/**
 * Builds selectors from the parts of a link's address that are the same for every user.
 */
import { type Author, isInherited, isPersonalName } from "./author.ts";
import { isStableId } from "./names.ts";

/** A path segment, query parameter or fragment, with the separators before it and a final slash. */
const PART = /[/?&#!]*[^/?&#!]+(\/(?=$|[?#]))?/g;

/** Returns a selector for each run of stable parts, the last one first. `text` is the link's label. */
export function linkSelectors(href: string, text: string, author: Author): string[] {
  if (href === "/") return ['[href="/"]'];
  const parts = href.match(PART) ?? [];
  const isStable = (part: string, index: number): boolean => {
    const name = part.replace(/[/?&#!]/g, "");
    const isPlain = name.split("=").every((word) => /^-?$/.test(word) || isStableId(word));
    const isShared =
      !isInherited(name, index === parts.length - 1 ? text : "", author) && !isPersonalName(name, author);
    // The host may be a workspace's, or that of a staging copy.
    return isPlain && isShared && !part.startsWith("//");
  };

  const selectors: string[] = [];
  let start = 0;
  for (let end = 0; end <= parts.length; end++) {
    const part = parts[end];
    if (part && isStable(part, end)) continue;
    const operator = start === 0 ? (part ? "^=" : "=") : part ? "*=" : "$=";
    if (end > start) selectors.unshift(`[href${operator}"${parts.slice(start, end).join("")}${part?.[0] ?? ""}"]`);
    start = end + 1;
  }
  return selectors;
}
