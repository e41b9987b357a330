/**
 * Finds the parts of a page's address that are below the app's main navigation. If the navigation links to `/jobs`, the
 * rest of `/jobs/sales` probably names a record that other users do not have.
 */
import { isMostlyBelow, segmentsOf } from "./author.ts";

/** The paths that one navigation bar or sidebar links to. */
export type Navigation = readonly string[];

/**
 * Returns the segments of `path` after the main navigation's closest link. The main navigation is the one whose closest
 * link is the shortest, because a record's own tabs also link to its page.
 */
export function segmentsBelowNavigation(path: string, navigations: readonly Navigation[]): string[] {
  const segments = segmentsOf(path);
  const allLinks = navigations.flat().map(segmentsOf);
  const isAbove = (link: string[]): boolean => link.every((segment, index) => segment === segments[index]);
  // Every page is below the home page, which may have an address such as `/admin`.
  const isHome = (link: string[]): boolean => {
    // Links into one record, such as its tabs, count once.
    const branches = new Set(allLinks.map((other) => other.slice(0, link.length + 1).join("/")));
    return link.length === 0 || isMostlyBelow(link, [...branches].map(segmentsOf));
  };

  const depths = navigations.flatMap((navigation) => {
    const sections = navigation.map(segmentsOf).filter((link) => isAbove(link) && !isHome(link));
    return sections.length > 0 ? Math.max(...sections.map((link) => link.length)) : [];
  });
  return depths.length > 0 ? segments.slice(Math.min(...depths)) : [];
}
