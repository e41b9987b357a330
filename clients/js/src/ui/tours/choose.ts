/**
 * Chooses the element that a tour stop points at, among all that match its selector.
 */
import { hasLabel, withoutCounts } from "./label.ts";
import type { Stop } from "../content/payload.ts";
import { isInOverlay } from "../host-page/backdrop.ts";
import { topOverlay } from "../host-page/overlays.ts";
import { reachOf, visibleBox } from "../host-page/sight.ts";
import { findAll, isDisplayed, isRendered, openModal } from "../host-page/target.ts";

/** The most matches that are compared. A selector may match every row of a long table. */
const CANDIDATES_MAX = 50;

/** After this many scrolls that revealed nothing, a stop waits for a visible target and leaves the page alone. */
const FAILURES_MAX = 3;

/** How a stop names its target. */
export type Locator = Pick<Stop, "target" | "label" | "require_label">;

/** Returns the elements that a stop can mean. Unless `label` is required, it decides only between several. */
export function findMatches({ target, label, require_label }: Locator): Element[] {
  const matches = typeof target === "string" ? findAll(target) : [];
  if (!label || (matches.length === 1 && !require_label)) return matches;
  const exact = matches.filter(hasLabel(label));
  if (exact.length > 0 || !require_label) return exact;
  // "Show 12 more" has another count for each user. Between "Last 7 days" and "Last 30 days", the number decides.
  const withOtherCount = matches.filter(hasLabel(label, withoutCounts));
  return withOtherCount.length === 1 ? withOtherCount : [];
}

/** Whether a stop's target is on the page behind the app's dialog, which may have made that page inert. */
export function isBehindDialog(locator: Locator): boolean {
  const overlay = topOverlay(openModal());
  if (!overlay) return false;
  const displayed = findMatches(locator).filter(isDisplayed).slice(0, CANDIDATES_MAX);
  return displayed.some((match) => !isInOverlay(match, overlay) && reachOf(match) > 0);
}

function isMatch(element: Element, { target, label }: Locator): boolean {
  try {
    return element.matches(target as string) && (!label || hasLabel(label)(element));
  } catch {
    // `findAll` reports the invalid selector.
    return false;
  }
}

/**
 * Returns the match that the user can see, or else the first that scrolling can reveal. `current` stays the target
 * while it is as reachable as any other, so that scrolling through a list does not move the stop. `failed` lists the
 * matches that scrolling did not reveal.
 */
export function chooseTarget(locator: Locator, current?: Element, failed: readonly Element[] = []): Element | undefined {
  const isUsable = !!current && isRendered(current) && !failed.includes(current);
  const isReachable = isUsable && reachOf(current) === 2;
  // An open stop usually keeps its target, and a search checks every element for a new shadow root.
  if (isReachable && isMatch(current, locator)) return current;
  const matches = findMatches(locator);
  const kept = isUsable && matches.includes(current) ? [current] : [];
  if (isReachable && kept[0]) return current;
  const candidates = [...kept];
  for (const match of matches) if (candidates.length < CANDIDATES_MAX && isRendered(match)) candidates.push(match);
  const untried = failed.length < FAILURES_MAX ? candidates.filter((one) => !failed.includes(one)) : kept;
  return candidates.find(visibleBox) ?? untried.find((one) => reachOf(one) === 2) ?? untried.find(reachOf);
}
